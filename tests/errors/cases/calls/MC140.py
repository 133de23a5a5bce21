from __future__ import annotations

from typing import Annotated

from annotated_types import Interval, MaxLen

from modelcheck.lang import Ordered, Spec, action, each, init


class Job(Ordered, size=3):
    """Jobs, the urgent ones last."""


class Worker(Spec):
    """A worker takes jobs from a queue."""

    waiting: Annotated[list[Job], MaxLen(3)]
    done: set[Job]
    count: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.waiting = []
        self.done = set()
        self.count = 0

    @action
    def reset(self) -> None:
        self.waiting = []
        self.done = set()
        self.count = 0

    @action
    def work(self, j: Job) -> None:
        print("done:", j, file=None)  # error: MC140
        for a, b in zip(self.waiting, self.waiting, strict=False):
            self.done |= {a, b}
        if bool(self.waiting):
            self.count = 0
        self.done.add(next(iter(self.waiting)))
        self.count = len(vars(j))  # error: MC140
        setattr(self, "count", 1)  # error: MC140
