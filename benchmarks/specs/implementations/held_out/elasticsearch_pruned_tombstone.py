"""Primary-backup replication in Elasticsearch, where pruning a tombstone revives a document.

Source: https://github.com/elastic/elasticsearch/pull/28790

A replica applies operations in any order and recognizes stale ones by sequence number. If a delete
overtakes an index operation and its tombstone expires, the index operation looks new. The fix
retains a tombstone until the local checkpoint reaches it. Here a tombstone may expire at any time.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from modelcheck import Spec, action, final, invariant, require

DOCUMENTS = ("a", "b")
REPLICAS = 1
MAX_OPERATIONS = 4
NO_OPERATIONS = -1


@dataclass(frozen=True)
class Index:
    seq_no: int
    doc: str


@dataclass(frozen=True)
class Delete:
    seq_no: int
    doc: str


Operation = Index | Delete


@dataclass
class CheckpointTracker:
    checkpoint: int = NO_OPERATIONS
    pending: set[int] = field(default_factory=set)

    def mark_processed(self, seq_no: int) -> None:
        if seq_no > self.checkpoint:
            self.pending.add(seq_no)
        while self.checkpoint + 1 in self.pending:
            self.checkpoint += 1
            self.pending.remove(self.checkpoint)


@dataclass
class Engine:
    live: dict[str, int] = field(default_factory=dict)
    tombstones: dict[str, int] = field(default_factory=dict)
    tracker: CheckpointTracker = field(default_factory=CheckpointTracker)

    def is_stale(self, operation: Operation) -> bool:
        if operation.seq_no <= self.tracker.checkpoint:
            return True
        for versions in (self.live, self.tombstones):
            if (seq_no := versions.get(operation.doc)) is not None:
                return operation.seq_no <= seq_no
        return False

    def apply(self, operation: Operation) -> int:
        """Return the local checkpoint after processing the operation."""
        if not self.is_stale(operation):
            match operation:
                case Index(seq_no, doc):
                    self.live[doc] = seq_no
                    self.tombstones.pop(doc, None)
                case Delete(seq_no, doc):
                    self.tombstones[doc] = seq_no
                    self.live.pop(doc, None)
        self.tracker.mark_processed(operation.seq_no)
        return self.tracker.checkpoint


@dataclass
class Primary:
    engine: Engine = field(default_factory=Engine)
    checkpoints: list[int] = field(default_factory=lambda: [NO_OPERATIONS] * REPLICAS)

    @property
    def next_seq_no(self) -> int:
        return self.engine.tracker.checkpoint + 1

    @property
    def global_checkpoint(self) -> int:
        return min(self.checkpoints)

    def write(self, operation: Operation) -> set[tuple[int, Operation]]:
        self.engine.apply(operation)
        return {(replica, operation) for replica in range(REPLICAS)}

    def on_response(self, replica: int, checkpoint: int) -> None:
        self.checkpoints[replica] = max(self.checkpoints[replica], checkpoint)


class X(Spec):
    """Age alone decides when a tombstone is pruned."""

    primary: Primary = Primary()
    replicas: list[Engine] = [Engine() for _ in range(REPLICAS)]
    requests: set[tuple[int, Operation]] = set()
    responses: set[tuple[int, int]] = set()

    def can_prune(self, engine: Engine, doc: str) -> bool:
        return doc in engine.tombstones

    @action(by="client")
    def index(self, doc: str) -> None:
        require(doc in DOCUMENTS and self.primary.next_seq_no < MAX_OPERATIONS)
        self.requests |= self.primary.write(Index(self.primary.next_seq_no, doc))

    @action(by="client")
    def delete(self, doc: str) -> None:
        require(doc in self.primary.engine.live and self.primary.next_seq_no < MAX_OPERATIONS)
        self.requests |= self.primary.write(Delete(self.primary.next_seq_no, doc))

    @action
    def replicate(self, replica: int, operation: Operation) -> None:
        require((replica, operation) in self.requests)
        self.requests.remove((replica, operation))
        self.responses.add((replica, self.replicas[replica].apply(operation)))

    @action
    def acknowledge(self, replica: int, checkpoint: int) -> None:
        require((replica, checkpoint) in self.responses)
        self.responses.remove((replica, checkpoint))
        self.primary.on_response(replica, checkpoint)

    @action
    def prune(self, replica: int, doc: str) -> None:
        require(replica in range(REPLICAS))
        require(doc in DOCUMENTS)
        engine = self.replicas[replica]
        require(self.can_prune(engine, doc))
        del engine.tombstones[doc]

    @invariant
    def replicas_converge(self) -> bool:
        if self.requests:
            return True
        return all(engine.live == self.primary.engine.live for engine in self.replicas)

    @final
    def fully_replicated(self) -> bool:
        return self.primary.global_checkpoint == MAX_OPERATIONS - 1


class XFixed(X):
    """A tombstone outlives every earlier operation."""

    def can_prune(self, engine: Engine, doc: str) -> bool:
        if not super().can_prune(engine, doc):
            return False
        return engine.tombstones[doc] <= engine.tracker.checkpoint
