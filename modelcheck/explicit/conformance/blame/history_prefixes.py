"""Find the earliest return at which a history of calls stops being linearizable.

The search binds a call to its result as soon as it takes effect, so it can be stuck at an earlier,
innocent return.  In a prefix of the history, a call that is still open may have any result.
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace
from functools import cache
from math import inf
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.conformance.cuts import return_positions
from modelcheck.explicit.conformance.problem import Status
from modelcheck.explicit.conformance.search import search
from modelcheck.logs.events import ANY, StepPattern
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from modelcheck.explicit.conformance.problem import Problem, SearchResult
    from modelcheck.explicit.model import Model
    from modelcheck.logs.events import LogEvent

_MIN_STATES: Final = 3000


class HistoryPrefixes:
    """The prefixes of a history that end with a return."""

    def __init__(self, model: Model, problem: Problem) -> None:
        """Order the returns."""
        self._model, self._problem = model, problem
        self._positions = return_positions(problem.chains)

    def until(self, call: LogEvent, substitute: LogEvent) -> Problem | None:
        """Return the history up to the return of `call`, with `substitute` in its place.

        The result is `None` if the log does not say which calls start before that return.
        """
        problem, positions = self._problem, self._positions
        if call not in positions or problem.truncated:
            return None
        end = positions[call]
        kept = [[each for each in chain if each.rank < end[0]] for chain in problem.chains]
        if not self._precedes_all(call, [*map(len, kept)]):
            return None

        def shorten(event: LogEvent) -> LogEvent:
            if positions.get(event, end) <= end:
                return substitute if event is call else event
            return replace(self._without_result(event), is_optional=True, returned=None)

        return replace(problem, chains=tuple(tuple(map(shorten, each)) for each in kept))

    def first_violation(self, result: SearchResult) -> tuple[Problem, SearchResult] | None:
        """Return a prefix and a trace that is blocked at its last return, if `result` is not one.

        Requires: `result` is a rejection of the whole history.
        """
        positions, limits = self._positions, Limits(_MIN_STATES + 2 * result.visited)
        end = positions.get(result.blocked[0], (-inf, 0))
        pending = [each for each in positions if each.rank < end[0] and positions[each] > end]
        if all(each.patterns == self._without_result(each).patterns for each in pending):
            return None
        last = max(map(positions.__getitem__, pending))
        calls = sorted(
            (e for e in positions if end <= positions[e] <= last), key=positions.__getitem__
        )

        @cache
        def is_violated(call: LogEvent) -> bool:
            prefix = self.until(call, call)
            return prefix is None or search(self._model, prefix, limits).status is not Status.FOUND

        if is_violated(calls[0]):
            return None
        call = calls[bisect_left(calls, True, hi=len(calls) - 1, key=is_violated)]
        relaxed = self._without_result(call)
        prefix = self.until(call, relaxed)
        if prefix is None:
            return None
        moves = search(self._model, prefix, limits).moves
        moves = moves[: next((n for n, e in enumerate(moves) if e.event is relaxed), len(moves))]
        chains = tuple(tuple(call if e is relaxed else e for e in each) for each in prefix.chains)
        return replace(prefix, chains=chains), replace(result, moves=moves, blocked=(call,))

    def _precedes_all(self, call: LogEvent, counts: list[int]) -> bool:
        """Return whether `call` precedes every event after the first `counts` of each chain."""
        chains = self._problem.chains
        own = next(number for number, chain in enumerate(chains) if call in chain)
        reached = [*counts]
        reached[own] = chains[own].index(call)
        return all(
            number == own
            or any(length > reached[other] for other, length in chains[number][count].after)
            for number, count in enumerate(counts)
            if count < len(chains[number])
        )

    def _without_result(self, call: LogEvent) -> LogEvent:
        """Return a call without its result, which a spec's action has as the argument `result`."""
        patterns: list[StepPattern] = []
        for action, arguments, *_ in call.patterns:
            names = () if action is None else self._model.signature.actions[action].parameters
            pairs = zip(names, arguments, strict=True)
            patterns.append(
                StepPattern(action, tuple(ANY if n == "result" else e for n, e in pairs))
            )
        return replace(call, patterns=tuple(patterns))
