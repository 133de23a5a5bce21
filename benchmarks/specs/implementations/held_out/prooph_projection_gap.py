"""A polling projection in prooph's event store, which skips events that commit out of order.

Source: https://github.com/prooph/pdo-event-store/issues/189

An event gets its number on insert but becomes visible on commit. A projector that remembers only
the highest number can therefore pass an open transaction and never return to it. The fix modelled
here is the gap tracking discussed in the thread: missing numbers are requested again in each poll.
Gaps do not expire, and the read model is saved atomically with its cursor.
"""

from collections import defaultdict
from dataclasses import dataclass, field

from modelcheck import Spec, Steps, Symmetric, final, invariant, oneof, process, require

WRITERS = 3
ACCOUNTS = ("checking", "savings")
BATCH_SIZE = 2
DEPOSIT = 10
MAX_ROLLBACKS = 1


class Writer(Symmetric, size=WRITERS): ...


class TransactionAborted(Exception):
    pass


@dataclass(frozen=True, order=True)
class Event:
    number: int
    account: str
    amount: int


@dataclass(frozen=True)
class Cursor:
    position: int = 0
    gaps: frozenset[int] = frozenset()

    def selects(self, event: Event) -> bool:
        return event.number > self.position or event.number in self.gaps


@dataclass
class EventTable:
    auto_increment: int = 0
    committed: set[Event] = field(default_factory=set)
    transactions: dict[Writer, list[Event]] = field(default_factory=dict)

    def begin(self, session: Writer) -> None:
        self.transactions[session] = []

    def insert(self, session: Writer, *, account: str, amount: int) -> None:
        self.auto_increment += 1
        self.transactions[session].append(Event(self.auto_increment, account, amount))

    def commit(self, session: Writer) -> None:
        self.committed.update(self.transactions.pop(session))

    def rollback(self, session: Writer) -> None:
        # The counter is not transactional, so this gap is permanent.
        del self.transactions[session]

    def select(self, cursor: Cursor, limit: int = BATCH_SIZE) -> list[Event]:
        return sorted(event for event in self.committed if cursor.selects(event))[:limit]


@dataclass
class ReadModel:
    cursor: Cursor = Cursor()
    balances: dict[str, int] = field(default_factory=dict)

    def load(self) -> tuple[Cursor, dict[str, int]]:
        return self.cursor, self.balances.copy()

    def save(self, cursor: Cursor, balances: dict[str, int]) -> None:
        self.cursor = cursor
        self.balances = dict(balances)


def replay(events: set[Event]) -> dict[str, int]:
    """Return the balances that a rebuild of the projection would produce."""
    balances: dict[str, int] = defaultdict(int)
    for event in events:
        balances[event.account] += event.amount
    return dict(balances)


class X(Spec):
    """The cursor is a high-water mark."""

    table: EventTable = EventTable()
    read_model: ReadModel = ReadModel()
    rollbacks: int = 0

    def advance(self, cursor: Cursor, event: Event) -> Cursor:
        return Cursor(position=event.number)

    def validate_transaction(self) -> None:
        if self.rollbacks < MAX_ROLLBACKS and oneof([False, True]):
            self.rollbacks += 1
            raise TransactionAborted()

    @process(Writer)
    def append(self, me: Writer) -> Steps:
        self.table.begin(me)
        try:
            self.table.insert(me, account=oneof(ACCOUNTS), amount=DEPOSIT)
            yield "commit"
            self.validate_transaction()
        except TransactionAborted:
            self.table.rollback(me)
        else:
            self.table.commit(me)

    @process(("balances",), crashes=1, restarts=1)
    def projector(self, name: str) -> Steps:
        cursor, balances = self.read_model.load()
        while True:
            yield "poll"
            batch = self.table.select(cursor)
            require(len(batch) > 0)
            for event in batch:
                balances[event.account] = balances.get(event.account, 0) + event.amount
                cursor = self.advance(cursor, event)
                yield "handle event"
            self.read_model.save(cursor, balances)

    @invariant
    def complete_when_caught_up(self) -> bool:
        if self.table.select(self.read_model.cursor, limit=1):
            return True
        return self.read_model.balances == replay(self.table.committed)

    @invariant
    def nothing_is_counted_twice(self) -> bool:
        return sum(self.read_model.balances.values()) <= DEPOSIT * len(self.table.committed)

    @final
    def writers_finished(self) -> bool:
        return self.table.auto_increment == WRITERS and not self.table.transactions


class XFixed(X):
    """The cursor also records the numbers that it skipped."""

    def advance(self, cursor: Cursor, event: Event) -> Cursor:
        if event.number in cursor.gaps:
            return Cursor(cursor.position, cursor.gaps - {event.number})
        skipped = range(cursor.position + 1, event.number)
        return Cursor(event.number, cursor.gaps.union(skipped))
