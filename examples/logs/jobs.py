"""Workers that take jobs and finish them."""

from modelcheck import Spec, Symmetric, action, require


class Worker(Symmetric, size=2): ...


class Job(Symmetric, size=2): ...


class Jobs(Spec):
    waiting: set[Job] = set(Job)
    running: dict[Worker, set[Job]] = {w: set() for w in Worker}
    finished: dict[Worker, int] = {w: 0 for w in Worker}

    @action
    def take(self, w: Worker, job: Job) -> None:
        require(job in self.waiting)
        self.waiting.remove(job)
        self.running[w].add(job)

    @action
    def finish(self, w: Worker, job: Job) -> None:
        require(job in self.running[w])
        self.running[w].remove(job)
        self.finished[w] += 1
