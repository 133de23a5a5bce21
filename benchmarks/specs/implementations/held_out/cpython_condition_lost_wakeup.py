"""CPython's asyncio.Condition, where a cancelled waiter consumes a notification.

Source: https://github.com/python/cpython/issues/112202

notify() resolves the future of one waiter. If that task is cancelled before wait() returns, it
exits with an exception while the others sleep beside a non-empty queue. The fix notifies another
waiter on that path. Cancellation is modelled as in asyncio: it cancels the awaited future if that
is pending, and otherwise sets a flag on the task. Ready tasks run in any order.
"""

import enum
from dataclasses import dataclass

from modelcheck import Spec, Steps, Symmetric, action, final, invariant, process, require

CONSUMERS = 4
PRODUCERS = 2
ITEMS_PER_PRODUCER = 1
MAX_CANCELLATIONS = 2


class Consumer(Symmetric, size=CONSUMERS): ...


class TaskCancelled(Exception):
    pass


class Future(enum.Enum):
    PENDING = "pending"
    RESOLVED = "resolved"
    CANCELLED = "cancelled"


@dataclass
class Task:
    future: Future | None = None
    must_cancel: bool = False
    is_done: bool = False

    def cancel(self) -> None:
        if self.future is Future.PENDING:
            self.future = Future.CANCELLED
        else:
            self.must_cancel = True

    def resume(self) -> None:
        """Block until the future completes, and raise any pending cancellation."""
        require(self.future is not Future.PENDING)
        outcome, self.future = self.future, None
        if outcome is Future.CANCELLED or self.must_cancel:
            self.must_cancel = False
            raise TaskCancelled


@dataclass
class Mutex:
    is_locked: bool = False

    def acquire(self) -> Steps:
        if self.is_locked:
            yield "wait for lock"
            require(not self.is_locked)
        self.is_locked = True

    def release(self) -> None:
        assert self.is_locked, "release of an unlocked mutex"
        self.is_locked = False


class X(Spec):
    """A cancelled waiter exits without waking another."""

    tasks: dict[Consumer, Task] = {consumer: Task() for consumer in Consumer}
    mutex: Mutex = Mutex()
    waiters: list[Consumer] = []
    items: list[int] = []
    produced: int = 0
    consumed: int = 0
    cancellations: int = 0

    def notify(self, count: int = 1) -> None:
        for waiter in self.waiters:
            if count == 0:
                break
            task = self.tasks[waiter]
            if task.future is Future.PENDING:
                task.future = Future.RESOLVED
                count -= 1

    def wait(self, me: Consumer) -> Steps:
        """Wait for a notification. The caller holds the mutex again on every exit."""
        self.mutex.release()
        self.tasks[me].future = Future.PENDING
        self.waiters.append(me)
        try:
            yield "wait for notification"
            self.tasks[me].resume()
        finally:
            self.waiters.remove(me)
            yield from self.mutex.acquire()

    @process(Consumer)
    def consumer(self, me: Consumer) -> Steps:
        yield from self.mutex.acquire()
        try:
            while not self.items:
                yield from self.wait(me)
            self.items.pop(0)
            self.consumed += 1
        except TaskCancelled:
            pass
        finally:
            self.mutex.release()
            self.tasks[me].is_done = True

    @process(range(PRODUCERS))
    def producer(self, me: int) -> Steps:
        for _ in range(ITEMS_PER_PRODUCER):
            yield from self.mutex.acquire()
            self.items.append(me)
            self.produced += 1
            self.notify()
            yield "unlock"
            self.mutex.release()

    @action(by="timer")
    def cancel(self, victim: Consumer) -> None:
        require(victim in self.waiters and self.cancellations < MAX_CANCELLATIONS)
        self.cancellations += 1
        self.tasks[victim].cancel()

    @invariant
    def no_lost_wakeup(self) -> bool:
        running = [task for task in self.tasks.values() if not task.is_done]
        if not running or not self.items:
            return True
        return any(task.future is not Future.PENDING for task in running)

    @invariant
    def items_are_conserved(self) -> bool:
        return self.produced == self.consumed + len(self.items)

    @final
    def producers_finished(self) -> bool:
        return self.produced == PRODUCERS * ITEMS_PER_PRODUCER and not self.mutex.is_locked


class XFixed(X):
    """A cancelled waiter forwards the notification, at the cost of spurious wakeups."""

    def wait(self, me: Consumer) -> Steps:
        try:
            yield from super().wait(me)
        except TaskCancelled:
            self.notify()
            raise
