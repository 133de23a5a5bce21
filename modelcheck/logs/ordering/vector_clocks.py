"""Order entries by vector clocks: one precedes another if its clock is less in the product order.

Entries of one process with equal clocks keep the order of their lines.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from itertools import pairwise
from operator import le
from typing import TypeAlias

from modelcheck.logs.entries import Entry
from modelcheck.logs.errors import BadClock, excerpt, line_span, value_excerpt
from modelcheck.logs.ordering.placement import Edges, Placement
from modelcheck.source.diagnostic import ConfigError

_Vector: TypeAlias = tuple[int, ...]


def has_vector_clock(entry: Entry) -> bool:
    """Return whether the entry has a `clock` other than a number, which is only a hint."""
    clock: object = entry.fields.get("clock")
    return clock is not None and not isinstance(clock, int | float)


def place_by_clocks(entries: Sequence[Entry]) -> Placement:
    """Return one chain per process.  Raises `ConfigError` if the clocks are inconsistent."""
    by_process: dict[str, list[int]] = {}
    for index, entry in enumerate(entries):
        by_process.setdefault(entry.process, []).append(index)
    clocks = [_read_clock(each) for each in entries]
    names = list(dict.fromkeys([*by_process, *(name for clock in clocks for name in clock)]))
    zeros = [0] * len(names)
    vectors = [tuple(map(clock.get, names, zeros)) for clock in clocks]
    sums = list(map(sum, vectors))
    chains = [sorted(each, key=sums.__getitem__) for each in by_process.values()]
    for name, chain in zip(names, chains, strict=False):
        if name not in clocks[chain[-1]]:
            reason = f"it has no counter for its own process, `{excerpt(name)}`"
            raise _bad_clock(entries[chain[-1]], reason)
        for earlier, later in pairwise(chain):
            if not all(map(le, vectors[earlier], vectors[later])):
                raise _contradiction(entries[earlier], entries[later])
    after = _find_edges(entries, chains, vectors)
    return Placement(chains, after, sorted(range(len(entries)), key=sums.__getitem__))


def _find_edges(
    entries: Sequence[Entry], chains: list[list[int]], vectors: list[_Vector]
) -> dict[int, Edges]:
    after: dict[int, Edges] = {}
    counters = [[vectors[index][own] for index in chain] for own, chain in enumerate(chains)]
    for own, chain in enumerate(chains):
        for other, source in enumerate(chains):
            if other == own:
                continue
            known = 0
            for index in chain:
                vector = vectors[index]
                if known == len(source) or counters[other][known] > vector[other]:
                    continue
                count = bisect_right(counters[other], vector[other], known)
                if not _precedes(vectors[source[count - 1]], vector):
                    count = _count_preceding(source, vectors, vector, known, count)
                    if counters[other][count] < vector[other]:
                        raise _contradiction(entries[source[count]], entries[index])
                if count > known:
                    after[index] = (*after.get(index, ()), (other, count))
                    known = count
    return after


def _count_preceding(
    chain: list[int], vectors: list[_Vector], vector: _Vector, low: int, high: int
) -> int:
    return bisect_left(chain, True, low, high, key=lambda at: not _precedes(vectors[at], vector))


def _precedes(first: _Vector, second: _Vector) -> bool:
    return first != second and all(map(le, first, second))


def _read_clock(entry: Entry) -> dict[str, int]:
    clock = entry.fields.get("clock")
    items: list[tuple[object, object]] | None = None
    if isinstance(clock, Mapping):
        items = list(clock.items())
    elif isinstance(clock, Sequence):
        items = list(enumerate(clock))
    if items is not None:
        counters = {str(name): count for name, count in items if type(count) is int and count >= 0}
        if len(counters) == len(items):
            return counters
    if clock is None:
        raise _bad_clock(entry, "it has none, but other events do")
    raise _bad_clock(entry, f"`{value_excerpt(clock)}` is not an object or a list of counters")


def _contradiction(earlier: Entry, later: Entry) -> ConfigError:
    place = f"{earlier.path}:{earlier.line}"
    return _bad_clock(later, f"it follows {place}, but one of its counters is lower")


def _bad_clock(entry: Entry, reason: str) -> ConfigError:
    return ConfigError(BadClock(reason, span=line_span(entry.path, entry.line)))
