"""Optimistic commits in Delta Kernel (https://github.com/delta-io/delta/pull/7163).

A transaction that loses the race for a log version is rebased without comparing
removed files. Two deletes in one file then leave it active twice, with different
deletion vectors. The fix rejects the loser, which retries on a new snapshot.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from functools import reduce

from modelcheck import Spec, action, final, invariant, require

PARQUET = {"part-0": ("ann", "bob", "cy"), "part-1": ("dee",)}
STATEMENTS = {"w1": ("delete", "ann"), "w2": ("delete", "bob"), "w3": ("append", "part-1")}


class ConcurrentWriteError(RuntimeError):
    def __init__(self, paths: set[str]):
        super().__init__(f"already removed: {sorted(paths)}")
        self.paths = paths


@dataclass(frozen=True)
class DataFile:
    path: str
    deletion_vector: int = 0

    def rows(self) -> list[str]:
        return [
            row
            for index, row in enumerate(PARQUET[self.path])
            if not self.deletion_vector >> index & 1
        ]

    def without(self, row: str) -> DataFile:
        return replace(
            self, deletion_vector=self.deletion_vector | 1 << PARQUET[self.path].index(row)
        )


Snapshot = frozenset[DataFile]


@dataclass(frozen=True)
class FileAction(ABC):
    file: DataFile

    @abstractmethod
    def apply(self, snapshot: Snapshot) -> Snapshot: ...


class AddFile(FileAction):
    def apply(self, snapshot: Snapshot) -> Snapshot:
        return snapshot | {self.file}


class RemoveFile(FileAction):
    def apply(self, snapshot: Snapshot) -> Snapshot:
        return snapshot - {self.file}


@dataclass(frozen=True)
class Commit:
    writer: str
    actions: tuple[FileAction, ...]

    @property
    def removed_paths(self) -> set[str]:
        return {change.file.path for change in self.actions if isinstance(change, RemoveFile)}


@dataclass(frozen=True)
class Transaction:
    version: int
    commit: Commit
    collided: bool = False


def replay(log: tuple[Commit, ...]) -> Snapshot:
    changes = (change for commit in log for change in commit.actions)
    return reduce(lambda snapshot, change: change.apply(snapshot), changes, frozenset())


def plan_delete(snapshot: Snapshot, row: str):
    for file in sorted(snapshot, key=lambda file: (file.path, file.deletion_vector)):
        if row in file.rows():
            yield RemoveFile(file)
            yield AddFile(file.without(row))


def plan_append(snapshot: Snapshot, path: str):
    yield AddFile(DataFile(path))


PLANNERS = {"delete": plan_delete, "append": plan_append}


class DeltaCommit(Spec):
    log: tuple[Commit, ...] = (Commit("create", (AddFile(DataFile("part-0")),)),)
    transactions: dict[str, Transaction] = {}

    @property
    def committed(self) -> set[str]:
        return {commit.writer for commit in self.log[1:]}

    def scan(self) -> list[str]:
        return sorted(row for file in replay(self.log) for row in file.rows())

    def check_conflicts(self, ours: Commit, winner: Commit) -> None:
        """Check protocol and metadata changes, of which this workload has none."""

    @action
    def begin(self, writer: str) -> None:
        require(writer in STATEMENTS)
        require(writer not in self.transactions and writer not in self.committed)
        kind, argument = STATEMENTS[writer]
        changes = tuple(PLANNERS[kind](replay(self.log), argument))
        self.transactions[writer] = Transaction(len(self.log), Commit(writer, changes))

    @action
    def put_if_absent(self, writer: str) -> None:
        require(writer in self.transactions)
        txn = self.transactions[writer]
        require(not txn.collided)
        if txn.version < len(self.log):
            self.transactions[writer] = replace(txn, collided=True)
            return
        self.log = (*self.log, txn.commit)
        del self.transactions[writer]

    @action
    def rebase(self, writer: str) -> None:
        require(writer in self.transactions)
        txn = self.transactions[writer]
        require(txn.collided)
        try:
            for winner in self.log[txn.version :]:
                self.check_conflicts(txn.commit, winner)
        except ConcurrentWriteError:
            del self.transactions[writer]
        else:
            self.transactions[writer] = Transaction(len(self.log), txn.commit)

    @invariant
    def serializable(self) -> bool:
        expected = list(PARQUET["part-0"])
        for commit in self.log[1:]:
            match STATEMENTS[commit.writer]:
                case ("delete", row):
                    expected.remove(row)
                case ("append", path):
                    expected.extend(PARQUET[path])
        return self.scan() == sorted(expected)

    @final
    def all_committed(self) -> bool:
        return self.committed.issuperset(STATEMENTS)


class DeltaCommitFixed(DeltaCommit):
    def check_conflicts(self, ours: Commit, winner: Commit) -> None:
        if overlap := ours.removed_paths & winner.removed_paths:
            raise ConcurrentWriteError(overlap)
