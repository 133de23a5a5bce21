from __future__ import annotations

from collections import Counter
from typing import Annotated

from annotated_types import Interval, MaxLen

from modelcheck.lang import Ordered, Spec, action, init, invariant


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
    def finish(self) -> None:
        while len(self.waiting) > 0:
            job = self.waiting.pop()
            self.done.add(job)
        while len(self.done) < 2:  # error: MC120
            self.done.add(max(Job))
        while len(self.done) > 0:  # error: MC120
            if self.count == 3:
                continue
            self.done.remove(max(self.done))

    @action
    def others(self) -> None:
        left = 3
        while self.count < 3:  # error: MC120
            self.more()
        while left > 0:  # error: MC120
            if self.count == 2:
                left -= 1
        while left > self.count:  # error: MC120
            left -= 1
            self.count -= 1
        while 0 < left and left < 3:  # error: MC120
            left += 0

        for i in range(1):
            while i < 3:  # error: MC120
                i += 1
                match self.count:
                    case i:
                        pass
        jobs = [max(Job)]
        while len(jobs) > 0:  # error: MC120
            jobs.pop()
            self.fill(jobs)

    @action
    def elsewhere(self, j: Job) -> None:
        tries = {each: 0 for each in Job}
        while tries[j] < 2:  # error: MC120
            tries[j] += 1
            j = max(Job)
        bag = Counter(self.waiting)
        while len(bag) > 0:  # error: MC120
            del bag[j]
        jobs = [j]
        rounds = 0
        while rounds < len(jobs):  # error: MC120
            rounds += 1
            jobs.append(j)
        while len(jobs) > self.count - 1:  # error: MC120
            jobs.clear()
        self.count = len(jobs)

    def fill(self, jobs: list[Job]) -> None:
        jobs.append(max(Job))

    def more(self) -> None:
        self.count += 1

    @action
    def count_up(self, j: Job) -> None:
        if j in self.done:
            while True:  # error: MC120
                self.count += 1
                if self.count == 3:
                    break
        rounds = 0
        while rounds < 2:
            rounds += 1
        else:  # error: MC122
            rounds = 0
        self.count = rounds

    @invariant
    def counted(self) -> bool:
        while self.count > 3:  # error: MC120
            return False
        return True
