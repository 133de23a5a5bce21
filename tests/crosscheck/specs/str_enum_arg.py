"""Holds."""

from enum import StrEnum
from modelcheck.lang import Spec, action, final, require


class Job(StrEnum):
    A = "a"
    B = "b"


class S(Spec):
    todo: set[str] = {Job.A, Job.B}

    @action
    def take(self, j: str):
        require(j in self.todo)
        if j == "a":
            self.todo -= {"b"}
        self.todo.discard(j)

    @final
    def done(self):
        return not self.todo
