"""Search for traces that explain logs, within limits; the keys of a split log take turns."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from modelcheck.conformance.search.depth_first import ALL_RULES, DepthFirstSearch, Rule
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.engines.model import Model
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Progress, ProgressObserver, stop_reason
from modelcheck.results.verdict import NO_LIMITS, Limits, Reason

_FIRST_BUDGET: Final = 8
"""The slices of work in a key's first turn.  Each round allows a quarter more."""


def search(
    model: Model,
    problem: Problem,
    limits: Limits = NO_LIMITS,
    observer: ProgressObserver | None = None,
    rules: Rule = ALL_RULES,
) -> SearchResult:
    """Return a trace that explains the log, or else the farthest one.

    A limit or Ctrl-C gives `SearchStatus.LIMIT`, with the value of a `Reason` as its detail.

    Raises: `ObservationError` if a location of the mapping raises.
    """
    return search_all(model, (problem,), limits, observer, rules)[0]


def search_all(
    model: Model,
    problems: Sequence[Problem],
    limits: Limits = NO_LIMITS,
    observer: ProgressObserver | None = None,
    rules: Rule = ALL_RULES,
) -> list[SearchResult]:
    """Return the result of `search` for each key of a split log, stopping at the first rejection.

    The keys take turns with growing budgets, so that a hard key does not hide an easy failure.
    """
    deadline = Deadline.start(limits, observer)
    turns = _RoundRobin(model, problems, rules, deadline, limits.states)
    try:
        with model.activate():
            reason = deadline.run_with_limits(turns.run)
    except STOP_EXCEPTIONS as error:
        reason = stop_reason(error)
    return turns.results(None if reason is None else reason.value)


class _RoundRobin:
    def __init__(
        self,
        model: Model,
        problems: Sequence[Problem],
        rules: Rule,
        deadline: Deadline,
        max_nodes: int | None,
    ) -> None:
        self._model = model
        self._problems = problems
        self._rules = rules
        self._deadline = deadline
        self._max_nodes = max_nodes
        self._searches: dict[int, DepthFirstSearch] = {}
        self._results: dict[int, SearchResult] = {}
        self._visited = 0
        self._explained = 0

    def run(self) -> Reason | None:
        """Search until every key is decided; return the reason if it stops before that."""
        keys, budget = list(range(len(self._problems))), _FIRST_BUDGET
        while keys:
            for key in keys:
                if (reason := self._take_turn(key, budget)) is not None:
                    return reason
            keys = list(self._searches)
            if keys:
                # The key that is stuck earliest has the fewest orders to rule out.
                key = min(keys, key=lambda key: self._searches[key].explained)
                if (reason := self._take_turn(key, budget * len(keys))) is not None:
                    return reason
            keys = list(self._searches)
            budget += budget // 4
        return None

    def _take_turn(self, key: int, budget: int) -> Reason | None:
        if key not in self._searches:
            self._searches[key] = DepthFirstSearch(self._model, self._problems[key], self._rules)
        current = self._searches[key]
        # What the other keys contribute to the totals.
        visited, explained = self._visited - current.visited, self._explained - current.explained
        for _ in range(budget):
            is_finished = not current.advance()
            self._visited = visited + current.visited
            self._explained = explained + current.explained
            if is_finished:
                self._results[key] = result = current.result(None)
                del self._searches[key]
                if result.status is SearchStatus.EXHAUSTED:
                    return Reason.STOPPED
                # A short key is finished in one slice, so a log of such keys polls only here.
                return self._deadline.poll(self._progress)
            if self._max_nodes is not None and self._visited >= self._max_nodes:
                return Reason.STATES
            if (reason := self._deadline.poll(self._progress)) is not None:
                return reason
        return None

    def results(self, limit: str | None) -> list[SearchResult]:
        """Return a result for each key; `limit` is the detail of the undecided ones."""
        known = {key: running.result(limit) for key, running in self._searches.items()}
        known |= self._results
        unstarted = SearchResult(SearchStatus.LIMIT, (), detail=limit)
        return [known.get(key, unstarted) for key in range(len(self._problems))]

    def _progress(self, seconds: float) -> Progress:
        frontier = sum(running.stack_height for running in self._searches.values())
        return Progress(self._visited, self._visited, frontier, self._explained, seconds)
