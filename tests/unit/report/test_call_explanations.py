"""The sentence about a `CallHistory` is true of the calls, as judged by all permutations."""

from __future__ import annotations

import random
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest
from support.oracles.brute_force_histories import (
    Event,
    Invocation,
    Response,
    is_linearizable,
    is_sequentially_consistent,
)

from modelcheck.report.traces.events import event_lines
from modelcheck.runner.histories import with_events
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.guarantees import explain_guarantee
from modelcheck.semantics.trace import Step, Trace

SPEC: Final = """
from dataclasses import dataclass

from modelcheck import Spec, action, init, require
from modelcheck.guarantees import CallHistory


@dataclass
class Register:
    value: int = 0

    def write(self, value: int) -> None:
        self.value = value

    def read(self) -> int:
        return self.value


class Calls(Spec):
    history: CallHistory[int, Register]

    @init
    def start(self) -> None:
        self.history = CallHistory(range(2), Register, ("linearizable", "sequentially_consistent"))

    @action
    def write(self, p: int, x: int) -> None:
        require(p in range(2))
        require(x in range(3))
        self.history.call(p, Register.write, value=x)

    @action
    def read(self, p: int) -> None:
        require(p in range(2))
        self.history.call(p, Register.read)

    @action
    def written(self, p: int) -> None:
        require(p in range(2))
        self.history.respond(p)

    @action
    def got(self, p: int, x: int) -> None:
        require(p in range(2))
        require(x in range(3))
        self.history.respond(p, x)


class Uncompiled(Calls):
    load: float = 0.5
"""
SENTENCE: Final = re.compile(
    r"process (\d) called read\(\) \(step (\d+)\)"
    r"(?: after (its own|process \d's) (\w+)\((\d?)\) had returned ?(\d?) \(step (\d+)\),)? "
    r"and got (\d) \(step (\d+)\), but every [a-z ]+ gives (\d(?: or \d)*)"
)
ORACLES: Final = {
    "linearizable": is_linearizable,
    "sequentially_consistent": is_sequentially_consistent,
}


@dataclass
class Register:
    value: int = 0

    def write(self, value: int) -> None:
        self.value = value

    def read(self) -> int:
        return self.value


def generate(rng: random.Random) -> tuple[list[Event], Trace]:
    events: list[Event] = []
    steps, pending = [Step(None, (), (), None)], dict[int, str]()
    for _ in range(7):
        p, x = rng.randrange(2), rng.randrange(3)
        if p in pending:
            action = "got" if pending.pop(p) == "read" else "written"
            events.append(Response(p, x if action == "got" else None))
        else:
            action = pending[p] = rng.choice(("read", "write"))
            events.append(Invocation(p, action, (x,) if action == "write" else ()))
        binding = (("p", p), ("x", x))[: 2 if action in {"got", "write"} else 1]
        steps.append(Step(action, binding, (), None))
    return events, Trace(tuple(steps))


def assert_true(text: str, events: list[Event], guarantee: str) -> None:
    match = SENTENCE.fullmatch(text)
    assert match is not None, text
    process, called, owner, method, argument, result, returned, got, step, allowed = match.groups()
    p, prefix = int(process), events[: int(step) - 1]
    assert [each for each in events[int(called) - 1 : int(step)] if each.process == p] == [
        Invocation(p, "read", ()),
        Response(p, int(got)),
    ]
    assert events[int(step) - 1] == Response(p, int(got))
    holds = ORACLES[guarantee]
    legal = [str(x) for x in range(3) if holds([*prefix, Response(p, x)], Register)]
    assert allowed.split(" or ") == legal
    assert got not in legal
    if owner is not None:
        q = p if owner == "its own" else 1 - p
        assert int(returned) < int(called)
        assert q == p or guarantee == "linearizable"
        assert [each for each in events[: int(returned)] if each.process == q][-2:] == [
            Invocation(q, method, tuple(map(int, argument))),
            Response(q, int(result) if result else None),
        ]


@pytest.mark.thorough
@pytest.mark.parametrize(("name", "count"), [("Calls", 25), ("Uncompiled", 4)])
def test_exactly_the_violations_have_a_sentence_and_it_is_true(
    tmp_path: Path, name: str, count: int
) -> None:
    (tmp_path / "calls.py").write_text(SPEC, encoding="utf-8")
    spec = prepare_single_spec(f"{tmp_path / 'calls.py'}::{name}", ())
    module, rng, violations = spec.loaded.module, random.Random(3), 0  # noqa: S311  # seeded
    assert module.has_bodies == (name == "Calls")
    for _ in range(count):
        events, steps = generate(rng)
        trace = with_events(spec, steps)
        (first,) = event_lines(module, trace.steps[1])
        assert re.fullmatch(r"process \d calls (read\(\)|write\(\d\))", first)
        for guarantee, holds in ORACLES.items():
            explanation = explain_guarantee(module, f"history.{guarantee}", (), trace)
            prefixes = (events[:end] for end in range(len(events) + 1))
            assert (explanation is None) == all(holds(each, Register) for each in prefixes)
            if explanation is not None:
                violations += 1
                assert_true(explanation.text, events, guarantee)
    assert violations
