"""The first-order encoding loses no step, failure or violation, so it proves no false claim."""

from __future__ import annotations

from pathlib import Path
from textwrap import indent
from typing import Final

import pytest
from fuzz.partial_operations import random_partial_protocol
from fuzz.source.draw import RandomSource, seeded_randint
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.first_order_comparison import load_finite_instance

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Engine, EngineOptions, SearchFlags
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Limits, Violated
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough_except(
    "test_the_transition_relation_of_a_known_trap_matches_the_python_engine[constant_keys_out_of_bounds]",
    "test_the_transition_relation_of_a_known_trap_matches_the_python_engine[max_of_missing_keys]",
)

SPEC: Final = """
from collections.abc import Iterable
from enum import Enum
from typing import Annotated, Final, NamedTuple

from annotated_types import Interval

from modelcheck.lang import (
    Map, Spec, Symmetric, action, assume, init, invariant, one, oneof, require, subsets, the,
)

class Process(Symmetric, size=2): ...

class Color(Enum):
    A = 1
    B = 2

class Message(NamedTuple):
    sender: Process
    number: Annotated[int, Interval(ge=0, le=4)]

class Count(NamedTuple):
    number: Annotated[int, Interval(ge=0, le=4)]

LEADER: Final = one(Process)
COUNTS: Final = frozenset({{Count(7)}})
WEIGHTS: Final = Map({{Count(7): 1}})
ALLOWED: Final = Map({{Color.A: True}})

def some(values: Iterable[bool]) -> bool:
    return any(values)

class Example(Spec):
    {field}
    hit: bool

    @init
    def start(self) -> None:
        {start}
        self.hit = False

    @action
    def step(self, p: Process{parameters}) -> None:
{body}

    @invariant
    def never(self) -> bool:
        return {claim}
{methods}
"""
VOTES: Final = {
    "field": "votes: dict[Process, Annotated[int, Interval(ge=1, le=2)]]",
    "start": "self.votes = {}",
}
OPTIONS: Final = {
    "field": "options: dict[Color, set[bool]]",
    "start": "self.options = {Color.A: {True}, Color.B: set()}",
    "claim": "not self.hit and len(self.options[Color.B]) == 0",
}

FALSE_INVARIANTS: Final = {
    "min_over_an_emptied_dict": {
        "field": f"{VOTES['field']}; voted: set[Process]",
        "start": "self.votes = {}; self.voted = set()",
        "body": "self.votes[p] = 1\nself.voted.add(p)",
        "methods": "@action\ndef reset(self) -> None:\n    self.votes = {}",
        "claim": "all(p in self.votes for p in self.voted)"
        " and min((self.votes[p] for p in self.voted), default=1) >= 1",
    },
    "inner_dict_without_every_key": {
        "field": "acks: dict[Process, dict[Process, bool]]",
        "start": "self.acks = {}; self.acks[LEADER] = {}",
        "parameters": ", q: Process",
        "body": "require(p in self.acks)\nself.hit = q not in self.acks[p]",
    },
    "subsets_of_records_out_of_bounds": {
        "body": "self.hit = len(oneof(subsets({Message(p, 7)}))) > 0"
    },
    "choice_among_sets_out_of_bounds": {
        "body": "self.hit = len(oneof([frozenset({Count(7)})])) > 0"
    },
    "only_set_out_of_bounds": {"body": "self.hit = len(the([frozenset({Count(7)})])) > 0"},
    "constant_set_out_of_bounds": {"body": "self.hit = any(c.number > 5 for c in COUNTS)"},
    "constant_keys_out_of_bounds": {"body": "self.hit = any(c.number > 5 for c in WEIGHTS)"},
    "parameter_out_of_bounds": {
        "parameters": ", m: Message",
        "body": "require(m in {Message(p, 7)})\nself.hit = True",
    },
    "choice_after_any_stops": {
        **OPTIONS,
        "body": "self.hit = any(oneof(self.options[c]) for c in Color)",
    },
    "choice_after_in_stops": {
        **OPTIONS,
        "body": "self.hit = True in (oneof(self.options[c]) for c in Color)",
    },
    "choice_in_a_generator_passed_to_a_helper": {
        **OPTIONS,
        "body": "self.hit = some(oneof(self.options[c]) for c in Color)",
    },
    "lookup_that_an_assumption_skips": {
        "body": "self.hit = True",
        "methods": "@assume\ndef allowed(self) -> bool:\n    return any(ALLOWED[c] for c in Color)",
    },
}
FAILURES: Final = {
    "unused_default_of_min": {**VOTES, "body": "self.hit = min([1, 2], default=self.votes[p]) > 1"},
    "max_of_missing_keys": {
        **VOTES,
        "body": "self.votes = {}\nself.hit = max(self.votes[q] for q in Process) > 1",
    },
    "lookup_before_a_choice_without_options": {
        "field": f"{VOTES['field']}; {OPTIONS['field']}",
        "start": f"{VOTES['start']}; {OPTIONS['start']}",
        "body": "self.hit = len({self.votes[p] for c in Color if oneof(self.options[c])}) > 1",
        "claim": OPTIONS["claim"],
    },
}
TRUE_INVARIANTS: Final = {
    "choice_in_a_short_circuit_is_among_its_options": {
        "body": "self.hit = any(oneof({p}) != p for _ in Color)"
    },
    "choice_without_options_in_a_comprehension_disables_the_step": {
        **OPTIONS,
        "body": "self.hit = True in {oneof(self.options[c]) for c in Color}",
        "claim": f"{OPTIONS['claim']} and Color.A in self.options",
    },
    "first_iterable_of_a_generator_is_evaluated_at_once": {
        "body": "self.hit = not any(q == p for q in oneof(subsets({p}, min=2)))"
    },
    "inner_dicts_have_every_key_although_the_outer_one_is_emptied": {
        "field": "acks: dict[Process, dict[Process, bool]]",
        "start": "self.acks = {}; self.acks[LEADER] = {q: False for q in Process}",
        "body": "require(p in self.acks)\nself.hit = LEADER not in self.acks[p]\nself.acks = {}",
    },
}


@pytest.fixture
def write_spec(write):
    def fill_in(parts: dict[str, str]) -> Path:
        defaults = {"field": "", "start": "", "parameters": "", "claim": "not self.hit"}
        blocks = {
            "body": indent(parts["body"], " " * 8),
            "methods": indent(parts.get("methods", ""), " " * 4),
        }
        return write("example.py", SPEC.format_map(defaults | parts | blocks))

    return fill_in


def violated_claims(path: Path) -> set[str]:
    means = EngineOptions(Engine.PYTHON)
    (outcome,) = check(
        CheckRequest(
            str(path), (), Limits(), flags=SearchFlags(keep_going=True), engine_options=means
        )
    )
    assert isinstance(outcome, Outcome), outcome
    return {each.name for each in outcome.result.properties if isinstance(each.verdict, Violated)}


def proved_for_all(path: Path) -> frozenset[str]:
    return reprove(
        prepare_single_spec(str(path), ()), ["never", "evaluation"], 600, ("Process",)
    ).proved


@pytest.mark.parametrize("name", [*FALSE_INVARIANTS, *FAILURES])
def test_a_violated_claim_is_not_proved(name: str, write_spec) -> None:
    path = write_spec((FALSE_INVARIANTS | FAILURES)[name])
    claim = "evaluation" if name in FAILURES else "never"
    assert claim in violated_claims(path)
    assert claim not in proved_for_all(path)


@pytest.mark.parametrize("name", [*FALSE_INVARIANTS, *FAILURES])
def test_the_transition_relation_of_a_known_trap_matches_the_python_engine(
    name: str, write_spec
) -> None:
    path = write_spec((FALSE_INVARIANTS | FAILURES)[name])
    assert load_finite_instance(path, None, {"Process": 2}).compare_states(3, is_exact=False) > 0


@pytest.mark.parametrize("name", TRUE_INVARIANTS)
def test_a_true_claim_about_the_same_constructs_is_proved(name: str, write_spec) -> None:
    assert proved_for_all(write_spec(TRUE_INVARIANTS[name])) == {"never", "evaluation"}


REGRESSIONS: Final = (13, 32, 597, 819)
"""Generated specs that expose a wrong encoding of: subsets of records beyond their bounds, a
choice after a short circuit, `min` over an emptied dict, and an inner dict that lacks a key."""


@pytest.mark.parametrize("number", sorted({*range(fuzz_spec_count(10)), *REGRESSIONS}))
def test_the_transition_relation_of_a_generated_spec_matches_the_python_engine(
    number: int, tmp_path: Path
) -> None:
    path = tmp_path / "generated.py"
    path.write_text(
        random_partial_protocol(RandomSource(seeded_randint(0, number))).text, encoding="utf-8"
    )
    for size in (1, 2, 3) if IS_FUZZING else (1 + number % 3,):
        load_finite_instance(path, None, {"Proc": size}).compare_states(
            4 if IS_FUZZING else 2, is_exact=False
        )
