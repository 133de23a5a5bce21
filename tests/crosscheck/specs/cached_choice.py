"""Violated (12)."""

from dataclasses import dataclass
from modelcheck.lang import Spec, action, invariant, oneof
from functools import cached_property


@dataclass(frozen=True)
class Job:
    n: int

    @cached_property
    def cost(self):
        return self.n * 2


class S(Spec):
    job: Job = Job(0)

    @action
    def go(self):
        self.job = oneof([Job(1), Job(2)])

    @invariant
    def ok(self):
        return self.job.n != 2
