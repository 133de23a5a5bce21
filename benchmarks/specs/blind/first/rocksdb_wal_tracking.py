"""RocksDB: concurrent flushes delete a WAL that the MANIFEST lists (facebook/rocksdb#9715).

The MANIFEST can track write-ahead logs (WALs), and the database refuses to open if a tracked one
is missing. Each flush works out which WALs are still needed before it queues its MANIFEST edit.
Two flushes of different column families can each conclude that the other still needs the oldest
WAL, so neither records its deletion. File cleanup used the column families' newer in-memory log
numbers instead, and deleted that WAL anyway.

In the fix as modelled here, cleanup uses only the bound that was written to the MANIFEST.

There is no crash action: the invariants say that recovery would work in every state.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

MAX_WRITES = 3


class Family(Symmetric, size=2): ...


@dataclass(frozen=True)
class Record:
    family: Family
    sequence: int


@dataclass(frozen=True)
class VersionEdit:
    family: Family
    table: frozenset[int]
    log_number: int
    min_wal_to_keep: int


@dataclass
class ColumnFamily:
    memtable: set[int] = field(default_factory=set)
    log_number: int = 1  # older WALs have no unflushed data of this family


class RocksDb(Spec):
    # In memory.
    families: dict[Family, ColumnFamily] = {family: ColumnFamily() for family in Family}
    current_wal: int = 1
    last_sequence: int = 0
    min_log_number_to_keep: int = 1
    manifest_writers: list[Family] = []
    purge_queue: set[int] = set()

    # On disk.
    wals: dict[int, list[Record]] = {1: []}
    tracked_wals: set[int] = set()
    flushed: set[int] = set()
    durable_log_number: dict[Family, int] = {family: 1 for family in Family}

    def oldest_needed_wal(self) -> int:
        return self.min_log_number_to_keep

    def switch_wal(self) -> int:
        self.tracked_wals.add(self.current_wal)
        self.current_wal += 1
        self.wals[self.current_wal] = []
        return self.current_wal

    def write_manifest(self, edit: VersionEdit) -> None:
        self.flushed |= edit.table
        self.durable_log_number[edit.family] = edit.log_number
        self.tracked_wals = {wal for wal in self.tracked_wals if wal >= edit.min_wal_to_keep}

    @action(by="client")
    def put(self, family: Family) -> None:
        require(self.last_sequence < MAX_WRITES)
        self.last_sequence += 1
        self.wals[self.current_wal].append(Record(family, self.last_sequence))
        self.families[family].memtable.add(self.last_sequence)

    @process(Family)
    def flush(self, me: Family) -> Steps:
        while True:
            require(len(self.families[me].memtable) > 0)
            table = frozenset(self.families[me].memtable)
            self.families[me].memtable = set()
            log_number = self.switch_wal()

            yield "prepare_edit"
            others = [data.log_number for family, data in self.families.items() if family != me]
            edit = VersionEdit(me, table, log_number, min([log_number] + others))
            self.manifest_writers.append(me)

            yield "write_manifest"  # the mutex is released here
            require(self.manifest_writers[0] == me)
            self.write_manifest(edit)

            yield "install"
            self.families[me].log_number = edit.log_number
            self.min_log_number_to_keep = max(self.min_log_number_to_keep, edit.min_wal_to_keep)
            del self.manifest_writers[0]
            yield "idle"

    @action(by="cleanup")
    def find_obsolete_files(self) -> None:
        obsolete = {wal for wal in self.wals if wal < self.oldest_needed_wal()}
        require(not obsolete <= self.purge_queue)
        self.purge_queue |= obsolete

    @action(by="cleanup")
    def purge_file(self) -> None:
        require(len(self.purge_queue) > 0)
        wal = oneof(sorted(self.purge_queue))
        self.purge_queue.remove(wal)
        del self.wals[wal]

    def recover(self) -> set[int]:
        """Return the sequence numbers that would survive a crash now."""
        recovered = set(self.flushed)
        for number, records in self.wals.items():
            for record in records:
                if number >= self.durable_log_number[record.family]:
                    recovered.add(record.sequence)
        return recovered

    @invariant
    def tracked_wals_exist(self) -> bool:
        return all(wal in self.wals for wal in self.tracked_wals)

    @invariant
    def no_write_is_lost(self) -> bool:
        return self.recover() == set(range(1, self.last_sequence + 1))

    @invariant
    def current_wal_is_kept(self) -> bool:
        return self.current_wal in self.wals and self.current_wal not in self.purge_queue

    @invariant
    def memory_is_never_ahead_of_the_manifest(self) -> bool:
        return all(
            data.log_number <= self.durable_log_number[family]
            for family, data in self.families.items()
        )


class PurgeByInMemoryLogNumbers(RocksDb):
    """The reported bug. It should violate tracked_wals_exist."""

    def oldest_needed_wal(self) -> int:
        return min(data.log_number for data in self.families.values())
