"""A history of calls; `history.linearizable` is violated."""

from dataclasses import dataclass

from modelcheck import Spec, Symmetric, action, init
from modelcheck.guarantees import CallHistory


class Process(Symmetric, size=2): ...


@dataclass
class Register:
    value: int = 0

    def write(self, value: int) -> None:
        self.value = value

    def read(self) -> int:
        return self.value


class Copies(Spec):
    copies: dict[Process, int]
    history: CallHistory[Process, Register]

    @init
    def start(self) -> None:
        self.copies = {p: 0 for p in Process}
        self.history = CallHistory(Process, Register, promises=("linearizable",))

    @action
    def write(self, p: Process) -> None:
        self.history.call(p, Register.write, 1)
        self.copies[p] = 1
        self.history.respond(p)

    @action
    def read(self, p: Process) -> None:
        self.history.call(p, Register.read)
        self.history.respond(p, self.copies[p])
