"""Counterexample explanation: the necessary steps, and the point of no return."""

from __future__ import annotations

import random
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Final

import pytest
from annotated_types import Interval
from support.engines import load_program
from support.initial_states import initial_states
from support.lassos import find_lasso
from support.manual_programs import program_from_class

from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.transition_system import TransitionSystem, successors
from modelcheck.engines.replay import AcceptedTrace, replay_trace
from modelcheck.ir.values import Atom
from modelcheck.lang import Ordered, Spec, action, init, invariant, require
from modelcheck.results.analyses import NecessaryStep, StarvedAction, TraceAnalysis
from modelcheck.results.verdict import NO_LIMITS, Limits, Violated
from modelcheck.semantics.ltl import Eventually, Proposition
from modelcheck.semantics.trace import Step, Trace
from modelcheck.traces.safety_monitor import SafetyMonitor
from modelcheck.traces.why.avoidability import SafetyViability
from modelcheck.traces.why.explainer import explain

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


def replay_calls(program: Program, *calls: tuple[Any, ...]) -> Trace:
    """Return the replayed trace of these (action, *arguments) calls."""
    parameters = {
        each.name: [parameter.name for parameter in each.function.parameters]
        for each in program.module.actions
    }
    steps = [
        Step(name, tuple(zip(parameters[name], values, strict=True)), (), None)
        for name, *values in calls
    ]
    result = replay_trace(spec_model(program), Trace((Step(None, (), (), None), *steps)))
    assert isinstance(result, AcceptedTrace), result
    return result.trace


def explain_fall(limits: Limits = NO_LIMITS) -> TraceAnalysis:
    program = program_from_class(House)
    prefix: list[tuple[Any, ...]] = [("look",), ("push", ONE), ("push", TWO), ("look",)]
    trace = replay_calls(program, *prefix, ("shut", ONE), ("switch_off",), ("look",), ("walk",))
    result = explain(program, trace, "safe", (), None, limits)
    assert result is not None
    return result


def test_unnecessary_steps_are_removed() -> None:
    result = explain_fall()
    assert result.is_minimal
    assert result.original_length == 8
    assert result.necessary_steps == (
        NecessaryStep(3, 8),
        NecessaryStep(6, 8),
        NecessaryStep(8, None),
    )
    assert isinstance(result.minimised.verdict, Violated)
    assert result.minimised.verdict.trace.depth == 3


def test_a_cycle_is_removed_as_a_whole() -> None:
    program = program_from_class(House)
    there_and_back = [("push", TWO), ("shut", TWO)]
    trace = replay_calls(program, ("push", ONE), *there_and_back, ("switch_off",), ("walk",))
    result = explain(program, trace, "safe", (), None, NO_LIMITS)
    assert result is not None
    assert [each.number for each in result.necessary_steps] == [1, 4, 5]


@pytest.mark.thorough
def test_the_subtrace_of_a_random_counterexample_is_1_minimal() -> None:
    program = program_from_class(House)
    rng = random.Random(3)  # noqa: S311  # not for cryptography
    sizes: set[int] = set()
    for _ in range(15):
        trace = random_counterexample(program, rng)
        result = explain(program, trace, "safe", (), None, Limits(states=1))
        assert result is not None
        kept = [each.number for each in result.necessary_steps]
        sizes.add(trace.depth - len(kept))
        for left_out in kept:
            steps = [trace.steps[each] for each in (0, *kept) if each != left_out]
            replayed = replay_trace(
                spec_model(program), Trace(tuple(replace(each, state=None) for each in steps))
            )
            last = replayed.trace.steps[-1].state if isinstance(replayed, AcceptedTrace) else None
            assert last is None or last[3] is False
    assert len(sizes) > 3


def random_counterexample(program: Program, rng: random.Random) -> Trace:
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
    lost = explain_fall().point_of_no_return
    assert lost is not None
    assert (lost.number, lost.is_first) == (6, True)
    assert [[each.action for each in extension] for extension in lost.alternatives] == [["shut"]]


def test_the_state_limit_leaves_the_point_of_no_return_unconfirmed() -> None:
    result = explain_fall(Limits(states=1))
    assert result.is_minimal
    assert result.point_of_no_return is None or not result.point_of_no_return.is_first


def test_a_trace_that_does_not_violate_the_claim_is_not_explained() -> None:
    program = program_from_class(House)
    trace = replay_calls(program, ("push", ONE))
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


def explain_lasso(folder: Path, text: str) -> TraceAnalysis:
    """Explain a lasso that closes the door and then repeats `call` forever."""
    path = folder / "turns.py"
    path.write_text(text, encoding="utf-8")
    program = load_program(path, "Turns")
    trace = replay_calls(
        program, ("close",), ("call",), ("serve", ONE), ("call",), ("call",), ("call",)
    )
    result = explain(program, trace, "all_served", (("c", TWO),), 4, NO_LIMITS)
    assert result is not None
    return result


def test_a_lasso_is_explained_by_its_necessary_steps_and_starved_actions(tmp_path: Path) -> None:
    result = explain_lasso(tmp_path, TURNS)
    assert [each.number for each in result.necessary_steps] == [5, 6]
    assert (result.point_of_no_return, result.is_no_return_decided) == (None, True)
    assert StarvedAction("serve", (("c", TWO),), 5, 0) in result.starved


def test_a_lasso_is_doomed_once_no_fair_extension_satisfies_the_claim(tmp_path: Path) -> None:
    result = explain_lasso(
        tmp_path, TURNS.replace('"weak")\n    def serve', '"strong")\n    def serve')
    )
    # Calling forever is unfair unless the first door is served.
    assert [each.number for each in result.necessary_steps] == [1, 2, 3, 5, 6]
    assert result.point_of_no_return is not None
    assert (result.point_of_no_return.number, result.point_of_no_return.is_first) == (1, True)
    assert [
        [each.action for each in extension] for extension in result.point_of_no_return.alternatives
    ] == [["call", "serve"]]


def test_a_lasso_is_not_doomed_by_a_constraint_that_hides_the_way_out(tmp_path: Path) -> None:
    constraint = """
    @constraint(within=True)
    def first_door_only(self) -> bool:
        return max(Door) not in self.served
"""
    result = explain_lasso(tmp_path, TURNS.replace("action, ", "action, constraint, ") + constraint)
    assert (result.point_of_no_return, result.is_no_return_decided) == (None, False)


class _SafeSubgraph:
    """The subgraph of the states that satisfy the claim, with the interface of `find_lasso`."""

    def __init__(self, moves: dict[int, set[int]], bad: set[int], start: int) -> None:
        self.starts = (start,)
        self._moves = moves
        self._bad = bad

    def successors(self, state: int) -> list[int]:
        return sorted(self._moves[state] - self._bad)

    def label(self, before: int, after: int) -> int:
        return 0

    def taken(self, before: int, after: int) -> int:
        return 1 << after

    def enabled(self, state: int) -> int:
        return sum(1 << each for each in self._moves[state])


STATE_COUNT: Final = 7


def graph_spec(moves: dict[int, set[int]], bad: set[int]) -> type[Spec]:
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


@pytest.mark.thorough
def test_viability_agrees_with_the_fair_lasso_search() -> None:
    rng = random.Random(7)  # noqa: S311  # not for cryptography
    answers: set[bool] = set()
    for _ in range(60):
        moves = {
            state: {to for to in range(STATE_COUNT) if to != state and rng.random() < 0.25}
            for state in range(STATE_COUNT)
        }
        bad = {state for state in range(1, STATE_COUNT) if rng.random() < 0.4}
        system = TransitionSystem(program_from_class(graph_spec(moves, bad)))
        with use_context(system.context):
            viability = SafetyViability(system, SafetyMonitor(system, "good"), 1000)
            for state in set(range(STATE_COUNT)) - bad:
                graph = _SafeSubgraph(moves, bad, state)
                lasso = find_lasso(Eventually(Proposition(0)), ("weak",) * STATE_COUNT, graph)
                result = viability.is_viable([system.instances.intern_values((state,))])
                assert result is (lasso is not None), (moves, bad, state)
                answers.add(result)
    assert answers == {True, False}
