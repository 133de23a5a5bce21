"""Interval orders: an entry precedes those that start after it has ended.

The interval of a call lasts until its return, and that of an event as long as the clock skew.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import accumulate

from modelcheck.logs.entries import Entry, Outcome
from modelcheck.logs.errors import BadTime, line_span, value_excerpt
from modelcheck.logs.events import Origin
from modelcheck.logs.ordering.placement import Edges, Placement
from modelcheck.logs.ordering.timestamps import NS_PER_S, to_nanoseconds
from modelcheck.source.diagnostic import ConfigError


def place_by_time(entries: Sequence[Entry], skew_s: float) -> Placement:
    """Order events whose times differ by more than the skew, and the lines of each process."""
    origins = [each.origin for each in entries]
    times = _require_times([each.fields.get("time") for each in entries], origins)
    skew_ns = round(skew_s * NS_PER_S)
    by_process: dict[tuple[str, str], list[int]] = {}
    for index, entry in enumerate(entries):
        by_process.setdefault((entry.path, entry.process), []).append(index)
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
                raise ConfigError(BadTime(reason, fix, span=line_span(*origins[index])))
            starts[index], ends[index] = start, end + skew_ns
    return _sweep(chains, starts, ends)


def place_calls(entries: Sequence[Entry], skew_s: float | None) -> Placement:
    """Order each call before those that start after its return; an event takes no time."""
    starts, ends = _call_intervals(entries, skew_s)
    is_one_file = len({each.path for each in entries}) == 1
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
        own = lanes.setdefault((entry.path, entry.process), [])
        lane = next((each for each in own if is_sequential(chains[each][-1], index)), None)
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
    entries: Sequence[Entry], skew_s: float | None
) -> tuple[list[float], list[float]]:
    """Return the starts and ends, as positions in the file if those suffice, or else as times."""
    returns = [
        (index, each.call, each.call.returned)
        for index, each in enumerate(entries)
        if each.call and each.call.returned
    ]
    points: list[int] = [each.position for each in entries]
    points += [call.return_position for _, call, _ in returns]
    is_interval = [each.call is not None and "event" in each.fields for each in entries]
    times = [
        each.fields.get("call" if has_times else "time")
        for each, has_times in zip(entries, is_interval, strict=True)
    ]
    times += [call.return_time for _, call, _ in returns]
    is_jepsen = all(each.call and each.call.is_jepsen for each in entries)
    if (
        any(is_interval)
        or len({each.path for each in entries}) > 1
        or (not is_jepsen and (skew_s is not None or _contradict(times, points)))
    ):
        origins = [each.origin for each in entries] + [origin for _, _, origin in returns]
        points = _require_times(times, origins)
    elif skew_s is not None:
        reason = "the lines of a Jepsen history give its order"
        raise ConfigError(BadTime(reason, "omit `--skew`", span=line_span(*entries[0].origin)))
    starts: list[float] = list(points[: len(entries)])
    ends = [
        math.inf if each.call and each.call.outcome is Outcome.OPEN else start
        for each, start in zip(entries, starts, strict=True)
    ]
    for (index, _, origin), end in zip(returns, points[len(entries) :], strict=True):
        if end < starts[index]:
            fix = "take the times of a call and its return from one monotonic clock"
            reason = "it returns before it is called"
            raise ConfigError(BadTime(reason, fix, span=line_span(*origin)))
        ends[index] = end
    return starts, ends


def _contradict(times: list[object], positions: list[int]) -> bool:
    """Return whether the times decrease along the file, as when files were concatenated."""
    pairs = sorted(zip(positions, to_nanoseconds(times), strict=True), key=lambda each: each[0])
    known = [time for _, time in pairs if time is not None]
    return known != sorted(known)


def _require_times(times: list[object], origins: list[Origin]) -> list[int]:
    converted = to_nanoseconds(times)
    if None in converted:
        index = converted.index(None)
        found = times[index]
        reason = "it has no `time`" if found is None else f"`{value_excerpt(found)}` is not a time"
        raise ConfigError(BadTime(reason, span=line_span(*origins[index])))
    return [each for each in converted if each is not None]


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
