"""Delta debugging gives the results of plain replay, with work close to linear in the trace."""

from __future__ import annotations

import random
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pytest
from support.engines import load_program
from support.fuzzing import example_count

from modelcheck.engines.model import StepError
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.temporal_claims import TemporalInstance
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.results.verdict import Limits
from modelcheck.semantics.trace import Trace
from modelcheck.traces.safety_monitor import SafetyMonitor
from modelcheck.traces.why import delta_debugging
from modelcheck.traces.why.delta_debugging import TraceReducer
from modelcheck.traces.why.explainer import explain

SPECS: Final = """
from typing import Final

from modelcheck.lang import *

N: Final[int] = 4


class Count(Spec):
    x: int
    is_waiting: bool

    @init
    def start(self) -> None:
        self.x = 0
        self.is_waiting = False

    @action(fair="weak")
    def up(self) -> None:
        require(self.x < N)
        self.x += 1

    @invariant
    def small(self) -> bool:
        return self.x < N

    @temporal
    def always_small(self) -> Formula:
        return always(lambda: self.x < N)

    @temporal
    def ends_small(self) -> Formula:
        return eventually(always(lambda: self.x < N))


class Relay(Count):
    @action(fair="weak")
    def up(self) -> None:
        require(self.x < N and not self.is_waiting)
        self.is_waiting = True

    @action(fair="weak")
    def acknowledge(self) -> None:
        require(self.is_waiting)
        self.is_waiting = False
        self.x += 1


class Numbered(Count):
    @action(fair="weak")
    def up(self) -> None:
        require(self.x < N)
        self.x = oneof([self.x + 1])


class Wheel(Count):
    @action(fair="weak")
    def up(self) -> None:
        self.x = (self.x + 1) % (N + 1)


class Tangle(Count):
    y: int

    @init
    def start(self) -> None:
        self.x = 0
        self.y = 0
        self.is_waiting = False

    @action
    def up(self) -> None:
        require(self.x < N and not self.is_waiting)
        self.x += 1

    @action
    def turn(self) -> None:
        self.y = oneof([(self.y + 1) % 4, self.x % 4])

    @action(fair="weak")
    def flip(self) -> None:
        require(self.y != 1)
        self.is_waiting = not self.is_waiting

    @action
    def divide(self) -> None:
        require(self.x > 2 and self.is_waiting)
        self.x = self.x // (3 - self.y)

    @step_invariant
    def steady(self) -> bool:
        return self.x >= old(self).x

    @temporal
    def ordered(self) -> Formula:
        return always(implies(lambda: self.y == 3, always(lambda: 6 // (N - self.x) != 6)))

    @temporal
    def answers(self) -> Formula:
        return leads_to(lambda: self.y == 2 and self.x > 0, lambda: self.y == 3 and self.x == 1)
"""


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("growth") / "specs.py"
    path.write_text(SPECS, encoding="utf-8")
    return path


def walk(program: Program, length: int, rng: random.Random) -> Trace:
    """Return a random trace of at most `length` steps, each of which changes the state."""
    system = TransitionSystem(program)
    with use_context(system.context):
        taken = [next(iter(system.initial_transitions()))]
        while len(taken) <= length and not isinstance(state := taken[-1].target, StepError):
            enabled = [each for each in system.successors(state) if each[3] != state]
            if not enabled:
                break
            taken.append(rng.choice(enabled))
        return Trace(tuple(map(system.to_step, taken)))


def find_loop(trace: Trace) -> int:
    """Return the first step that leads to the last state."""
    return [each.state for each in trace.steps].index(trace.steps[-1].state)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "claim"),
    [
        ("Count", "small"),
        ("Count", "always_small"),
        ("Count", "ends_small"),
        ("Relay", "small"),
        ("Relay", "ends_small"),
        ("Numbered", "small"),
        ("Numbered", "ends_small"),
        ("Wheel", "ends_small"),
    ],
)
def test_a_trace_four_times_as_long_takes_less_than_six_times_the_operations(
    path: Path, monkeypatch: pytest.MonkeyPatch, spec: str, claim: str
) -> None:
    calls: list[None] = []

    def count(owner: type, name: str) -> None:
        method = getattr(owner, name)
        monkeypatch.setattr(owner, name, lambda *args: calls.append(None) or method(*args))

    count(TraceReducer, "replay_step")
    count(SafetyMonitor, "check_step")
    count(TemporalInstance, "evaluate_propositions")
    operations: list[int] = []
    for size in (50, 200):
        program = load_program(path, spec, N=str(size))
        length = size + 1 if spec == "Wheel" else 2 * size
        trace = walk(program, length, random.Random(0))  # noqa: S311  # not for cryptography
        loop = find_loop(trace) if claim == "ends_small" else None
        calls.clear()
        analysis = explain(program, trace, claim, (), loop, Limits(states=100 * size))
        assert analysis is not None
        assert analysis.is_complete
        assert len(analysis.necessary_steps) == trace.depth
        operations.append(len(calls))
    assert operations[1] < 6 * operations[0]


def first_dropped_by_replay(reducer: TraceReducer, subtrace: Any) -> list[int | None]:
    result: list[int | None] = []
    for removed in subtrace.step_numbers:
        others = [each for each in subtrace.step_numbers if each != removed]
        kept = reducer.replay_steps(others).step_numbers
        result.append(next((each for each in others if each not in kept), None))
    return result


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("claim", ["small", "steady", "evaluation", "ordered", "answers"])
def test_the_explanation_is_that_of_replaying_every_candidate(
    path: Path, monkeypatch: pytest.MonkeyPatch, claim: str
) -> None:
    program, rng = load_program(path, "Tangle"), random.Random(1)  # noqa: S311  # not for cryptography
    monkeypatch.setattr(delta_debugging, "_MAX_DISABLED_RUN", 1)
    remaining = example_count(8, 100)
    while remaining:
        trace = walk(program, rng.randrange(5, 40), rng)
        if claim != "evaluation" and trace.steps[-1].error is not None:
            trace = replace(trace, steps=trace.steps[:-1])
        loop = find_loop(trace) if claim == "answers" else None
        actual = explain(program, trace, claim, (), loop, Limits(states=1))
        if actual is None:
            continue
        remaining -= 1
        with monkeypatch.context() as plain:
            plain.setattr(f"{delta_debugging.__name__}._CandidateFilter.admit", lambda *_: True)
            plain.setattr(TraceReducer, "first_dependent_steps", first_dropped_by_replay)
            assert actual == explain(program, trace, claim, (), loop, Limits(states=1))
