"""Out-of-order replication to an Elasticsearch shard (elastic/elasticsearch#28790).

A replica detects stale operations by sequence number, using its version map, its tombstones and
the Lucene index. Tombstones are pruned by age alone, so a delayed index operation can restore a
deleted document on the replica.

The fix retains a tombstone until the local checkpoint has reached its sequence number.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass

from modelcheck import Spec, action, invariant, oneof, require

DOC_IDS = ("doc-1", "doc-2")
MAX_OPERATIONS = 4
GC_DELETES_TICKS = 1
NO_OPS_PERFORMED = -1


@dataclass(frozen=True, slots=True)
class Operation(ABC):
    doc_id: str
    seq_no: int

    @abstractmethod
    def apply_to(self, engine: "Engine") -> None: ...


@dataclass(frozen=True, slots=True)
class Index(Operation):
    source: str

    def apply_to(self, engine: "Engine") -> None:
        engine.version_map[self.doc_id] = Document(self.seq_no, self.source)
        engine.tombstones.pop(self.doc_id, None)


@dataclass(frozen=True, slots=True)
class Delete(Operation):
    def apply_to(self, engine: "Engine") -> None:
        engine.version_map.pop(self.doc_id, None)
        engine.lucene.pop(self.doc_id, None)
        engine.tombstones[self.doc_id] = Tombstone(self.seq_no)


@dataclass(frozen=True, slots=True)
class Document:
    seq_no: int
    source: str


@dataclass(slots=True)
class Tombstone:
    seq_no: int
    age: int = 0


class LocalCheckpointTracker:
    """The highest sequence number up to which every operation has been processed."""

    def __init__(self) -> None:
        self.checkpoint = NO_OPS_PERFORMED
        self._ahead: set[int] = set()

    def mark_processed(self, seq_no: int) -> None:
        self._ahead.add(seq_no)
        while self.checkpoint + 1 in self._ahead:
            self.checkpoint += 1
            self._ahead.remove(self.checkpoint)


class Engine:
    def __init__(self) -> None:
        self.tracker = LocalCheckpointTracker()
        self.lucene: dict[str, Document] = {}
        self.version_map: dict[str, Document] = {}
        self.tombstones: dict[str, Tombstone] = {}

    def get(self, doc_id: str) -> Document | None:
        return self.version_map.get(doc_id) or self.lucene.get(doc_id)

    def is_stale(self, op: Operation) -> bool:
        if (latest := self.tombstones.get(op.doc_id) or self.get(op.doc_id)) is None:
            return False
        return op.seq_no <= latest.seq_no

    def perform(self, op: Operation) -> None:
        if op.seq_no <= self.tracker.checkpoint:
            return
        if not self.is_stale(op):
            op.apply_to(self)
        self.tracker.mark_processed(op.seq_no)

    def advance_clock(self) -> None:
        for tombstone in self.tombstones.values():
            if tombstone.age < GC_DELETES_TICKS:
                tombstone.age += 1

    def can_prune(self, tombstone: Tombstone) -> bool:
        return tombstone.age >= GC_DELETES_TICKS

    def refresh(self) -> None:
        self.lucene.update(self.version_map)
        self.version_map.clear()
        for doc_id, tombstone in list(self.tombstones.items()):
            if self.can_prune(tombstone):
                del self.tombstones[doc_id]


class CheckpointAwareEngine(Engine):
    def can_prune(self, tombstone: Tombstone) -> bool:
        return super().can_prune(tombstone) and tombstone.seq_no <= self.tracker.checkpoint


class TombstonePruning(Spec):
    primary: Engine = Engine()
    replica: Engine = Engine()
    in_flight: list[Operation] = []
    retries_left: int = 1

    @property
    def next_seq_no(self) -> int:
        return self.primary.tracker.checkpoint + 1

    def replicate(self, op: Operation) -> None:
        require(op.seq_no < MAX_OPERATIONS)
        self.primary.perform(op)
        self.in_flight.append(op)

    @action(by="primary")
    def index(self, doc_id: str) -> None:
        require(doc_id in DOC_IDS)
        self.replicate(Index(doc_id, self.next_seq_no, source=f"v{self.next_seq_no}"))

    @action(by="primary")
    def delete(self, doc_id: str) -> None:
        require(doc_id in DOC_IDS)
        require(self.primary.get(doc_id) is not None)
        self.replicate(Delete(doc_id, self.next_seq_no))

    @action(by="replica")
    def receive(self) -> None:
        require(len(self.in_flight) > 0)
        op = oneof(self.in_flight)
        self.replica.perform(op)
        if self.retries_left and oneof(["acknowledged", "timed out"]) == "timed out":
            self.retries_left -= 1
        else:
            self.in_flight.remove(op)

    @action(by="replica")
    def tick(self) -> None:
        self.replica.advance_clock()

    @action(by="replica")
    def refresh(self) -> None:
        self.replica.refresh()

    @invariant
    def copies_converge(self) -> bool:
        if self.replica.tracker.checkpoint < self.primary.tracker.checkpoint:
            return True
        return all(self.primary.get(doc_id) == self.replica.get(doc_id) for doc_id in DOC_IDS)


class TombstonePruningFixed(TombstonePruning):
    replica: Engine = CheckpointAwareEngine()
