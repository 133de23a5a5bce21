"""Every job is with a worker or in a message, whose field `source` nothing reads."""

from typing import NamedTuple

from modelcheck import Spec, Symmetric, action, init, invariant, oneof, require, variant


class Worker(Symmetric, size=2): ...


class Job(Symmetric, size=2): ...


class Handover(NamedTuple):
    job: Job
    source: Worker
    to: Worker


class WorkSharing(Spec):
    has: dict[Worker, set[Job]]
    moving: set[Handover]

    @init
    def start(self) -> None:
        first = oneof(Worker)
        self.has = {w: {j for j in Job if w == first} for w in Worker}
        self.moving = set()

    @action
    def give(self, w: Worker, j: Job, to: Worker) -> None:
        require(j in self.has[w])
        self.has[w].remove(j)
        self.moving.add(Handover(j, w, to))

    @action
    def take(self, x: Handover) -> None:
        require(x in self.moving)
        self.moving.remove(x)
        self.has[x.to].add(x.job)

    @invariant
    def nothing_is_dropped(self) -> bool:
        return len(self.moving) > 0 or all(any(j in self.has[w] for w in Worker) for j in Job)


@variant(breaks=("nothing_is_dropped",))
class BrokenWorkSharing(WorkSharing):
    @action
    def drop(self, x: Handover, third: Worker) -> None:
        require(x in self.moving and x.source != x.to and third not in {x.source, x.to})
        self.moving.remove(x)
