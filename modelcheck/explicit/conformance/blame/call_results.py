"""Enumerate the results that a call could have returned, by searching for one more at a time."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from modelcheck.explicit.conformance.blame.history_prefixes import HistoryPrefixes
from modelcheck.explicit.conformance.problem import Status
from modelcheck.explicit.conformance.search import search
from modelcheck.semantics.results.verdict import Limits

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.explicit.conformance.blame.diagnosis import Diagnosis
    from modelcheck.explicit.conformance.blame.prober import Attempt, Prober
    from modelcheck.explicit.conformance.problem import Problem

_MAX_RESULTS: Final = 6
_MAX_STATES: Final = 3000


class CallResults(NamedTuple):
    """Results with which the history up to a call's return is explained; maybe not all of them."""

    values: list[object]
    is_complete: bool


class _OtherThan:
    """A pattern for every value but some."""

    def __init__(self, excluded: list[object]) -> None:
        self._excluded = excluded

    def __eq__(self, other: object) -> bool:
        return other not in self._excluded

    __hash__ = object.__hash__


def possible_results(prober: Prober, problem: Problem, call: Diagnosis) -> CallResults | None:
    """Return what the blamed call could have returned, or `None` unless it logs a single value."""
    pattern = call.pattern
    if (
        len(call.event.patterns) != 1
        or len(pattern.choices or ()) + len(pattern.observations) != 1
        or any(each.is_suffix for each in pattern.observations)
    ):
        return None
    values: list[object] = []
    prefixes = HistoryPrefixes(prober.model, problem)
    attempts: Iterable[Attempt] = call.attempts
    while len(values) < _MAX_RESULTS:
        for difference in (each for attempt in attempts for each in attempt.differences):
            value = difference.expected if difference.observation else difference.expected[0]
            values += [value] if value not in values else []
        other = _OtherThan(values.copy())
        relaxed = pattern._replace(
            choices=pattern.choices and (other,),
            observations=tuple(each._replace(value=other) for each in pattern.observations),
        )
        event = replace(call.event, patterns=(relaxed,))
        shortened = prefixes.until(call.event, event)
        if shortened is None:
            break
        result = search(prober.model, shortened, Limits(_MAX_STATES))
        if result.status is not Status.FOUND:
            return CallResults(values, result.status is Status.EXHAUSTED)
        position = [each.event for each in result.moves].index(event)
        attempts = prober.attempts(pattern, prober.replay(result.moves[:position]))
        if not any(
            (each.expected if each.observation else each.expected[0]) not in values
            for attempt in attempts
            for each in attempt.differences
        ):
            break
    return CallResults(values[:_MAX_RESULTS], is_complete=False)
