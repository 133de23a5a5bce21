"""Small specs for the tests of `drive`."""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple

from modelcheck.lang import (
    Component,
    Ghost,
    Spec,
    Symmetric,
    action,
    constraint,
    init,
    oneof,
    require,
)

LIMIT = 3


class Worker(Symmetric, size=2):
    pass


class Kind(Enum):
    READ = "r"
    WRITE = "w"


class Job(NamedTuple):
    worker: Worker
    kind: Kind


class Tally(Spec):
    """Has LIMIT increments and LIMIT + 1 resets.  Its ghost grows forever."""

    count: int
    resets: Ghost[int]

    @init
    def start(self) -> None:
        self.count = 0
        self.resets = 0

    @action
    def add(self) -> None:
        require(self.count < LIMIT)
        self.count += 1

    @action
    def reset(self) -> None:
        self.count = 0
        self.resets += 1


class Endless(Spec):
    count: int

    @init
    def start(self) -> None:
        self.count = 0

    @action
    def add(self) -> None:
        self.count += 1


class Constrained(Endless):
    @constraint
    def small(self) -> bool:
        return self.count <= LIMIT


class Faulty(Endless):
    @action
    def add(self) -> None:
        self.count += 1 // (1 - self.count)


class Pool(Spec):
    """With two workers: four transitions of `acquire`, and four of `release`."""

    busy: set[Worker]

    @init
    def start(self) -> None:
        self.busy = set()

    @action
    def acquire(self) -> None:
        require(len(self.busy) < len(Worker))
        self.busy.add(oneof(set(Worker) - self.busy))

    @action
    def release(self, w: Worker) -> None:
        require(w in self.busy)
        self.busy.remove(w)


class Coin(Spec):
    """`side` is chosen at the start, and shown later."""

    side: int
    shown: int

    @init
    def start(self) -> None:
        self.side = oneof([1, 2])
        self.shown = 0

    @action
    def show(self) -> None:
        self.shown = self.side

    @action
    def claim(self) -> None:
        require(self.side == 1)


class Inbox(Component):
    jobs: set[Job]

    def __init__(self) -> None:
        self.jobs = set()

    def put(self, job: Job) -> None:
        self.jobs.add(job)

    @action
    def take(self, job: Job) -> None:
        require(job in self.jobs)
        self.jobs.remove(job)


class Office(Spec):
    inbox: Inbox

    @init
    def begin(self) -> None:
        self.inbox = Inbox()

    @action
    def start(self, w: Worker, kind: Kind) -> None:
        require(not self.inbox.jobs)
        self.inbox.put(Job(w, kind))
