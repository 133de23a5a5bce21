"""Find a shortest failing sequence of calls, within a budget of runs.

The implementation may have state that the spec lacks, so only running a sequence tells whether it
fails.  The likeliest candidates come first: deletions from the failure, then a shortest path
through each transition, and finally every shorter sequence.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import chain, islice, takewhile
from typing import Final, TypeAlias

from modelcheck.testing.driving.errors import DriverError
from modelcheck.testing.driving.execution import Divergence, Harness
from modelcheck.testing.driving.graph import Belief, Call, Graph, Node

_Calls: TypeAlias = tuple[Call, ...]

_CANDIDATES_PER_RUN: Final = 50
"""Bounds the work on candidates that the spec rejects, or that have already passed."""


def shrink(harness: Harness, failure: Divergence, max_runs: int) -> tuple[Divergence, bool]:
    """Return the shortest failure found, and whether every shorter sequence has passed."""
    graph, last_run = harness.graph, harness.runs + max_runs
    passed: set[_Calls] = set()
    try:
        while len(failure.calls) > 1:
            calls = failure.calls
            candidates = chain(
                _shortcuts(graph, calls),
                _deletions(calls),
                _transition_paths(graph, len(calls) - 1),
                _all_sequences(graph, len(calls) - 1),
            )
            try:
                for each in islice(candidates, _CANDIDATES_PER_RUN * max_runs):
                    if each not in passed and _possible_states(graph, each):
                        if harness.runs >= last_run:
                            return failure, False
                        _replay(harness, each)
                        passed.update(each[:end] for end in range(1, len(each) + 1))
            except Divergence as shorter:
                failure = shorter
            else:
                return failure, next(candidates, None) is None and graph.is_deterministic
    except DriverError:  # The spec or `state()` is at fault elsewhere; the failure stands.
        return failure, False
    return failure, False


def _replay(harness: Harness, calls: Sequence[Call]) -> None:
    """Make the calls, as far as the implementation's choices allow.  Raises: `Divergence`."""
    __tracebackhide__ = True
    with harness.new_run() as run:
        for call in calls:
            moves = harness.graph.moves(run.belief)
            if call not in moves:
                return
            run.take(call, moves[call])


def _successors(graph: Graph, states: Belief) -> dict[Call, Belief]:
    """Return the calls that may be made in any of these states, and their possible outcomes."""
    found: dict[Call, dict[Node, None]] = {}
    for state in states:
        for call, outcomes in graph.moves((state,)).items():
            found.setdefault(call, {}).update(dict.fromkeys(outcomes or (state,)))
    return {call: tuple(outcomes) for call, outcomes in found.items()}


def _possible_states(graph: Graph, calls: Sequence[Call]) -> Belief:
    states: Belief = (graph.root,)
    for call in calls:
        stay = states if call in graph.refusable else ()
        after = (target for each in states for target in graph.edges(each).get(call, ()))
        disabled = (each for each in stay if call not in graph.edges(each))
        if not (states := tuple(dict.fromkeys(chain(after, disabled)))):
            break
    return states


def _shortcuts(graph: Graph, calls: _Calls) -> Iterator[_Calls]:
    """Yield the failing call after the search tree's path to its state."""
    for state in _possible_states(graph, calls[:-1]):
        if state.depth + 2 < len(calls):
            yield (*state.path(), calls[-1])


def _deletions(calls: _Calls) -> Iterator[_Calls]:
    """Yield the sequence without a slice, longest first, and then without two separate calls."""
    last = len(calls) - 1
    for length in range(last - 1, 0, -1):
        for start in range(1, last - length + 1):
            yield calls[:start] + calls[start + length :]
    for first in range(1, last):
        for second in range(first + 2, last):
            yield calls[:first] + calls[first + 1 : second] + calls[second + 1 :]


def _transition_paths(graph: Graph, length: int) -> Iterator[_Calls]:
    """Yield, for each call in each state, a shortest sequence that has at most `length` calls."""
    paths: dict[Node, _Calls] = {graph.root: ()}
    queue = [graph.root]
    for state in takewhile(lambda each: len(paths[each]) < length, queue):
        for call, outcomes in _successors(graph, (state,)).items():
            path = (*paths[state], call)
            yield path
            for each in outcomes:
                if each not in paths:
                    paths[each] = path
                    queue.append(each)


def _all_sequences(graph: Graph, length: int) -> Iterator[_Calls]:
    """Yield the sequences of `length` calls, and the shorter ones that cannot be extended."""
    stack: list[tuple[_Calls, Belief]] = [((), (graph.root,))]
    while stack:
        calls, states = stack.pop()
        successors = _successors(graph, states) if len(calls) < length else {}
        if not successors:
            yield calls
        stack += [((*calls, call), after) for call, after in reversed(successors.items())]
