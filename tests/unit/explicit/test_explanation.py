"""Counterexample explanation: the necessary steps, and the point of no return."""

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
    """Return the replayed trace of these (action, *arguments) calls."""
    parameters = {
        each.name: [parameter.name for parameter in each.function.parameters]
        for each in program.module.actions
    }
    steps = [
        Step(name, tuple(zip(parameters[name], values, strict=True)), (), None)
        for name, *values in calls
    ]
    result = replay(spec_model(program), Trace((Step(None, (), (), None), *steps)))
    assert isinstance(result, Accepted), result
    return result.trace


def explained(limits: Limits = NO_LIMITS) -> TraceAnalysis:
    program = program_of(House)
    prefix: list[tuple[Any, ...]] = [("look",), ("push", ONE), ("push", TWO), ("look",)]
    trace = run(program, *prefix, ("shut", ONE), ("switch_off",), ("look",), ("walk",))
    result = explain(program, trace, "safe", (), None, limits)
    assert result is not None
    return result


def test_unnecessary_steps_are_removed() -> None:
    result = explained()
    assert result.is_smallest
    assert result.whole == 8
    assert result.kept == (NecessaryStep(3, 8), NecessaryStep(6, 8), NecessaryStep(8, None))
    assert isinstance(result.found.verdict, Violated)
    assert result.found.verdict.trace.depth == 3


def test_a_cycle_is_removed_as_a_whole() -> None:
    program = program_of(House)
    there_and_back = [("push", TWO), ("shut", TWO)]
    trace = run(program, ("push", ONE), *there_and_back, ("switch_off",), ("walk",))
    result = explain(program, trace, "safe", (), None, NO_LIMITS)
    assert result is not None
    assert [each.number for each in result.kept] == [1, 4, 5]


def test_the_subtrace_of_a_random_counterexample_is_1_minimal() -> None:
    program = program_of(House)
    rng = random.Random(3)  # noqa: S311  # not for cryptography
    sizes: set[int] = set()
    for _ in range(15):
        trace = fallen(program, rng)
        result = explain(program, trace, "safe", (), None, Limits(states=1))
        assert result is not None
        kept = [each.number for each in result.kept]
        sizes.add(trace.depth - len(kept))
        for left_out in kept:
            steps = [trace.steps[each] for each in (0, *kept) if each != left_out]
            replayed = replay(
                spec_model(program), Trace(tuple(replace(each, state=None) for each in steps))
            )
            last = replayed.trace.steps[-1].state if isinstance(replayed, Accepted) else None
            assert last is None or last[3] is False
    assert len(sizes) > 3


def fallen(program: Program, rng: random.Random) -> Trace:
    """Return a random trace that violates `safe`."""
    while True:
        steps = [initial_states(program)[0]]
        while enabled := successors(program, steps[-1].state or ()):
            steps.append(rng.choice(enabled))
            if (steps[-1].state or ())[3] is True:
                return Trace(tuple(steps))


def test_the_point_of_no_return_is_the_step_after_which_every_extension_violates_the_claim() -> (
    None
):
    lost = explained().lost
    assert lost is not None
    assert (lost.number, lost.is_first) == (6, True)
    assert [[each.action for each in extension] for extension in lost.instead] == [["shut"]]


def test_the_state_limit_leaves_the_point_of_no_return_unconfirmed() -> None:
    result = explained(Limits(states=1))
    assert result.is_smallest
    assert result.lost is None or not result.lost.is_first


def test_a_trace_that_does_not_violate_the_claim_is_not_explained() -> None:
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
    """Explain a lasso that closes the door and then repeats `call` forever."""
    path = folder / "turns.py"
    path.write_text(text, encoding="utf-8")
    program = program_of_file(path, "Turns")
    trace = run(program, ("close",), ("call",), ("serve", ONE), ("call",), ("call",), ("call",))
    result = explain(program, trace, "all_served", (("c", TWO),), 4, NO_LIMITS)
    assert result is not None
    return result


def test_a_lasso_is_explained_by_its_necessary_steps_and_starved_actions(tmp_path: Path) -> None:
    result = explained_loop(tmp_path, TURNS)
    assert [each.number for each in result.kept] == [5, 6]
    assert (result.lost, result.is_told) == (None, True)
    assert StarvedAction("serve", (("c", TWO),), 5, 0) in result.idle


def test_a_lasso_is_doomed_once_no_fair_extension_satisfies_the_claim(tmp_path: Path) -> None:
    result = explained_loop(
        tmp_path, TURNS.replace('"weak")\n    def serve', '"strong")\n    def serve')
    )
    # Calling forever is unfair unless the first door is served.
    assert [each.number for each in result.kept] == [1, 2, 3, 5, 6]
    assert result.lost is not None
    assert (result.lost.number, result.lost.is_first) == (1, True)
    assert [[each.action for each in extension] for extension in result.lost.instead] == [
        ["call", "serve"]
    ]


class _Good:
    """The subgraph of the states that satisfy the claim, with the interface of `find_lasso`."""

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
    """Return a spec whose state graph is `moves`."""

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


def test_viability_agrees_with_the_fair_lasso_search() -> None:
    rng = random.Random(7)  # noqa: S311  # not for cryptography
    answers: set[bool] = set()
    for _ in range(60):
        moves = {
            state: {to for to in range(MANY) if to != state and rng.random() < 0.25}
            for state in range(MANY)
        }
        bad = {state for state in range(1, MANY) if rng.random() < 0.4}
        machine = TransitionSystem(program_of(graph_of(moves, bad)))
        with use_context(machine.run):
            viability = SafetyViability(machine, SafetyMonitor(machine, "good"), 1000)
            for state in set(range(MANY)) - bad:
                graph = _Good(moves, bad, state)
                lasso = find_lasso(Eventually(Proposition(0)), ("weak",) * MANY, graph)
                result = viability.is_open([machine.instances.packed((state,))])
                assert result is (lasso is not None), (moves, bad, state)
                answers.add(result)
    assert answers == {True, False}
