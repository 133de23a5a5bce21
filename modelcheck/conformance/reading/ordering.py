"""Order the entries of a log by intervals or vector clocks, and build the chains of its events."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import accumulate, pairwise
from operator import itemgetter, le
from typing import NamedTuple, TypeAlias

from modelcheck.conformance.reading.times import (
    NS_PER_S,
    TimeUnit,
    find_undated,
    find_unit,
    to_nanoseconds,
)
from modelcheck.logs.entries import CallStatus, Entry
from modelcheck.logs.errors import BadClock, BadTime, entry_span, excerpt, value_excerpt
from modelcheck.logs.events import Chains, LogEvent, Origin, StepPattern
from modelcheck.source.diagnostic import ConfigError

MappedEntry: TypeAlias = tuple[Entry, Sequence[tuple[StepPattern, ...]]]
"""An entry with its consecutive steps, each of which is a tuple of alternatives."""


Edges: TypeAlias = tuple[tuple[int, int], ...]
"""Pairs of a chain and the number of its first entries that precede some entry."""


class Placement(NamedTuple):
    """A partial order of entries, by their indexes: chains, with the edges between them."""

    chains: list[list[int]]
    after: dict[int, Edges]
    schedule: Sequence[int]
    """All entries, in a likely order that respects the chains and the edges."""


class Order(NamedTuple):
    """The partial order of a log's events."""

    chains: Chains
    truncated: frozenset[int]
    """The chains whose lost events could precede events of other chains."""
    basis: str
    """What the order rests on: `lines`, `vector clocks`, `time` or `calls and returns`."""


def order_events(
    mapped: Sequence[MappedEntry],
    *,
    skew_s: float | None = None,
    truncated: Collection[str] = (),
    unit: TimeUnit | None = None,
) -> Order:
    """Order entries, which are given in the order of their files and lines.

    Each entry needs a step, and an open call exactly one.  `truncated` has the paths of the files
    that end in an incomplete line.  `unit` is that of the whole log, if this is a part.
    Raises `ConfigError` if clocks or times are unusable.
    """
    entries = [entry for entry, _ in mapped]
    if any(entry.call for entry in entries):
        basis, placement = "calls and returns", _place_calls(entries, skew_s, unit)
    elif any(_has_vector_clock(entry) for entry in entries if "clock" in entry.fields):
        basis, placement = "vector clocks", _place_by_clocks(entries)
    elif skew_s is not None:
        basis, placement = "time", _place_by_time(entries, skew_s, unit)
    else:
        basis, placement = "lines", _place_by_lines(entries)
    chains = _build_chains(mapped, placement)
    paths = {entry.file for entry in entries}
    # If the lines of one file are the order, what was lost comes after everything that remains.
    is_prefix = len(paths.union(truncated)) == 1 and (
        basis == "lines" or all(entry.call and "event" not in entry.fields for entry in entries)
    )
    if not truncated or is_prefix:
        return Order(chains, frozenset(), basis)
    ends = {index for path in truncated for index in _entries_before_loss(entries, path)}
    cut = {number for number, chain in enumerate(placement.chains) if not ends.isdisjoint(chain)}
    if not paths.issuperset(truncated):
        cut.add(len(chains))
        chains = (*chains, ())
    return Order(chains, frozenset(cut), basis)


def find_time_unit(entries: Iterable[Entry]) -> TimeUnit:
    """Return the unit of the times that may order these entries."""
    times: list[object] = []
    for entry in entries:
        times.append(
            entry.fields.get("call") if entry.call and "event" in entry.fields else entry.time
        )
        if entry.call:
            times.append(entry.call.return_time)
    return find_unit(times)


def _entries_before_loss(entries: Sequence[Entry], path: str) -> list[int]:
    """Return the entries of a truncated file whose chains the lost events could continue."""
    own = [index for index, entry in enumerate(entries) if entry.file == path]
    returns = [
        (call.return_position, index)
        for index in own
        if (call := entries[index].call) and call.returned and "event" not in entries[index].fields
    ]
    # A call on a lost line starts after the last return of the file, whatever its process.
    return [max(returns)[1]] if returns else own


def _place_by_lines(entries: Sequence[Entry]) -> Placement:
    by_file: dict[str, list[int]] = {}
    for index, entry in enumerate(entries):
        by_file.setdefault(entry.file, []).append(index)
    chains = list(by_file.values())
    if len(chains) <= 1:
        return Placement(chains, {}, range(len(entries)))
    hints = [entry.fields.get("clock") if entry.time is None else entry.time for entry in entries]
    times = to_nanoseconds(hints) if any(hint is not None for hint in hints) else None
    keys = [0.0] * len(entries)
    for chain in chains:
        latest: float = 0
        for count, index in enumerate(chain):
            hint = times[index] if times else count / len(chain)
            keys[index] = latest = hint if hint is not None and hint > latest else latest
    return Placement(chains, {}, sorted(range(len(entries)), key=keys.__getitem__))


def _build_chains(mapped: Sequence[MappedEntry], placement: Placement) -> Chains:
    ranks = [0] * len(mapped)
    total = 0
    for index in placement.schedule:
        ranks[index] = total
        total += len(mapped[index][1])
    after = placement.after
    if total > len(mapped):  # The edges count entries, and must count events.
        counts = [
            list(accumulate((len(mapped[index][1]) for index in chain), initial=0))
            for chain in placement.chains
        ]
        after = {
            index: tuple((chain, counts[chain][count]) for chain, count in edges)
            for index, edges in after.items()
        }
    chains: list[tuple[LogEvent, ...]] = []
    for chain in placement.chains:
        events: list[LogEvent] = []
        for index in chain:
            entry, steps = mapped[index]
            origin, call = Origin(entry.path, entry.line), entry.call
            is_open = call is not None and call.outcome is CallStatus.OPEN
            returned = call.returned if call else None
            edges, rank = after.get(index, ()), ranks[index]
            for patterns in steps:
                events.append(
                    LogEvent(
                        origin, entry.name, patterns, edges, rank, is_open, returned, entry.process
                    )
                )
                edges, rank = (), rank + 1
        chains.append(tuple(events))
    return tuple(chains)


# --- Interval orders: an entry precedes those that start after it has ended.
#
# The interval of a call lasts until its return, and that of an event as long as the clock skew.


def _place_by_time(entries: Sequence[Entry], skew_s: float, unit: TimeUnit | None) -> Placement:
    """Order events whose times differ by more than the skew, and the lines of each process."""
    origins = [entry.origin for entry in entries]
    times = _require_times([entry.time for entry in entries], origins, unit)
    skew_ns = round(skew_s * NS_PER_S)
    by_process: dict[tuple[str, str], list[int]] = {}
    for index, entry in enumerate(entries):
        by_process.setdefault((entry.file, entry.process), []).append(index)
    chains = list(by_process.values())
    starts: list[float] = list(times)
    ends = starts.copy()
    for chain in chains:
        # The order of the lines narrows the intervals of a clock that was set back.
        own = [times[index] for index in chain]
        earliest = reversed(list(accumulate(reversed(own), min)))
        for index, start, end in zip(chain, accumulate(own, max), earliest, strict=True):
            if start > times[index] + skew_ns:
                step_s = (start - times[index]) / NS_PER_S
                reason = f"its time is {step_s:g} s before that of an earlier line of its process"
                fix = "raise `--skew` above that, or omit it to order by lines alone"
                raise ConfigError(BadTime(reason, fix, span=entry_span(origins[index])))
            starts[index], ends[index] = start, end + skew_ns
    return _sweep(chains, starts, ends)


def _place_calls(
    entries: Sequence[Entry], skew_s: float | None, unit: TimeUnit | None
) -> Placement:
    """Order each call before those that start after its return; an event takes no time."""
    starts, ends = _call_intervals(entries, skew_s, unit)
    is_one_file = len({entry.file for entry in entries}) == 1
    chains: list[list[int]] = []
    lanes: dict[tuple[str, str], list[int]] = {}
    open_calls: list[tuple[int, int | None, int]] = []

    def is_sequential(first: int, second: int) -> bool:
        earlier, later = entries[first], entries[second]
        if earlier.call is None or "event" not in earlier.fields:
            position = earlier.call.return_position if earlier.call else earlier.position
            return position < later.position and starts[first] <= starts[second]
        # With ties, only the calls of one client are known not to overlap.
        is_one_client = "process" in later.fields or not is_one_file
        return ends[first] < starts[second] or (is_one_client and ends[first] == starts[second])

    for index in sorted(range(len(entries)), key=starts.__getitem__):
        entry = entries[index]
        own = lanes.setdefault((entry.file, entry.process), [])
        lane = next((lane for lane in own if is_sequential(chains[lane][-1], index)), None)
        if ends[index] == math.inf:
            open_calls.append((index, lane, 0 if lane is None else len(chains[lane])))
        elif lane is None:
            own.append(len(chains))
            chains.append([index])
        else:
            chains[lane].append(index)
    # An open call must end a chain, so it needs its own if its process went on.
    detached: dict[int, tuple[int, int]] = {}
    for index, lane, count in open_calls:
        if lane is not None and len(chains[lane]) == count:
            chains[lane].append(index)
        else:
            chains.append([index])
            if lane is not None:
                detached[index] = lane, count
    skew_ns = round((skew_s or 0) * NS_PER_S)
    placement = _sweep(chains, starts, [end + skew_ns for end in ends])
    for index, (lane, count) in detached.items():
        edges = dict(placement.after.get(index, ()))
        placement.after[index] = tuple((edges | {lane: max(count, edges.get(lane, 0))}).items())
    return placement


def _call_intervals(
    entries: Sequence[Entry], skew_s: float | None, unit: TimeUnit | None
) -> tuple[list[float], list[float]]:
    """Return the starts and ends, as positions in the file if those suffice, or else as times."""
    returns = [
        (index, entry.call, entry.call.returned)
        for index, entry in enumerate(entries)
        if entry.call and entry.call.returned
    ]
    points: list[int] = [entry.position for entry in entries]
    points += [call.return_position for _, call, _ in returns]
    is_interval = [entry.call is not None and "event" in entry.fields for entry in entries]
    times = [
        entry.fields.get("call") if has_times else entry.time
        for entry, has_times in zip(entries, is_interval, strict=True)
    ]
    times += [call.return_time for _, call, _ in returns]
    is_jepsen = all(entry.call and entry.call.is_jepsen for entry in entries)
    if (
        any(is_interval)
        or len({entry.file for entry in entries}) > 1
        or (not is_jepsen and (skew_s is not None or _contradict(times, points, unit)))
    ):
        origins = [entry.origin for entry in entries] + [origin for _, _, origin in returns]
        points = _require_times(times, origins, unit)
    elif skew_s is not None:
        reason = "the lines of a Jepsen history give its order"
        raise ConfigError(BadTime(reason, "omit `--skew`", span=entry_span(entries[0])))
    starts: list[float] = list(points[: len(entries)])
    ends = [
        math.inf if entry.call and entry.call.outcome is CallStatus.OPEN else start
        for entry, start in zip(entries, starts, strict=True)
    ]
    for (index, _, origin), end in zip(returns, points[len(entries) :], strict=True):
        if end < starts[index]:
            fix = "take the times of a call and its return from one monotonic clock"
            reason = "it returns before it is called"
            raise ConfigError(BadTime(reason, fix, span=entry_span(origin)))
        ends[index] = end
    return starts, ends


def _contradict(times: list[object], positions: list[int], unit: TimeUnit | None) -> bool:
    """Return whether the times decrease along the file, as when files were concatenated."""
    pairs = sorted(zip(positions, to_nanoseconds(times, unit), strict=True), key=itemgetter(0))
    known = [time for _, time in pairs if time is not None]
    return known != sorted(known)


def _require_times(times: list[object], origins: list[Origin], unit: TimeUnit | None) -> list[int]:
    converted = to_nanoseconds(times, unit)
    if None in converted:
        index = converted.index(None)
        found = times[index]
        reason = "it has no `time`" if found is None else f"`{value_excerpt(found)}` is not a time"
        raise ConfigError(BadTime(reason, span=entry_span(origins[index])))
    if (index := find_undated(times)) is not None:
        reason = f"`{value_excerpt(times[index])}` is not a Unix time, but other times are dates"
        raise ConfigError(BadTime(reason, span=entry_span(origins[index])))
    return [time for time in converted if time is not None]


def _sweep(chains: list[list[int]], starts: list[float], ends: list[float]) -> Placement:
    """Link each entry to the maximal ones that have ended.  Starts increase along each chain."""
    places = [(0, 0)] * len(starts)
    for number, chain in enumerate(chains):
        for count, index in enumerate(chain, 1):
            places[index] = number, count
    schedule = sorted((index for chain in chains for index in chain), key=starts.__getitem__)
    by_end = iter(sorted(schedule, key=ends.__getitem__))
    ending = next(by_end, None)
    frontier: dict[int, tuple[int, float]] = {}
    """For each chain with a maximal entry, the number of entries up to it, and its end."""
    known: list[dict[int, int]] = [{} for _ in chains]
    after: dict[int, Edges] = {}
    for index in schedule:
        while ending is not None and ends[ending] < starts[index]:
            start = starts[ending]
            # An entry that ended before `ending` started is implied by it, and needs no edge.
            frontier = {chain: last for chain, last in frontier.items() if last[1] >= start}
            number, count = places[ending]
            frontier[number] = max((count, ends[ending]), frontier.get(number, (0, 0)))
            ending = next(by_end, None)
        own = places[index][0]
        seen = known[own]
        edges = [
            (chain, count)
            for chain, (count, _) in frontier.items()
            if chain != own and seen.get(chain, 0) < count
        ]
        if edges:
            after[index] = tuple(edges)
            seen.update(edges)
    return Placement(chains, after, schedule)


# --- Vector clocks: an entry precedes those whose clock is greater in the product order.
#
# Entries of one process with equal clocks keep the order of their lines.

_Vector: TypeAlias = tuple[int, ...]


def _has_vector_clock(entry: Entry) -> bool:
    """Return whether the entry has a `clock` other than a number, which is only a hint."""
    clock: object = entry.fields.get("clock")
    return clock is not None and not isinstance(clock, int | float)


def _place_by_clocks(entries: Sequence[Entry]) -> Placement:
    """Return one chain per process.  Raises `ConfigError` if the clocks are inconsistent."""
    by_process: dict[str, list[int]] = {}
    for index, entry in enumerate(entries):
        by_process.setdefault(entry.process, []).append(index)
    clocks = [_read_clock(entry) for entry in entries]
    names = list(dict.fromkeys([*by_process, *(name for clock in clocks for name in clock)]))
    zeros = [0] * len(names)
    vectors = [tuple(map(clock.get, names, zeros)) for clock in clocks]
    sums = list(map(sum, vectors))
    # The sum of the counters grows along the product order, so it gives a linear extension.
    chains = [sorted(chain, key=sums.__getitem__) for chain in by_process.values()]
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
    return ConfigError(BadClock(reason, span=entry_span(entry)))
