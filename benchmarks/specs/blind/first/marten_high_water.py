"""Marten: the high-water mark passes an uncommitted event (JasperFx/marten#4977).

Writers take event numbers from a sequence and commit in any order. Projections read only up to
a high-water mark, below which no new event may appear. The detector that moves the mark ran
three queries: for a gap just above the mark, for a gap further on, and for the largest number.
Each query had its own snapshot. A commit after the gap queries could therefore raise the largest
number past an open transaction, whose event was then never projected.

The fix answers all three questions from one snapshot. A gap is skipped only once every
transaction that could fill it has ended. The report lists four causes; this is the first.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass
from itertools import pairwise

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

BATCH_SIZE = 2


class Session(Symmetric, size=4): ...


class Daemon(Symmetric, size=1): ...


@dataclass(frozen=True)
class StaleGap:
    next_event: int  # the first visible event above the gap
    suspects: frozenset[Session]  # the transactions that were open when the gap was seen


class EventStore(Spec):
    # The database.
    sequence: int = 0
    open_transactions: dict[Session, int] = {}
    events: set[int] = set()

    # The daemon.
    high_water: int = 0
    stale_gap: StaleGap | None = None
    position: int = 0
    projected: list[int] = []

    # The detector's three queries.

    def has_leading_gap(self, start: int) -> bool:
        later = [number for number in self.events if number > start]
        return bool(later) and min(later) > start + 1

    def last_before_gap(self, start: int) -> int | None:
        visible = sorted(number for number in self.events if number >= start)
        for current, following in pairwise(visible):
            if following - current > 1:
                return current
        return None

    def highest_event(self) -> int:
        return max(self.events, default=0)

    def between_queries(self) -> Steps:
        """Let nothing happen: the queries are one statement, with one snapshot."""
        yield from ()

    @process(Session)
    def append_event(self, me: Session) -> Steps:
        self.sequence += 1
        self.open_transactions[me] = self.sequence
        yield "end_transaction"
        number = self.open_transactions.pop(me)
        if oneof(["commit", "rollback"]) == "commit":
            self.events.add(number)

    @process(Daemon)
    def detect(self, me: Daemon) -> Steps:
        while True:
            yield "poll"
            start = self.high_water
            if self.has_leading_gap(start):
                continue
            yield from self.between_queries()
            mark = self.last_before_gap(start)
            if mark is None:
                yield from self.between_queries()
                mark = self.highest_event()
            yield "save_mark"
            self.high_water = max(self.high_water, mark)

    @action(by="daemon")
    def notice_stale_gap(self) -> None:
        require(self.stale_gap is None and self.has_leading_gap(self.high_water))
        self.stale_gap = StaleGap(
            next_event=min(number for number in self.events if number > self.high_water),
            suspects=frozenset(self.open_transactions),
        )

    @action(by="daemon")
    def skip_dead_gap(self) -> None:
        gap = self.stale_gap
        require(gap is not None)
        require(gap.suspects.isdisjoint(self.open_transactions))
        self.high_water = max(self.high_water, gap.next_event)
        self.stale_gap = None

    @action(by="projection")
    def project_batch(self) -> None:
        require(self.position < self.high_water)
        ceiling = min(self.position + BATCH_SIZE, self.high_water)
        self.projected.extend(
            number for number in sorted(self.events) if self.position < number <= ceiling
        )
        self.position = ceiling

    @invariant
    def mark_is_below_open_transactions(self) -> bool:
        return all(number > self.high_water for number in self.open_transactions.values())

    @invariant
    def no_event_is_skipped(self) -> bool:
        return all(number in self.projected for number in self.events if number <= self.position)

    @invariant
    def events_are_projected_once_and_in_order(self) -> bool:
        return self.projected == sorted(set(self.projected))

    @invariant
    def only_committed_events_are_projected(self) -> bool:
        return self.events.issuperset(self.projected)

    @invariant
    def progress_is_ordered(self) -> bool:
        return self.position <= self.high_water <= self.sequence


class SnapshotPerQuery(EventStore):
    """The reported bug.

    It should violate mark_is_below_open_transactions and no_event_is_skipped:

    1. Two sessions take the numbers 1 and 2.
    2. The detector sees no events, and so no gap.
    3. Event 2 is committed, and the last query moves the mark to 2.
    4. The projection reads up to 2 before event 1 is committed.
    """

    def between_queries(self) -> Steps:
        """Let other sessions commit, as READ COMMITTED does between statements."""
        yield "next_query"
