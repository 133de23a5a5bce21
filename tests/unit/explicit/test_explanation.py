"""Which steps of a run are needed, and since which one every way on breaks the claim."""

from __future__ import annotations

import random
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Final

from annotated_types import Interval
from support.engines import program_of as program_of_file
from support.manual_programs import program_of

from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.spec_model import spec_model
from modelcheck.explicit.cpython.transition_system import (
    TransitionSystem,
    initial_states,
    successors,
)
from modelcheck.explicit.explanation.explainer import explain
from modelcheck.explicit.explanation.safety_viability import SafetyViability
from modelcheck.explicit.liveness.automata.emptiness import find_lasso
from modelcheck.explicit.traces.monitor import SafetyMonitor
from modelcheck.explicit.traces.replay import Accepted, replay
from modelcheck.ir.values import Atom
from modelcheck.lang import Ordered, Spec, action, init, invariant, require
from modelcheck.semantics.ltl.formula import Eventually, Proposition
from modelcheck.semantics.results.trace_analysis import NecessaryStep, StarvedAction, TraceAnalysis
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Violated
from modelcheck.semantics.trace import Step, Trace

ONE, TWO = Atom("Door", "Door1", 0), Atom("Door", "Door2", 1)
Small = Annotated[int, Interval(ge=0, le=9)]


class Door(Ordered, size=2):
    """Two doors."""


class House(Spec):
    """Somebody opens doors, looks around, and falls out of an open one if it is dark."""

    open: set[Door]
    looks: Small
    is_dark: bool
    has_fallen: bool

    @init
    def start(self) -> None:
        self.open = set()
        self.looks = 0
        self.is_dark = False
        self.has_fallen = False

    @action
    def push(self, door: Door) -> None:
        require(door not in self.open and not self.is_dark)
        self.open.add(door)

    @action
    def look(self) -> None:
        require(self.looks < 3)
        self.looks += 1

    @action
    def switch_off(self) -> None:
        require(not self.is_dark)
        self.is_dark = True

    @action
    def shut(self, door: Door) -> None:
        require(door in self.open and not self.is_dark)
        self.open.remove(door)

    @action
    def walk(self) -> None:
        require(self.is_dark and not self.has_fallen and self.open)
        self.has_fallen = True

    @invariant
    def safe(self) -> bool:
        return not self.has_fallen


def run(program: Program, *calls: tuple[Any, ...]) -> Trace:
    """Give the run that takes these actions, each with its arguments as values."""
    parameters = {
        each.name: [one.name for one in each.function.parameters] for each in program.module.actions
    }
    steps = [
        Step(name, tuple(zip(parameters[name], values, strict=True)), (), None)
        for name, *values in calls
    ]
    found = replay(spec_model(program), Trace((Step(None, (), (), None), *steps)))
    assert isinstance(found, Accepted), found
    return found.trace


def explained(limits: Limits = NO_LIMITS) -> TraceAnalysis:
    program = program_of(House)
    looks: list[tuple[Any, ...]] = [("look",), ("push", ONE), ("push", TWO), ("look",)]
    trace = run(program, *looks, ("shut", ONE), ("switch_off",), ("look",), ("walk",))
    found = explain(program, trace, "safe", (), None, limits)
    assert found is not None
    return found


def test_steps_that_are_not_needed_are_left_out() -> None:
    found = explained()
    assert found.is_smallest
    assert found.whole == 8
    assert found.kept == (NecessaryStep(3, 8), NecessaryStep(6, 8), NecessaryStep(8, None))
    assert isinstance(found.found.verdict, Violated)
    assert found.found.verdict.trace.depth == 3


def test_steps_that_lead_back_to_a_state_are_left_out_together() -> None:
    program = program_of(House)
    there_and_back = [("push", TWO), ("shut", TWO)]
    trace = run(program, ("push", ONE), *there_and_back, ("switch_off",), ("walk",))
    found = explain(program, trace, "safe", (), None, NO_LIMITS)
    assert found is not None
    assert [each.number for each in found.kept] == [1, 4, 5]


def test_without_any_step_that_is_needed_a_random_run_breaks_nothing() -> None:
    program = program_of(House)
    rng = random.Random(3)  # noqa: S311  # cases, no secrets
    sizes: set[int] = set()
    for _ in range(15):
        trace = fallen(program, rng)
        found = explain(program, trace, "safe", (), None, Limits(states=1))
        assert found is not None
        kept = [each.number for each in found.kept]
        sizes.add(trace.depth - len(kept))
        for left_out in kept:
            steps = [trace.steps[each] for each in (0, *kept) if each != left_out]
            again = replay(
                spec_model(program), Trace(tuple(replace(each, state=None) for each in steps))
            )
            last = again.trace.steps[-1].state if isinstance(again, Accepted) else None
            assert last is None or last[3] is False
    assert len(sizes) > 3


def fallen(program: Program, rng: random.Random) -> Trace:
    """Give a random run to where somebody has fallen."""
    while True:
        steps = [initial_states(program)[0]]
        while ways := successors(program, steps[-1].state or ()):
            steps.append(rng.choice(ways))
            if (steps[-1].state or ())[3] is True:
                return Trace(tuple(steps))


def test_all_is_lost_with_the_step_after_which_every_way_on_breaks_the_claim() -> None:
    lost = explained().lost
    assert lost is not None
    assert (lost.number, lost.is_first) == (6, True)
    assert [[each.action for each in way] for way in lost.instead] == [["shut"]]


def test_what_would_take_too_many_states_is_not_known() -> None:
    found = explained(Limits(states=1))
    assert found.is_smallest
    assert found.lost is None or not found.lost.is_first


def test_a_run_that_does_not_break_the_claim_is_not_explained() -> None:
    program = program_of(House)
    trace = run(program, ("push", ONE))
    assert explain(program, trace, "safe", (), None, NO_LIMITS) is None


TURNS: Final = """
from modelcheck.lang import Formula, Ordered, Spec, action, eventually, init, require, temporal


class Door(Ordered, size=2):
    pass


class Turns(Spec):
    served: set[Door]
    calls: bool
    is_closed: bool

    @init
    def start(self) -> None:
        self.served = set()
        self.calls = False
        self.is_closed = False

    @action(fair="weak")
    def call(self) -> None:
        self.calls = not self.calls

    @action(fair="weak")
    def serve(self, c: Door) -> None:
        require(self.calls and (not self.is_closed or c == min(Door)))
        self.served.add(c)

    @action
    def close(self) -> None:
        self.is_closed = True

    @temporal
    def all_served(self, c: Door) -> Formula:
        return eventually(lambda: c in self.served)
"""


def explained_loop(folder: Path, text: str) -> TraceAnalysis:
    """Explain a run that closes the door, and then calls and calls again for ever."""
    path = folder / "turns.py"
    path.write_text(text, encoding="utf-8")
    program = program_of_file(path, "Turns")
    trace = run(program, ("close",), ("call",), ("serve", ONE), ("call",), ("call",), ("call",))
    found = explain(program, trace, "all_served", (("c", TWO),), 4, NO_LIMITS)
    assert found is not None
    return found


def test_the_steps_that_a_loop_needs_and_those_that_it_never_takes(tmp_path: Path) -> None:
    found = explained_loop(tmp_path, TURNS)
    assert [each.number for each in found.kept] == [5, 6]
    assert (found.lost, found.is_told) == (None, True)
    assert StarvedAction("serve", (("c", TWO),), 5, 0) in found.idle


def test_all_is_lost_in_a_run_without_end_once_no_fair_one_keeps_the_claim(tmp_path: Path) -> None:
    found = explained_loop(
        tmp_path, TURNS.replace('"weak")\n    def serve', '"strong")\n    def serve')
    )
    # Unless the first door is served, it is unfair to call for ever.
    assert [each.number for each in found.kept] == [1, 2, 3, 5, 6]
    assert found.lost is not None
    assert (found.lost.number, found.lost.is_first) == (1, True)
    assert [[each.action for each in way] for way in found.lost.instead] == [["call", "serve"]]


class _Good:
    """The moves of a graph that do not break a claim, as what `find_lasso` asks of a graph."""

    def __init__(self, moves: dict[int, set[int]], bad: set[int], start: int) -> None:
        self.starts = (start,)
        self._moves = moves
        self._bad = bad

    def ways(self, state: int) -> list[int]:
        return sorted(self._moves[state] - self._bad)

    def truths(self, before: int, after: int) -> int:
        return 0

    def taken(self, before: int, after: int) -> int:
        return 1 << after

    def possible(self, state: int) -> int:
        return sum(1 << each for each in self._moves[state])


MANY: Final = 7


def graph_of(moves: dict[int, set[int]], bad: set[int]) -> type[Spec]:
    """Give a spec that goes from state to state."""

    class Graph(Spec):
        at: Small

        @init
        def start(self) -> None:
            self.at = 0

        @action
        def go(self, to: Small) -> None:
            require(to in moves.get(self.at, ()))
            self.at = to

        @invariant
        def good(self) -> bool:
            return self.at not in bad

    return Graph


def test_whether_a_claim_can_be_kept_agrees_with_the_search_for_fair_runs() -> None:
    rng = random.Random(7)  # noqa: S311  # cases, no secrets
    answers: set[bool] = set()
    for _ in range(60):
        moves = {
            state: {to for to in range(MANY) if to != state and rng.random() < 0.25}
            for state in range(MANY)
        }
        bad = {state for state in range(1, MANY) if rng.random() < 0.4}
        machine = TransitionSystem(program_of(graph_of(moves, bad)))
        with use_context(machine.run):
            onwards = SafetyViability(machine, SafetyMonitor(machine, "good"), 1000)
            for state in set(range(MANY)) - bad:
                graph = _Good(moves, bad, state)
                run = find_lasso(Eventually(Proposition(0)), ("weak",) * MANY, graph)
                found = onwards.is_open([machine.instances.packed((state,))])
                assert found is (run is not None), (moves, bad, state)
                answers.add(found)
    assert answers == {True, False}
