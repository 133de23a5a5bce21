"""High-water mark detection in Marten (https://github.com/JasperFx/marten/pull/4977).

Writers reserve sequence numbers and commit in any order. The daemon looks for a
gap and, if it finds none, takes the highest number. Under READ COMMITTED the two
queries see different snapshots, so the mark can pass an uncommitted event, which
the projection then skips. The fixed spec runs both queries on one snapshot.
"""

import bisect
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import pairwise

from modelcheck import Spec, Steps, final, invariant, leads_to, oneof, process, require, temporal

DEPOSITS = {"alice": 5, "bob": 7}
WRITERS = list(DEPOSITS)


class VersionConflict(Exception):
    pass


@dataclass(frozen=True, order=True)
class Event:
    seq: int
    stream: str | None = None
    amount: int = 0

    @property
    def is_tombstone(self):
        return self.stream is None


@dataclass(frozen=True)
class Page:
    ceiling: int
    events: tuple[Event, ...]

    def __iter__(self):
        return iter(self.events)


@dataclass
class EventStore:
    sequence: int = 0
    rows: list[Event] = field(default_factory=lambda: [Event(0)])

    @contextmanager
    def reserve(self):
        """Reserve a sequence number, and fill it with a tombstone on rollback."""
        self.sequence += 1
        seq = self.sequence
        try:
            yield seq
        except VersionConflict:
            self.insert(Event(seq))

    def insert(self, event):
        bisect.insort(self.rows, event)

    def first_gap(self, start):
        """Return the sequence number before the first gap, or None."""
        numbers = [row.seq for row in self.rows if row.seq >= start]
        for current, following in pairwise(numbers):
            if following - current > 1:
                return current
        return None

    def highest(self):
        return self.rows[-1].seq

    def load(self, floor, ceiling):
        return Page(ceiling, tuple(row for row in self.rows if floor < row.seq <= ceiling))


@dataclass
class Projection:
    position: int = 0
    balances: dict[str, int] = field(default_factory=dict)

    def apply(self, page):
        for event in page:
            if not event.is_tombstone:
                self.balances[event.stream] = self.balances.get(event.stream, 0) + event.amount
        self.position = page.ceiling


class HighWater(Spec):
    store: EventStore = EventStore()
    projection: Projection = Projection()
    mark: int = 0

    # Application

    @process(WRITERS, fair="weak")
    def session(self, stream: str) -> Steps:
        with self.store.reserve() as seq:
            yield "commit"
            if oneof(("ok", "conflict")) == "conflict":
                raise VersionConflict
            self.store.insert(Event(seq, stream, DEPOSITS[stream]))

    # Daemon

    def detect(self):
        yield "query gap"
        gap = self.store.first_gap(self.mark)
        if gap is not None:
            return gap
        yield "query maximum"
        return self.store.highest()

    @process(fair="weak")
    def high_water_agent(self) -> Steps:
        while self.mark < len(WRITERS):
            detected = yield from self.detect()
            if detected > self.mark:
                yield "publish mark"
                self.mark = detected

    @process(fair="weak")
    def shard_agent(self) -> Steps:
        while True:
            require(self.projection.position < self.mark)
            page = self.store.load(self.projection.position, self.mark)
            yield "apply page"
            self.projection.apply(page)
            yield "wait for mark"

    # Claims

    @invariant
    def projection_matches_rebuild(self):
        rebuilt = Projection()
        rebuilt.apply(self.store.load(0, self.projection.position))
        return rebuilt == self.projection

    @invariant
    def positions_are_ordered(self):
        return self.projection.position <= self.mark <= self.store.sequence

    @temporal
    def catches_up(self):
        return leads_to(
            lambda: self.store.sequence > 0,
            lambda: self.projection.position == len(WRITERS),
        )

    @final
    def caught_up(self):
        return self.projection.position == len(WRITERS)


class HighWaterFixed(HighWater):
    def detect(self):
        yield "query gap and maximum"
        gap = self.store.first_gap(self.mark)
        return self.store.highest() if gap is None else gap
