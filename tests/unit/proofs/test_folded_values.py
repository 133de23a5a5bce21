"""No proof relies on a value that the compiler has folded, tabulated or unrolled."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import Deadline
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds
from modelcheck.runner.spec_loading import RejectedSpec, prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

SPEC = """\
from collections import deque
from itertools import combinations, product
from typing import NamedTuple

from modelcheck.lang import Component, Spec, Symmetric, action, assume, invariant, require

N = 3


class P(Symmetric, size=3):
    pass

{definitions}

class S(Spec):
    x: int = 0
    {fields}

    @action
    def go(self):
        {body}

    @assume
    def positive(self):
        return N >= 1

    @invariant
    def small(self):
        return self.x < 7
"""
OWNER = "owner: P | None = None"
COUNT_TO = "i = 0\n        while i != {}:\n            i += 1\n        self.x = i // 100"


@pytest.fixture
def write_spec(write):
    def fill_in(body: str, definitions: str = "", fields: str = "") -> str:
        return str(write("spec.py", SPEC.format(body=body, definitions=definitions, fields=fields)))

    return fill_in


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("for_all", "body", "definitions", "fields", "code"),
    [
        ("N", 'self.x = 9 if f"{N}" == "8" else 0', "", "", "MC343"),
        ("N", 'self.x = 9 if f"{max(N, 100)}" == "200" else 0', "", "", "MC343"),
        ("N", "self.x = 7 * sum(1 for _ in combinations([0, 1], N))", "", "", "MC343"),
        ("N", "self.x = sum(N for _ in product([0], repeat=N))", "", "", "MC343"),
        ("P,N", 'self.x = 9 if f"{N}" == "8" else 0', "", OWNER, "MC343"),
        ("P,N", "self.x = len(deque([1] * 9, maxlen=N))", "", OWNER, "MC343"),
    ],
)
def test_a_folded_symbolic_parameter_is_refused_at_its_line(
    for_all: str, body: str, definitions: str, fields: str, code: str, write_spec
) -> None:
    # `small` holds for the declared values, and is violated for others.
    spec = write_spec(body, definitions, fields)
    request = ProveRequest(spec, for_all=tuple(for_all.split(",")), properties=("small",))
    (outcome,) = prove_all(request)
    assert isinstance(outcome, RejectedSpec)
    (diagnostic, *_) = outcome.error.diagnostics
    assert diagnostic.code == code
    assert body in Path(spec).read_text("utf-8").splitlines()[diagnostic.span.line - 1]


GATE = """\
class Gate(Component):
    def __init__(self, limit: int) -> None:
        self.limit = limit
    def level(self) -> int:
        return self.limit
class Selective(Gate):
    def has_claim(self, name: str) -> bool:
        return self.limit > 70
    def level(self) -> int:
        if self.has_claim("high"):
            return 7
        return 0
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("for_all", "value", "definitions", "members"),
    [
        ("P", "R().v", "class R(NamedTuple):\n    v: int = len(P) // 10  # here", ""),
        ("P", "R().v", "class R(NamedTuple):\n    v: int = len(P) // 10  # here", OWNER),
        ("P", "f()", "def f(n: int = len(P) // 10) -> int: return n  # here", OWNER),
        ("P", "self.MOST", "", f"{OWNER}; MOST = sum(1 for _ in P) // 10  # here"),
        ("P", "self.gate.level()", GATE, "self.gate = Gate(len(P) // 10)"),
        ("P,N", "self.gate.level()", GATE, "n = N // 10; self.gate = Gate(n)"),
        ("P,N", "self.gate.level()", GATE, "self.gate = Selective(N)"),
    ],
)
def test_a_value_that_is_computed_in_advance_from_a_size_is_refused_at_its_line(
    for_all: str, value: str, definitions: str, members: str, write_spec
) -> None:
    # Most of these values change only at sizes that no comparison of two lowerings tries.
    if definitions == GATE:
        members = f"{OWNER}\n    def __init__(self): {members}  # here"
    spec = write_spec(f"self.x = {value}", definitions, members)
    (outcome,) = prove_all(ProveRequest(spec, for_all=tuple(for_all.split(","))))
    assert isinstance(outcome, RejectedSpec)
    (diagnostic, *_) = outcome.error.diagnostics
    assert diagnostic.code == "MC343"
    assert Path(spec).read_text("utf-8").splitlines()[diagnostic.span.line - 1].endswith("# here")


@pytest.mark.thorough
def test_a_field_default_over_a_sort_and_a_constant_argument_are_proved(write_spec) -> None:
    members = "up = {p: True for p in P}\n    def __init__(self): self.gate = Gate(2 * 3)"
    body = "self.x = self.gate.level(); self.up = {p: False for p in P}"
    (outcome,) = prove_all(ProveRequest(write_spec(body, GATE, members), for_all=("P",)))
    assert isinstance(outcome, Outcome)
    assert all(isinstance(each.verdict, Holds) for each in outcome.result.properties)


def test_lowering_at_other_values_finds_a_fold_that_was_not_recorded(write_spec) -> None:
    spec = prepare_single_spec(write_spec('self.x = 9 if f"{N}" == "8" else 0'), ())
    spec = replace(spec, loaded=replace(spec.loaded, folded={}))
    with pytest.raises(ConfigError, match="`go` depends on `N`"):
        encode_spec(spec, ("N",), Deadline(None))


@pytest.mark.thorough
def test_strings_that_do_not_depend_on_a_symbolic_parameter_are_proved(write_spec) -> None:
    spec = write_spec('self.x = min(N, 6) if f"{K}" == "2" else 0', "K = 2")
    (outcome,) = prove_all(ProveRequest(spec, for_all=("N",)))
    assert isinstance(outcome, Outcome)
    assert all(isinstance(each.verdict, Holds) for each in outcome.result.properties)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(("bound", "for_all"), [("800", ()), ("N * 100", ("N",))])
def test_a_claim_is_not_proved_beyond_the_iteration_limit_of_a_loop(
    bound: str, for_all: tuple[str, ...], write_spec
) -> None:
    spec = write_spec(COUNT_TO.format(bound))
    request = ProveRequest(spec, for_all=for_all, properties=("small",), wants_certificate=True)
    (outcome,) = prove_all(request)
    if isinstance(outcome, RejectedSpec):
        assert [each.code for each in outcome.error.diagnostics] == ["MC120"]
    else:
        assert isinstance(outcome, Outcome)
        assert not any(isinstance(each.verdict, Holds) for each in outcome.result.properties)
    assert not reprove(prepare_single_spec(spec, ()), ["small"], 60, for_all).proved


@pytest.mark.thorough
@pytest.mark.usefixtures("short_searches")
def test_a_claim_is_not_proved_while_the_iteration_limit_is_undecided(write_spec) -> None:
    # The limit is exceeded after more steps than induction and the explicit search look at.
    body = "self.n += 1\n        " + COUNT_TO.format("(800 if self.n == 1_000_000_000 else 0)")
    spec = write_spec(body, fields="n: int = 0")
    (outcome,) = prove_all(ProveRequest(spec, k=1, wants_certificate=True))
    assert isinstance(outcome, Outcome)
    assert not any(isinstance(each.verdict, Holds) for each in outcome.result.properties)
    (proof,) = (each for each in outcome.result.proofs if each.name == "small")
    assert proof.solver_message.startswith("`evaluation` is not proved, so the `while` in line")
    assert not outcome.result.certificate.claims


@pytest.mark.thorough
def test_a_claim_is_proved_if_no_loop_exceeds_its_iteration_limit(write_spec) -> None:
    spec = write_spec(COUNT_TO.format(5))
    assert reprove(prepare_single_spec(spec, ()), ["small"], 60).proved == {"small"}
