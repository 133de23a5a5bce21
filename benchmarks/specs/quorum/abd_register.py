"""The ABD atomic register, over `PerfectLinks`. The first process writes, and any other may read.

The values that are written are 1, 2 and so on, so each is its own timestamp.

Source: H. Attiya, A. Bar-Noy and D. Dolev, "Sharing Memory Robustly in Message-Passing Systems",
1995.

Assumptions: links are perfect and may reorder; nobody crashes.

Even a late request is answered, so only late replies are dead, and dropping them gains little.
"""

from enum import Enum
from typing import NamedTuple

from modelcheck import Ordered, Spec, action, cover, final, init, invariant, require
from modelcheck.components import PerfectLinks

WRITES = 2
READS = 1


class Process(Ordered, size=4):
    pass


class Kind(Enum):
    QUERY = 1
    VALUE = 2
    STORE = 3
    ACK = 4


class Phase(Enum):
    IDLE = 1
    QUERYING = 2
    STORING = 3


class Message(NamedTuple):
    kind: Kind
    operation: int
    value: int


class Register(Spec):
    stored: dict[Process, int] = {p: 0 for p in Process}
    phase: dict[Process, Phase] = {p: Phase.IDLE for p in Process}
    operation: dict[Process, int] = {p: 0 for p in Process}
    value: dict[Process, int] = {p: 0 for p in Process}
    replies: dict[Process, set[Process]] = {p: set() for p in Process}
    completed: int = 0
    """The greatest value of any finished operation."""
    reads: int = 0
    completed_before_read: dict[Process, int] = {p: 0 for p in Process}
    links: PerfectLinks[Process, Message]

    @init
    def connect(self) -> None:
        self.links = PerfectLinks(Process, deliver=self.receive)

    def begin(self, p: Process, phase: Phase, kind: Kind, value: int) -> None:
        self.phase[p] = phase
        self.value[p] = value
        self.replies[p] = set()
        self.links.send_to_all(p, Message(kind, self.operation[p], value))

    @action
    def write(self) -> None:
        p = min(Process)
        require(self.phase[p] == Phase.IDLE and self.operation[p] < WRITES)
        self.operation[p] += 1
        self.begin(p, Phase.STORING, Kind.STORE, self.operation[p])

    @action
    def read(self, p: Process) -> None:
        require(p != min(Process) and self.phase[p] == Phase.IDLE and self.reads < READS)
        self.reads += 1
        self.operation[p] += 1
        self.completed_before_read[p] = self.completed
        self.begin(p, Phase.QUERYING, Kind.QUERY, 0)

    def receive(self, p: Process, source: Process, m: Message) -> None:
        if m.kind == Kind.QUERY:
            self.links.send(p, source, Message(Kind.VALUE, m.operation, self.stored[p]))
        elif m.kind == Kind.STORE:
            self.stored[p] = max(self.stored[p], m.value)
            self.links.send(p, source, Message(Kind.ACK, m.operation, 0))
        elif m.operation != self.operation[p]:
            return
        elif m.kind == Kind.VALUE and self.phase[p] == Phase.QUERYING:
            self.replies[p].add(source)
            self.value[p] = max(self.value[p], m.value)
            if self.has_quorum(p):
                self.begin(p, Phase.STORING, Kind.STORE, self.value[p])
        elif m.kind == Kind.ACK and self.phase[p] == Phase.STORING:
            self.replies[p].add(source)
            if self.has_quorum(p):
                self.phase[p] = Phase.IDLE
                self.replies[p] = set()
                self.completed = max(self.completed, self.value[p])

    def has_quorum(self, p: Process) -> bool:
        return 2 * len(self.replies[p]) > len(Process)

    @final
    def is_quiet(self) -> bool:
        return not self.links.pending()

    @invariant
    def reads_are_fresh(self, reader: Process) -> bool:
        is_querying = self.phase[reader] == Phase.QUERYING
        return is_querying or self.value[reader] >= self.completed_before_read[reader]

    @cover
    def reads_last_write(self) -> bool:
        return self.value[max(Process)] == WRITES
