"""Judge FIFO order between the members of a consumer group, by the times of their deliveries.

The lines of two members have no order, so the judge cannot see that one worker processed the
third message of a partition before another processed the second.  Only their clocks can tell.

In each part of a split log, take the first delivery of each message in a group, and go through a
sender's messages in the order of sending.  The times must not decrease by more than the skew.  An
inversion within one member is left to `broadcast.py`, which has the exact order of its lines.

Loggers truncate, so a time stands for an interval: 12:00:01 need not precede 12:00:01.500.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from modelcheck.conformance.classify.run import (
    Event,
    Group,
    Run,
    Sequences,
    Witness,
    all_events,
)
from modelcheck.conformance.reading.times import is_date, lacks_zone, to_nanoseconds
from modelcheck.logs.entries import ABSENT, Assumption, LogFile
from modelcheck.logs.events import Origin

_RESOLUTIONS_US: Final = (10**6, 10**3, 1)


class _Delivery(NamedTuple):
    time_us: int
    resolution_us: int
    event: Event


def logged_times(files: Iterable[LogFile]) -> dict[Origin, object]:
    """Return the time of each line that has just one.  Call it before extraction frees entries."""
    times: dict[Origin, object] = {}
    for file in files:
        if packed := file.packed:
            columns = zip(packed.lines, packed.times, packed.column("time"), strict=True)
            stamps = (
                (Origin(packed.path, line), named if own is ABSENT else own)
                for line, own, named in columns
            )
        else:
            stamps = ((entry.origin, entry.time) for entry in file.entries)
        for origin, time in stamps:
            # A parser may make several entries of a line, and an event knows only its line.
            if times.setdefault(origin, time) != time:
                times[origin] = None
    return {origin: time for origin, time in times.items() if time not in (None, ABSENT)}


class MemberOrder:
    """Finds inversions between members.  `is_timed` stays true while their times are comparable."""

    def __init__(self, run: Run, times: Mapping[Origin, object], skew_s: float | None) -> None:
        """Use the groups of `run`, and clocks that differ by at most `skew_s`, if that is known."""
        self._run, self._times = run, times
        self._has_skew = skew_s is not None
        self._skew_us = round((skew_s or 0) * 10**6)
        self.is_timed = bool(times)
        self.has_ties = False
        """Whether times too coarse to order two members may hide more than the skew allows."""

    def inversions(self, part: Sequences) -> Iterator[Witness]:
        """Yield each message that a group took after a later one of its sender, in one part.

        Each group costs a sort of its own deliveries.
        """
        broadcasts: dict[Hashable, Event] = {}
        groups: dict[Group, Sequences] = {}
        for process, events in part.items():
            group = self._run.groups.get(process)
            for event in events:
                if not event.is_output:
                    broadcasts.setdefault(event.value, event)  # A retry keeps the first position.
                elif group:
                    groups.setdefault(group, {}).setdefault(process, []).append(event)
        ranks = {message: rank for rank, message in enumerate(broadcasts)}
        for members in groups.values():
            if len(members) > 1:
                firsts = self._first_deliveries(members)
                messages = sorted(filter(ranks.__contains__, firsts), key=ranks.__getitem__)
                pairs = ((broadcasts[message], firsts[message]) for message in messages)
                yield from self._inversions_in_group(frozenset(members), pairs)

    def assumptions(self, parts: Iterable[Sequences], orders: set[str]) -> Iterator[Assumption]:
        """Yield one for each part that members share, unless `inversions` decided the `orders`."""
        is_fifo = orders <= {"fifo_with_gaps", "fifo_order"}
        if is_fifo and self.is_timed and not self.has_ties:
            return
        fix = "log precise times and give --split KEY" if is_fifo else ""
        for part in parts:
            groups = [self._run.groups[process] for process in part if process in self._run.groups]
            if len({*groups}) < len(groups):
                claim = "the members of a group need no order between them"
                yield Assumption(claim, fix, allowance="unordered-members")

    def _first_deliveries(self, members: Sequences) -> dict[Hashable, _Delivery]:
        """Return the earliest delivery of each message, or nothing if the times are unusable."""
        events = list(all_events(members))
        times = [self._times.get(event.origin) for event in events]
        # Microseconds drop the rounding error of a Unix time in a float.
        times_us = [(ns + 500) // 1000 for ns in to_nanoseconds(times) if ns is not None]
        if len(times_us) < len(times) or not self._are_comparable(times):
            self.is_timed = False
            return {}
        firsts: dict[Hashable, _Delivery] = {}
        start = 0
        for own in members.values():
            own_us = times_us[start : start + len(own)]
            start += len(own)
            resolution_us = next(it for it in _RESOLUTIONS_US if all(us % it == 0 for us in own_us))
            for event, time_us in zip(own, own_us, strict=True):
                if event.value not in firsts or time_us < firsts[event.value].time_us:
                    firsts[event.value] = _Delivery(time_us, resolution_us, event)
        return firsts

    def _are_comparable(self, times: Sequence[object]) -> bool:
        """Return whether the times count from one instant.  In doubt, a skew says that they do."""
        if not all(map(is_date, times)):  # Other numbers may be uptimes or durations.
            return self._has_skew and not any(map(is_date, times))
        # Beside absolute times, text without a zone may be local time.
        return self._has_skew or len({*map(lacks_zone, times)}) == 1

    def _inversions_in_group(
        self, members: frozenset[Hashable], pairs: Iterable[tuple[Event, _Delivery]]
    ) -> Iterator[Witness]:
        """Check broadcasts, in each sender's order, that are paired with their first deliveries."""
        # Messages share a queue only if they are for the same members.
        latest: dict[Hashable, tuple[Event, _Delivery]] = {}
        takers: dict[frozenset[Hashable] | None, frozenset[Hashable]] = {None: members}
        for broadcast, delivery in pairs:
            if delivery.event.process in self._run.crashed:  # FIFO order binds the correct ones.
                continue
            if (to := self._run.route(broadcast.to, broadcast.topic)) not in takers:
                takers[to] = members.intersection(to or ())
            queue = broadcast.process, takers[to]
            earlier, last = latest.setdefault(queue, (broadcast, delivery))
            if delivery.event.process != last.event.process:
                overlap_us = last.time_us + last.resolution_us - delivery.time_us
                self.has_ties |= overlap_us > self._skew_us
            if delivery.time_us > last.time_us:
                latest[queue] = broadcast, delivery
            elif (
                delivery.event.process != last.event.process
                and delivery.time_us + delivery.resolution_us + self._skew_us <= last.time_us
            ):
                yield self._witness(earlier, broadcast, last.event, delivery.event)

    def _witness(self, first: Event, second: Event, late: Event, early: Event) -> Witness:
        name, text = self._run.process_text, self._run.value_text
        explanation = (
            f"{name(first.process)} broadcast {text(first.value)} before {text(second.value)}, but "
            f"by their clocks {name(early.process)} delivered {text(early.value)} before "
            f"{name(late.process)} delivered {text(late.value)}; if the clocks differ, give --skew"
        )
        return Witness(explanation, (first, second, early, late))
