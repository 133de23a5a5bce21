"""Choose the engine for a log: the in-place search first, then the general search."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import replace

from modelcheck.conformance.search.general import search_all
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.conformance.trail.engine import explained_count, search_in_place
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.limits import Deadline, ProgressObserver
from modelcheck.results.verdict import NO_LIMITS, Limits, Reason


def decide(
    program: Program,
    problems: Sequence[Problem],
    limits: Limits = NO_LIMITS,
    observer: ProgressObserver | None = None,
) -> list[SearchResult]:
    """Return a result for each key of a split log, as `search_all` does for the program's model.

    Raises: `ObservationError` if a location of the mapping raises.
    """
    start, deadline = time.monotonic(), Deadline.start(limits, observer)
    results = [SearchResult(SearchStatus.LIMIT, ())] * len(problems)
    explained = 0
    for key, problem in enumerate(problems):
        if _has_calls(problem):
            continue
        result = results[key] = search_in_place(
            program, problem, deadline, limits.states, explained
        )
        explained += explained_count(result.moves)
        if limits.states is not None:
            limits = replace(limits, states=max(0, limits.states - result.visited))
        # One rejected key decides the log.  A limit without a detail only means "undecided".
        if result.status is SearchStatus.EXHAUSTED:
            return _stopped(results, Reason.STOPPED.value)
        if result.status is SearchStatus.LIMIT and result.detail is not None:
            return _stopped(results, result.detail)
    undecided = [key for key, result in enumerate(results) if result.status is SearchStatus.LIMIT]
    if undecided:
        limits = limits.remaining_after(time.monotonic() - start)
        rest = [problems[key] for key in undecided]
        explained -= sum(explained_count(results[key].moves) for key in undecided)
        general = search_all(spec_model(program), rest, limits, _counting_from(explained, observer))
        for key, result in zip(undecided, general, strict=True):
            results[key] = _combined(results[key], result)
    return results


def _counting_from(explained: int, observer: ProgressObserver | None) -> ProgressObserver | None:
    """Return an observer whose reports include the `explained` events of the decided keys."""
    if observer is None:
        return None
    return lambda progress: observer(replace(progress, depth=explained + progress.depth))


def _has_calls(problem: Problem) -> bool:
    """Return whether it is a history, whose calls nearly all race and are blamed by return."""
    return any(event.returned is not None for chain in problem.chains for event in chain)


def _stopped(results: Sequence[SearchResult], limit: str) -> list[SearchResult]:
    return [
        replace(result, detail=limit) if result.status is SearchStatus.LIMIT else result
        for result in results
    ]


def _combined(first: SearchResult, second: SearchResult) -> SearchResult:
    """Return `second`; if it is unfinished, with the farther of both traces."""
    second = replace(second, visited=first.visited + second.visited)
    if second.status is not SearchStatus.LIMIT:
        return second
    farther = max(
        second, first, key=lambda result: (explained_count(result.moves), bool(result.moves))
    )
    return replace(second, moves=farther.moves, blocked=farther.blocked)
