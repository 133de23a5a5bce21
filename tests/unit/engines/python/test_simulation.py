"""Random simulation: reproducible, replayed, and never a proof."""

from __future__ import annotations

from collections import Counter
from itertools import count
from typing import Annotated

import pytest
from annotated_types import Interval
from support.manual_programs import program_from_class

from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.engines.replay import AcceptedTrace, replay_trace
from modelcheck.lang import (
    Ordered,
    Spec,
    action,
    constraint,
    cover,
    init,
    invariant,
    old,
    oneof,
    require,
    step_invariant,
)
from modelcheck.results.verdict import (
    Inconclusive,
    Limits,
    Method,
    Reason,
    Result,
    Violated,
)
from modelcheck.runner.drivers.simulation import simulate


class Node(Ordered, size=2):
    """Two nodes."""


class Walk(Spec):
    """Two nodes count up by one or two, until they reach five."""

    at: dict[Node, Annotated[int, Interval(ge=0, le=6)]]

    @init
    def start(self) -> None:
        self.at = dict.fromkeys(Node, 0)

    @action
    def up(self, node: Node) -> None:
        require(self.at[node] < 5)
        self.at[node] += oneof((1, 2))

    @invariant
    def near(self) -> bool:
        return abs(self.at[min(Node)] - self.at[max(Node)]) < 6

    @invariant
    def natural(self) -> bool:
        return min(self.at.values()) >= 0

    @cover
    def far(self, node: Node) -> bool:
        return self.at[node] == 6

    @step_invariant
    def forward(self, node: Node) -> bool:
        return self.at[node] >= old(self).at[node]


def verdicts(result: Result) -> dict[str, object]:
    return {each.name: each.verdict for each in result.properties}


@pytest.mark.thorough
def test_the_seed_determines_the_result() -> None:
    runs = SimulationOptions(runs=50, max_length=20, seed=3)
    assert simulate(program_from_class(Walk), runs) == simulate(program_from_class(Walk), runs)
    other = SimulationOptions(runs=50, max_length=20, seed=4)
    assert simulate(program_from_class(Walk), runs) != simulate(program_from_class(Walk), other)


@pytest.mark.thorough
def test_a_simulation_reports_violations_and_proves_nothing() -> None:
    result = simulate(program_from_class(Walk), SimulationOptions(runs=200, max_length=20, seed=1))
    assert result.method is Method.SIMULATION
    assert not result.complete
    assert result.stopped is Reason.SIMULATION
    assert verdicts(result)["natural"] == Inconclusive(Reason.SIMULATION)
    assert verdicts(result)["forward"] == Inconclusive(Reason.SIMULATION)
    near, deadlock = verdicts(result)["near"], verdicts(result)["deadlock"]
    assert isinstance(near, Violated)
    assert isinstance(deadlock, Violated)
    assert replay_trace(spec_model(program_from_class(Walk)), near.trace) == AcceptedTrace(
        near.trace
    )
    assert result.covers[0].witness is not None


@pytest.mark.thorough
def test_the_shortest_of_many_counterexamples_is_reported() -> None:
    near = verdicts(
        simulate(program_from_class(Walk), SimulationOptions(runs=400, max_length=20, seed=1))
    )["near"]
    assert isinstance(near, Violated)
    assert near.trace.depth == 3


def test_the_lengths_of_all_walks_are_reported() -> None:
    result = simulate(program_from_class(Walk), SimulationOptions(runs=100, max_length=4, seed=1))
    lengths = dict(result.lengths)
    assert sum(lengths.values()) == 100
    assert max(lengths) == 4
    steps = sum(length * count for length, count in Counter(lengths).items())
    assert result.statistics.generated == 100 + steps
    assert result.actions[0].taken == steps
    assert result.statistics.depth == 4


def test_a_walk_stops_at_a_state_excluded_by_a_constraint() -> None:
    class Narrow(Walk):
        """Nobody beyond two."""

        @constraint
        def low(self) -> bool:
            return max(self.at.values()) <= 2

    result = simulate(
        program_from_class(Narrow), SimulationOptions(runs=100, max_length=20, seed=1)
    )
    assert max(length for length, _ in result.lengths) == 5


def test_a_step_that_raises_ends_its_walk() -> None:
    class Careless(Walk):
        """Leaves the bound."""

        @action
        def up(self, node: Node) -> None:
            self.at[node] += 2

    evaluation = verdicts(
        simulate(program_from_class(Careless), SimulationOptions(runs=50, max_length=20, seed=1))
    )
    violated = evaluation["evaluation"]
    assert isinstance(violated, Violated)
    assert violated.trace.depth == 4  # one node takes every step: the shortest trace that raises
    assert violated.message in {"at[Node1] is 8, outside 0..6", "at[Node2] is 8, outside 0..6"}


@pytest.mark.thorough
def test_shrinking_may_end_in_a_different_evaluation_error() -> None:
    class Uneven(Walk):
        """A step raises where a node is at 4; a claim does where one is at 6."""

        @action
        def leave(self, node: Node) -> None:
            require(self.at[node] == 4)
            self.at[node] = 9

        @invariant
        def even(self, node: Node) -> bool:
            return 1 // (6 - self.at[node]) < 2

    results = [
        simulate(program_from_class(Uneven), SimulationOptions(1, max_length=20, seed=seed))
        for seed in range(8)
    ]
    evaluations = [verdicts(each).get("evaluation") for each in results]
    violations = [each for each in evaluations if isinstance(each, Violated)]
    assert len(violations) > 1
    assert {each.trace.depth for each in violations} == {3}


class Far(Spec):
    """Two counters for each node, with steps that change nothing."""

    at: dict[Node, Annotated[int, Interval(ge=0, le=40)]]
    aside: dict[Node, Annotated[int, Interval(ge=0, le=40)]]

    @init
    def start(self) -> None:
        self.at = dict.fromkeys(Node, 0)
        self.aside = dict.fromkeys(Node, 0)

    @action
    def up(self, node: Node) -> None:
        self.at[node] = min(40, self.at[node] + 1)

    @action
    def digress(self, node: Node) -> None:
        self.aside[node] = min(40, self.aside[node] + 1)

    @action
    def rest(self) -> None:
        self.at[min(Node)] = self.at[min(Node)]

    @invariant
    def low(self) -> bool:
        return self.at[min(Node)] < 9


@pytest.mark.thorough
def test_stuttering_steps_are_not_taken() -> None:
    result = simulate(program_from_class(Far), SimulationOptions(runs=5, max_length=50, seed=1))
    taken = {each.name: each.taken for each in result.actions}
    assert taken["rest"] == 0
    assert taken["up"] > 0


def test_a_counterexample_is_shrunk_to_the_necessary_steps() -> None:
    (low, *_) = simulate(
        program_from_class(Far), SimulationOptions(runs=5, max_length=80, seed=1)
    ).properties
    assert isinstance(low.verdict, Violated)
    assert [each.action for each in low.verdict.trace.steps] == [None, *["up"] * 9]
    assert low.verdict.trace.depth == 9


def test_a_zero_time_limit_stops_a_simulation() -> None:
    limits = Limits(seconds=0)
    result = simulate(
        program_from_class(Walk), SimulationOptions(runs=50, max_length=20, seed=1, limits=limits)
    )
    assert result.stopped is Reason.TIME


def test_an_interruption_ends_a_simulation() -> None:
    calls = count()

    class Interrupted(Walk):
        """Somebody presses Ctrl-C."""

        @invariant
        def natural(self) -> bool:
            if next(calls) == 40:
                raise KeyboardInterrupt
            return True

    result = simulate(
        program_from_class(Interrupted), SimulationOptions(runs=1000, max_length=20, seed=1)
    )
    assert result.stopped is Reason.INTERRUPTED
    assert verdicts(result)["natural"] == Inconclusive(Reason.INTERRUPTED)
