"""Point reads in RocksDB's LSM tree, where a flush drops the version that a reader needs.

Sources: https://github.com/facebook/rocksdb/pull/1816
         https://github.com/facebook/rocksdb/pull/6973

Get reads the last sequence number and then pins the super version. An overwrite and a flush in
between leave only a version that is too new, so an existing key appears absent. The fix pins the
super version first. A value is represented by the sequence number of its write.
"""

from dataclasses import dataclass, replace
from typing import NamedTuple, Optional

from modelcheck import Spec, Steps, Symmetric, final, invariant, oneof, process, require

KEYS = ("x", "y")
READ_KEY = "x"
READERS = 2
WRITES = 2
FLUSHES = 2


class Reader(Symmetric, size=READERS): ...


class Entry(NamedTuple):
    key: str
    sequence: int


Table = tuple[Entry, ...]


@dataclass(frozen=True)
class SuperVersion:
    """Memtable numbers and SST files, newest first."""

    active: int = 0
    immutable: tuple[int, ...] = ()
    files: tuple[Table, ...] = ()


def search(entries, key: str, snapshot: int) -> Optional[int]:
    """Return the newest version of the key that the snapshot can see."""
    return max(
        (entry.sequence for entry in entries if entry.key == key and entry.sequence <= snapshot),
        default=None,
    )


def build_table(entries: list[Entry]) -> Table:
    """Return a sorted table with only the newest version of each key."""
    table: list[Entry] = []
    for entry in sorted(entries, key=lambda entry: (entry.key, -entry.sequence)):
        if not table or table[-1].key != entry.key:
            table.append(entry)
    return tuple(table)


class ColumnFamily:
    memtables: list[list[Entry]]
    current: SuperVersion

    def __init__(self) -> None:
        self.memtables = [[Entry(key, 0) for key in KEYS]]
        self.current = SuperVersion()

    def insert(self, entry: Entry) -> None:
        self.memtables[self.current.active].append(entry)

    def switch_memtable(self) -> int:
        sealed = self.current.active
        self.memtables.append([])
        self.current = replace(
            self.current, active=sealed + 1, immutable=(sealed, *self.current.immutable)
        )
        return sealed

    def install(self, sealed: int, table: Table) -> None:
        self.current = replace(
            self.current,
            immutable=tuple(number for number in self.current.immutable if number != sealed),
            files=(table,) + self.current.files,
        )

    def get(self, version: SuperVersion, key: str, snapshot: int) -> Optional[int]:
        for number in (version.active, *version.immutable):
            found = search(self.memtables[number], key, snapshot)
            if found is not None:
                return found
        for table in version.files:
            found = search(table, key, snapshot)
            if found is not None:
                return found
        return None


class X(Spec):
    """The sequence number is read before the super version."""

    family: ColumnFamily = ColumnFamily()
    last_sequence: int = 0
    is_writing: bool = False
    acknowledged: dict[str, int] = dict.fromkeys(KEYS, 0)
    is_fresh: dict[Reader, bool] = {}

    def open_view(self):
        snapshot = self.last_sequence
        yield "pin super version"
        return self.family.current, snapshot

    @process(Reader)
    def get(self, me: Reader) -> Steps:
        oldest_allowed = self.acknowledged[READ_KEY]
        version, snapshot = yield from self.open_view()
        yield "search"
        found = self.family.get(version, READ_KEY, snapshot)
        self.is_fresh[me] = found is not None and found >= oldest_allowed

    @process(["writer"])
    def put(self, name: str) -> Steps:
        for _ in range(WRITES):
            entry = Entry(oneof(KEYS), self.last_sequence + 1)
            self.is_writing = True
            self.family.insert(entry)
            yield "publish"
            self.last_sequence = self.acknowledged[entry.key] = entry.sequence
            self.is_writing = False
            yield "next write"

    @process(["background"])
    def flush(self, name: str) -> Steps:
        for _ in range(FLUSHES):
            require(not self.is_writing)
            sealed = self.family.switch_memtable()
            table = build_table(self.family.memtables[sealed])
            yield "install"
            self.family.install(sealed, table)
            yield "next flush"

    @invariant
    def reads_see_acknowledged_writes(self) -> bool:
        return all(self.is_fresh.values())

    @final
    def all_reads_returned(self) -> bool:
        return len(self.is_fresh) == READERS


class XFixed(X):
    """The super version is pinned first."""

    def open_view(self):
        version = self.family.current
        yield "read sequence number"
        return version, self.last_sequence
