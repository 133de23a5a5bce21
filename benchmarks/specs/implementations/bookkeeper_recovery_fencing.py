"""BookKeeper ledger recovery racing with the original writer (apache/bookkeeper#2614).

Recovery fences a quorum while it reads the last add confirmed (LAC), reads forward, writes back
what it finds and closes the ledger. Requests are reordered; a response arrives immediately.

Bug: only the LAC read fences. An unfenced bookie can report an entry as missing and then accept
it, so the writer confirms an entry beyond the end of the closed ledger.
Fix: recovery reads also set the fence flag.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto

from modelcheck import Spec, action, final, invariant, require

ENSEMBLE = ("b1", "b2", "b3")
ACK_QUORUM = 2
COVERAGE = len(ENSEMBLE) - ACK_QUORUM + 1
ENTRIES = 1


class Code(Enum):
    OK = auto()
    FENCED = auto()
    NO_ENTRY = auto()


class Phase(Enum):
    IDLE = auto()
    FENCING = auto()
    READING = auto()
    WRITING = auto()
    CLOSED = auto()


@dataclass(frozen=True)
class AddEntry:
    bookie: str
    entry_id: int
    lac: int
    recovery: bool = False


@dataclass(frozen=True)
class ReadLac:
    bookie: str


@dataclass(frozen=True)
class ReadEntry:
    bookie: str
    entry_id: int
    fence: bool


Request = AddEntry | ReadLac | ReadEntry


@dataclass(frozen=True)
class Response:
    code: Code
    lac: int = -1


@dataclass
class Bookie:
    entries: set[int] = field(default_factory=set)
    lac: int = -1
    fenced: bool = False

    def handle(self, request: Request) -> Response:
        match request:
            case AddEntry(recovery=False) if self.fenced:
                return Response(Code.FENCED)
            case AddEntry(entry_id=entry_id, lac=lac):
                self.entries.add(entry_id)
                self.lac = max(self.lac, lac)
                return Response(Code.OK)
            case ReadLac():
                self.fenced = True
                return Response(Code.OK, lac=self.lac)
            case ReadEntry(entry_id=entry_id, fence=fence):
                self.fenced |= fence
                return Response(Code.OK if entry_id in self.entries else Code.NO_ENTRY)
        raise ValueError(f"unknown request: {request!r}")


@dataclass
class Writer:
    last_pushed: int = -1
    lac: int = -1
    pending: dict[int, set[str]] = field(default_factory=dict)

    def add_entry(self) -> list[Request]:
        self.last_pushed += 1
        self.pending[self.last_pushed] = set()
        return [AddEntry(bookie, self.last_pushed, self.lac) for bookie in ENSEMBLE]

    def on_response(self, request: AddEntry, response: Response) -> None:
        if response.code is Code.FENCED:
            self.pending.clear()
        elif request.entry_id in self.pending:
            self.pending[request.entry_id].add(request.bookie)
            while len(self.pending.get(self.lac + 1, ())) >= ACK_QUORUM:
                self.lac += 1
                del self.pending[self.lac]


@dataclass
class Recovery:
    fence_reads: bool
    phase: Phase = Phase.IDLE
    last_entry: int = -1
    heard: set[str] = field(default_factory=set)

    def enter(self, phase: Phase) -> None:
        self.phase = phase
        self.heard.clear()

    def start(self) -> list[Request]:
        self.enter(Phase.FENCING)
        return [ReadLac(bookie) for bookie in ENSEMBLE]

    def read_next(self) -> list[Request]:
        self.enter(Phase.READING)
        return [ReadEntry(bookie, self.last_entry + 1, self.fence_reads) for bookie in ENSEMBLE]

    def on_response(self, request: Request, response: Response) -> list[Request]:
        match self.phase, request:
            case Phase.FENCING, ReadLac(bookie):
                self.heard.add(bookie)
                self.last_entry = max(self.last_entry, response.lac)
                if len(self.heard) >= COVERAGE:
                    return self.read_next()
            case Phase.READING, ReadEntry(bookie, entry_id) if entry_id == self.last_entry + 1:
                if response.code is Code.OK:
                    self.enter(Phase.WRITING)
                    return [AddEntry(b, entry_id, self.last_entry, recovery=True) for b in ENSEMBLE]
                self.heard.add(bookie)
                if len(self.heard) >= COVERAGE:
                    self.enter(Phase.CLOSED)
            case Phase.WRITING, AddEntry(bookie, entry_id) if entry_id == self.last_entry + 1:
                self.heard.add(bookie)
                if len(self.heard) >= ACK_QUORUM:
                    self.last_entry = entry_id
                    return self.read_next()
        return []


class LedgerRecovery(Spec):
    bookies: dict[str, Bookie] = {name: Bookie() for name in ENSEMBLE}
    writer: Writer = Writer()
    recovery: Recovery = Recovery(fence_reads=False)
    network: set[Request] = set()

    @action
    def append(self) -> None:
        require(self.writer.last_pushed + 1 < ENTRIES)
        self.network.update(self.writer.add_entry())

    @action
    def open_with_recovery(self) -> None:
        require(self.recovery.phase is Phase.IDLE)
        self.network.update(self.recovery.start())

    @action
    def deliver(self, request: Request) -> None:
        require(request in self.network)
        self.network.remove(request)
        response = self.bookies[request.bookie].handle(request)
        if isinstance(request, AddEntry) and not request.recovery:
            self.writer.on_response(request, response)
        else:
            self.network.update(self.recovery.on_response(request, response))

    @invariant
    def confirmed_entries_survive_close(self) -> bool:
        closed = self.recovery.phase is Phase.CLOSED
        return not closed or self.writer.lac <= self.recovery.last_entry

    @invariant
    def recovered_entries_are_replicated(self) -> bool:
        return all(
            sum(entry_id in bookie.entries for bookie in self.bookies.values()) >= ACK_QUORUM
            for entry_id in range(self.recovery.last_entry + 1)
        )

    @final
    def closed(self) -> bool:
        return self.recovery.phase is Phase.CLOSED


class LedgerRecoveryFixed(LedgerRecovery):
    recovery: Recovery = Recovery(fence_reads=True)
