"""The single-writer register of Attiya, Bar-Noy and Dolev. Each value is its own timestamp."""

from dataclasses import dataclass

from modelcheck import Spec, Symmetric, action, init, one, require, variant
from modelcheck.guarantees import CallHistory


class Client(Symmetric, size=3): ...


class Replica(Symmetric, size=3): ...


WRITER = one(Client)
WRITES = 1


@dataclass
class Register:
    value: int = 0

    def write(self, value: int) -> None:
        self.value = value

    def read(self) -> int:
        return self.value


class Abd(Spec):
    stored: dict[Replica, int]
    written: int
    phase: dict[Client, str]
    value: dict[Client, int]
    heard: dict[Client, set[Replica]]
    history: CallHistory[Client, Register]

    @init
    def start(self) -> None:
        self.stored = dict.fromkeys(Replica, 0)
        self.written = 0
        self.phase = dict.fromkeys(Client, "idle")
        self.value = dict.fromkeys(Client, 0)
        self.heard = {c: set() for c in Client}
        self.history = CallHistory(Client, Register, promises=("linearizable",))

    @action
    def write(self) -> None:
        require(self.phase[WRITER] == "idle" and self.written < WRITES)
        self.written += 1
        self.history.call(WRITER, Register.write, self.written)
        self.enter(WRITER, "update", self.written)

    @action
    def read(self, c: Client) -> None:
        require(self.phase[c] == "idle" and c != WRITER)
        self.history.call(c, Register.read)
        self.enter(c, "query", 0)

    @action
    def contact(self, c: Client, r: Replica) -> None:
        require(self.phase[c] != "idle" and r not in self.heard[c])
        if self.phase[c] == "query":
            self.value[c] = max(self.value[c], self.stored[r])
        else:
            self.stored[r] = max(self.stored[r], self.value[c])
        self.heard[c].add(r)
        if 2 * len(self.heard[c]) > len(Replica):
            self.end_phase(c)

    def end_phase(self, c: Client) -> None:
        if self.phase[c] == "query" and self.writes_back():
            self.enter(c, "update", self.value[c])
        else:
            self.history.respond(c, None if c == WRITER else self.value[c])
            self.enter(c, "idle", 0)

    def enter(self, c: Client, phase: str, value: int) -> None:
        self.phase[c], self.value[c], self.heard[c] = phase, value, set()

    def writes_back(self) -> bool:
        return True


@variant(breaks=("history.linearizable",))
class WithoutWriteBack(Abd):
    """A reader returns the newest value that a majority reports."""

    def writes_back(self) -> bool:
        return False
