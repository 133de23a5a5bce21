"""Search, replay, shrinking and simulation run over a `Model` with no spec behind it."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import pytest

from modelcheck.engines.claim_hits import ClaimInfo, Hit
from modelcheck.engines.model import INIT_ACTION, ActionInfo, Claims, Model, Signature, Transition
from modelcheck.engines.options import Options
from modelcheck.engines.random_walk import SimulationOptions, run_random_walks
from modelcheck.engines.replay import AcceptedTrace, RejectedStep, StateMismatch, replay_trace
from modelcheck.engines.sequential_bfs import check_safety
from modelcheck.engines.shrinking import Shrinker
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Violated
from modelcheck.semantics.trace import Step, Trace

FILL, EMPTY, POUR = range(3)
SMALL, BIG = range(2)
CAPACITY = (3, 5)
FOUR_GALLONS = Hit("never_four", ClaimKind.INVARIANT)
SOLUTION = [(0, 0), (0, 5), (3, 2), (0, 2), (2, 0), (2, 5), (3, 4)]
"""The only shortest solution of the puzzle."""


class JugClaims(Claims):
    def check_state(self, state: tuple[int, int], /) -> list[Hit]:
        return [FOUR_GALLONS] if state[BIG] == 4 else []

    def check_deadlock(self, _state: tuple[int, int], /) -> list[Hit]:
        return [Hit("deadlock", ClaimKind.DEADLOCK)]


class Jugs(Model):
    """The water jug puzzle of Die Hard 3, with only the required methods."""

    @property
    def signature(self) -> Signature:
        actions = tuple(ActionInfo(name, ("jug",)) for name in ("fill", "empty", "pour"))
        claims = tuple(ClaimInfo(name, ClaimKind.INVARIANT) for name in ("never_four", "true"))
        return Signature(("small", "big"), actions, claims)

    def initial_transitions(self) -> Iterator[Transition]:
        yield Transition(INIT_ACTION, (), (), (0, 0))

    def successors(self, state: tuple[int, int], /) -> Iterator[Transition]:
        for jug in (SMALL, BIG):
            own, other = state[jug], state[1 - jug]
            poured = min(own, CAPACITY[1 - jug] - other)
            results = (CAPACITY[jug], other), (0, other), (own - poured, other + poured)
            for action, result in enumerate(results):
                yield Transition(action, (jug,), (), result if jug == SMALL else result[::-1])

    def claims(self, _names: frozenset[str] | None, /) -> Claims:
        return JugClaims()

    def to_step(self, transition: Transition, /) -> Step:
        action, arguments, _, state = transition
        if action == INIT_ACTION:
            return Step(None, (), (), state)
        return Step(self.signature.actions[action].name, (("jug", arguments[0]),), (), state)


SOLVING_MOVES = [(FILL, BIG), (POUR, BIG), (EMPTY, SMALL), (POUR, BIG), (FILL, BIG), (POUR, BIG)]


def path_of(moves: list[tuple[int, int]]) -> tuple[Transition, ...]:
    model = Jugs()
    path = list(model.initial_transitions())
    for action, jug in moves:
        path += [each for each in model.successors(path[-1].target) if each[:2] == (action, (jug,))]
    return tuple(path)


def test_the_search_counts_the_states_and_finds_the_shortest_counterexample() -> None:
    result = check_safety(Jugs(), Options(keep_going=True))
    # A state is reachable if some jug is empty or full: 4 * 6 - 2 * 4.  Each has six successors.
    assert (result.statistics.distinct, result.statistics.generated) == (16, 1 + 16 * 6)
    violated, holding = (each.verdict for each in result.properties)
    assert isinstance(violated, Violated)
    assert [step.state for step in violated.trace.steps] == SOLUTION
    assert isinstance(holding, Holds)


def test_replay_fills_in_missing_states_and_rejects_a_wrong_one() -> None:
    model = Jugs()
    steps = tuple(map(model.to_step, path_of(SOLVING_MOVES)))
    actions_only = Trace(tuple(replace(step, state=None) for step in steps))
    assert replay_trace(model, actions_only) == AcceptedTrace(Trace(steps))
    wrong = Trace((*steps[:2], replace(steps[2], state=(3, 1))))
    assert replay_trace(model, wrong) == RejectedStep(2, "pour", StateMismatch((("big", 1, 2),)))


def test_shrinking_removes_a_cycle_and_a_detour() -> None:
    cycle, detour = [(FILL, SMALL), (EMPTY, SMALL)], [(FILL, SMALL), (POUR, SMALL)]
    shrunk = Shrinker(Jugs()).shrink(path_of(cycle + detour + SOLVING_MOVES), FOUR_GALLONS)
    assert [transition.target for transition in shrunk] == SOLUTION


@pytest.mark.thorough
def test_simulation_finds_the_violation_and_proves_nothing() -> None:
    result = run_random_walks(Jugs(), SimulationOptions(runs=50, max_length=200, seed=1))
    violated, unknown = (each.verdict for each in result.properties)
    assert isinstance(violated, Violated)
    assert [step.state for step in violated.trace.steps] == SOLUTION
    assert unknown == Inconclusive(Reason.SIMULATION)
