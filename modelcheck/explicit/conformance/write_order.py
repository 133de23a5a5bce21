"""Guess the order of concurrent writes from the results that contain their values.

Compare the inference of version orders in Kingsbury and Alvaro, "Elle: inferring isolation
anomalies from experimental observations", VLDB 2020.  Here the guess only says what to try first,
so it assumes nothing about the object.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter, defaultdict
from operator import attrgetter, itemgetter
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.conformance.matching import leaves

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from modelcheck.explicit.conformance.cuts import Vertex

_WINDOW: Final = 64
"""How many results after a call are searched for its value."""


def prioritise_writes(calls: Sequence[Vertex]) -> None:
    """Set the `priority` and `is_unread` of each call that has an argument unique to it.

    Such a write is due before the first result that has its value, and before the writes whose
    values come later in that result.
    """
    written = {each: _written_values(each) for each in calls}
    frequency = Counter(value for values in written.values() for value in values)
    if 1 not in frequency.values():
        return
    results = {each: _result_values(each) for each in calls if each.deadline}
    readers = sorted((each for each in results if results[each]), key=attrgetter("deadline"))
    deadlines = [each.deadline for each in readers]
    seen_by: defaultdict[Vertex, list[tuple[tuple[int, int], Vertex]]] = defaultdict(list)
    for write in results:
        value = next((each for each in written[write] if frequency[each] == 1), None)
        if value is None:
            continue
        start = bisect_left(deadlines, (write.event.rank, float("inf")))
        for reader in readers[start : start + _WINDOW]:
            position = _position(value, results[reader])
            if position is not None:
                seen_by[reader].append((position, write))
                break
        else:
            write.is_unread = True
    for reader, writes in seen_by.items():
        deadline = reader.deadline
        for distance, (_, write) in enumerate(sorted(writes, key=itemgetter(0), reverse=True), 1):
            deadline = min(deadline, write.deadline)
            write.priority = *deadline, -distance


def _written_values(call: Vertex) -> list[Hashable]:
    return list(dict.fromkeys(leaves([each.arguments for each in call.event.patterns])))


def _result_values(call: Vertex) -> list[Hashable]:
    logged = [
        (each.choices, [seen.value for seen in each.observations]) for each in call.event.patterns
    ]
    return [each for each in leaves(logged) if each is not None]


def _position(value: Hashable, result: list[Hashable]) -> tuple[int, int] | None:
    """Return the index of the item that is or contains `value`, and the offset within it."""
    if value in result:
        return result.index(value), 0
    if isinstance(value, str):
        for index, each in enumerate(result):
            if isinstance(each, str) and value in each:
                return index, each.index(value)
    return None
