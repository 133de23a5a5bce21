"""The member list of Habitat's supervisor, where a recursive read lock deadlocks.

Source: https://github.com/habitat-sh/habitat/pull/5679

The thread that saves the gossip state holds a read lock on the members and takes it again for
each one. A writer that queues in between waits for the outer lock and blocks the inner one. The
fix modelled here copies the IDs and unlocks before the lookups. The lock prefers writers.
"""

from dataclasses import dataclass
from enum import IntEnum

from modelcheck import Spec, Steps, final, invariant, oneof, process, require
from modelcheck.components import Lock

MEMBERS = 2
GOSSIP_THREADS = 2
PERSIST_THREADS = 2

MEMBER_IDS = [f"member-{number}" for number in range(MEMBERS)]


class Health(IntEnum):
    ALIVE = 0
    SUSPECT = 1
    CONFIRMED = 2


@dataclass(frozen=True)
class Membership:
    member_id: str
    incarnation: int = 0
    health: Health = Health.ALIVE

    def supersedes(self, other: "Membership") -> bool:
        return (self.incarnation, self.health) > (other.incarnation, other.health)


class RwLock:
    def __init__(self):
        self.readers = 0
        self.waiting_writers = 0
        self.has_writer = False

    def read(self):
        yield "read lock"
        require(not self.has_writer and self.waiting_writers == 0)
        self.readers += 1
        return Guard(self, is_exclusive=False)

    def write(self):
        self.waiting_writers += 1
        yield "write lock"
        require(not self.has_writer and self.readers == 0)
        self.waiting_writers -= 1
        self.has_writer = True
        return Guard(self, is_exclusive=True)


class Guard:
    """A context manager that releases a held lock."""

    def __init__(self, lock: RwLock, is_exclusive: bool):
        self.lock = lock
        self.is_exclusive = is_exclusive

    def __enter__(self):
        return self

    def __exit__(self, *exc_info):
        if self.is_exclusive:
            self.lock.has_writer = False
        else:
            self.lock.readers -= 1


class MemberList:
    def __init__(self, member_ids: list[str]):
        self.lock = RwLock()
        self.entries = {member_id: Membership(member_id) for member_id in member_ids}

    def lookup(self, member_id: str):
        with (yield from self.lock.read()):
            return self.entries[member_id]

    def insert(self, rumor: Membership):
        """Return whether the rumor replaced an older entry."""
        with (yield from self.lock.write()):
            if not rumor.supersedes(self.entries[rumor.member_id]):
                return False
            yield "store"
            self.entries[rumor.member_id] = rumor
            return True


class X(Spec):
    """Members are looked up under the lock that protects the iteration."""

    members: MemberList = MemberList(MEMBER_IDS)
    file_lock: Lock = Lock()
    saved: tuple[Membership, ...] = ()
    hot_rumors: set[str] = set()
    finished: int = 0

    def collect(self):
        records = []
        with (yield from self.members.lock.read()):
            for member_id in sorted(self.members.entries):
                record = yield from self.members.lookup(member_id)
                records.append(record)
        return records

    @process(range(PERSIST_THREADS))
    def persist(self, thread: int) -> Steps:
        with (yield from self.file_lock.acquire()):
            records = yield from self.collect()
            yield "rename file"
            self.saved = tuple(records)
        self.finished += 1

    @process(range(GOSSIP_THREADS))
    def inbound(self, thread: int) -> Steps:
        health = Health.CONFIRMED if thread % 2 else Health.SUSPECT
        rumor = Membership(oneof(MEMBER_IDS), health=health)
        if (yield from self.members.insert(rumor)):
            self.hot_rumors.add(rumor.member_id)
        self.finished += 1

    @invariant
    def writer_excludes_readers(self) -> bool:
        lock = self.members.lock
        return not (lock.has_writer and lock.readers > 0)

    @invariant
    def file_is_never_ahead(self) -> bool:
        entries = self.members.entries
        return not any(record.supersedes(entries[record.member_id]) for record in self.saved)

    @final
    def all_threads_finished(self) -> bool:
        return self.finished == GOSSIP_THREADS + PERSIST_THREADS


class XFixed(X):
    """The outer lock is released before the lookups."""

    def collect(self):
        with (yield from self.members.lock.read()):
            member_ids = sorted(self.members.entries)
        records = []
        for member_id in member_ids:
            record = yield from self.members.lookup(member_id)
            records.append(record)
        return records
