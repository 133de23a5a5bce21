"""Jobs that are retried without limit: both claims are violated."""

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    action,
    final,
    init,
    leads_to,
    recoverable,
    require,
    temporal,
    variant,
)


class Job(Ordered, size=1):
    pass


class Retries(Spec):
    """A job can go round the queue, the worker and the back-off forever."""

    queued: set[Job]
    running: set[Job]
    waiting: set[Job]
    done: set[Job]

    @init
    def start(self) -> None:
        self.queued = set(Job)
        self.running = set()
        self.waiting = set()
        self.done = set()

    @action(fair="weak")
    def take(self, j: Job) -> None:
        require(j in self.queued)
        self.queued.remove(j)
        self.running.add(j)

    @action
    def time_out(self, j: Job) -> None:
        require(j in self.running)
        self.running.remove(j)
        self.waiting.add(j)

    @action(fair="weak")
    def requeue(self, j: Job) -> None:
        require(j in self.waiting)
        self.waiting.remove(j)
        self.queued.add(j)

    @action(fair="weak")
    def finish(self, j: Job) -> None:
        require(j in self.running)
        self.running.remove(j)
        self.done.add(j)

    @final
    def quiet(self) -> bool:
        return not (self.queued or self.running or self.waiting)

    @temporal
    def finishes(self, j: Job) -> Formula:
        return leads_to(lambda: j in self.queued, lambda: j in self.done)

    @recoverable
    def can_run(self, j: Job) -> bool:
        """Violated, since a finished job never runs again."""
        return j in self.running


@variant(breaks=("finishes", "can_run"))
class Postponing(Retries):
    """Finishing is strongly fair, but a job can be postponed forever without running."""

    @action
    def take(self, j: Job) -> None:
        super().take(j)

    @action(fair="weak")
    def postpone(self, j: Job) -> None:
        require(j in self.queued)
        self.queued.remove(j)
        self.waiting.add(j)

    @action(fair="strong")
    def finish(self, j: Job) -> None:
        super().finish(j)


@variant(breaks=("finishes", "can_run"))
class OneFlakyJob(Retries):
    """Only the first job times out, and it is queued again at once."""

    @action
    def time_out(self, j: Job) -> None:
        require(j in self.running and j == min(Job))
        self.running.remove(j)
        self.queued.add(j)
