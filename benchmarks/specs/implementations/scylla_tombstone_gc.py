"""Tombstone garbage collection on a ScyllaDB replica (scylladb/scylladb#1745).

Mutations arrive out of timestamp order, enter the memtable and are flushed to SSTables. Compaction
purges an expired tombstone unless it shadows data outside the compaction. Every mutation is assumed
to arrive within the grace period.

Bug: the check covers the other SSTables but not the memtable. An older write that is still in
the memtable becomes visible again when its tombstone is purged.
Fix: include the memtable when computing the maximum purgeable timestamp.
"""

import itertools
import math
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Iterable, Optional

from modelcheck import Spec, action, final, invariant, oneof, require

STATEMENTS = [
    {"op": "insert", "key": "cart", "value": "book"},
    {"op": "insert", "key": "session", "value": "active"},
    {"op": "delete", "key": "cart"},
    {"op": "insert", "key": "cart", "value": "pen"},
    {"op": "delete", "key": "session"},
]
KEYS = sorted({statement["key"] for statement in STATEMENTS})
MAX_SSTABLES = 3
MAX_IN_FLIGHT = 2


@dataclass(frozen=True, kw_only=True)
class Mutation:
    key: str
    timestamp: int
    value: Optional[str] = None

    @property
    def is_tombstone(self) -> bool:
        return self.value is None


def reconcile(*versions: Optional[Mutation]) -> Optional[Mutation]:
    """Return the version with the highest timestamp, if there is any."""
    return max(filter(None, versions), key=attrgetter("timestamp"), default=None)


@dataclass
class Memtable:
    rows: dict[str, Mutation] = field(default_factory=dict)

    def apply(self, mutation: Mutation) -> None:
        self.rows[mutation.key] = reconcile(self.rows.get(mutation.key), mutation)

    def get(self, key: str) -> Optional[Mutation]:
        return self.rows.get(key)

    def min_timestamp(self) -> int:
        return min(row.timestamp for row in self.rows.values())


@dataclass(frozen=True)
class SSTable:
    rows: tuple[Mutation, ...]

    @staticmethod
    def write(rows: Iterable[Mutation]) -> "SSTable":
        return SSTable(tuple(sorted(rows, key=lambda row: row.key)))

    def get(self, key: str) -> Optional[Mutation]:
        for row in self.rows:
            if row.key == key:
                return row
        return None

    def min_timestamp(self) -> int:
        return min(row.timestamp for row in self.rows)


@dataclass(frozen=True)
class Config:
    gc_checks_memtable: bool = False
    compaction_fan_in: int = 2


@dataclass
class Replica:
    config: Config
    memtable: Memtable = field(default_factory=Memtable)
    sstables: list[SSTable] = field(default_factory=list)

    def read(self, key: str) -> Optional[str]:
        newest = reconcile(*(source.get(key) for source in [self.memtable, *self.sstables]))
        return newest.value if newest else None

    def flush(self) -> None:
        sealed, self.memtable = self.memtable, Memtable()
        self.sstables.append(SSTable.write(sealed.rows.values()))

    def max_purgeable(self, key: str) -> float:
        bound = math.inf
        for sstable in self.sstables:
            if sstable.get(key):
                bound = min(bound, sstable.min_timestamp())
        if self.config.gc_checks_memtable and self.memtable.get(key):
            bound = min(bound, self.memtable.min_timestamp())
        return bound

    def compact(self, start: int, gc_before: int) -> None:
        end = start + self.config.compaction_fan_in
        inputs = self.sstables[start:end]
        del self.sstables[start:end]
        merged = Memtable()
        for row in itertools.chain.from_iterable(sstable.rows for sstable in inputs):
            merged.apply(row)
        kept = []
        for key, row in merged.rows.items():
            if row.is_tombstone and row.timestamp < min(gc_before, self.max_purgeable(key)):
                continue
            kept.append(row)
        if kept:
            self.sstables.insert(start, SSTable.write(kept))


@dataclass
class Coordinator:
    clock: int = 0
    in_flight: list[Mutation] = field(default_factory=list)

    def execute(self, statement: dict) -> None:
        value = statement["value"] if statement["op"] == "insert" else None
        self.in_flight.append(Mutation(key=statement["key"], timestamp=self.clock, value=value))
        self.clock += 1

    def oldest_undelivered(self) -> int:
        return self.in_flight[0].timestamp if self.in_flight else self.clock


class TombstoneGc(Spec):
    coordinator: Coordinator = Coordinator()
    replica: Replica = Replica(Config())
    # The same mutations, applied to a table that never purges anything.
    reference: Memtable = Memtable()
    gc_before: int = 0

    @action
    def execute(self):
        coordinator = self.coordinator
        require(coordinator.clock < len(STATEMENTS))
        require(len(coordinator.in_flight) < MAX_IN_FLIGHT)
        coordinator.execute(STATEMENTS[coordinator.clock])

    @action
    def deliver(self):
        require(self.coordinator.in_flight)
        mutation = oneof(self.coordinator.in_flight)
        self.coordinator.in_flight.remove(mutation)
        self.replica.memtable.apply(mutation)
        self.reference.apply(mutation)

    @action
    def flush(self):
        require(self.replica.memtable.rows and len(self.replica.sstables) < MAX_SSTABLES)
        self.replica.flush()

    @action
    def grace_period_elapses(self):
        horizon = self.coordinator.oldest_undelivered()
        require(self.gc_before < horizon)
        self.gc_before = horizon

    @action
    def compact(self, start: int):
        require(start in range(len(self.replica.sstables)))
        self.replica.compact(start, self.gc_before)

    @invariant
    def no_resurrection(self):
        deleted = [key for key, row in self.reference.rows.items() if row.is_tombstone]
        return all(self.replica.read(key) is None for key in deleted)

    @invariant
    def live_rows_are_readable(self):
        return all(
            self.replica.read(key) == row.value
            for key in KEYS
            if (row := self.reference.get(key)) and not row.is_tombstone
        )

    @final
    def workload_done(self):
        return self.coordinator.oldest_undelivered() == len(STATEMENTS)


class TombstoneGcFixed(TombstoneGc):
    replica: Replica = Replica(Config(gc_checks_memtable=True))
