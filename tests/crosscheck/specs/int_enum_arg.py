"""Holds."""

from enum import IntEnum
from modelcheck.lang import Spec, action, final, require


class Prio(IntEnum):
    LOW = 1
    HIGH = 2


class S(Spec):
    todo: set = {Prio.LOW, Prio.HIGH}
    t: float = 0.0

    @action
    def take(self, p: int):
        require(p in self.todo)
        self.todo.remove(p)

    @final
    def done(self):
        return not self.todo
