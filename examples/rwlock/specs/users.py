"""Tasks take a readers-writer lock of `aiorwlock`, and one of them may be cancelled."""

import asyncio
from collections.abc import Awaitable

from aiorwlock import RWLock

from modelcheck import Spec, action, final, init, invariant, require, variant
from modelcheck.components import EventLoop

WRITES = (False, True, False)
"""Whether each task writes, in the order of their arrival."""
CANCELS = 1


class RepairedCore(RWLock.core):
    """Recounts the holders, since a waiter that is cancelled takes 1 from a count of others."""

    def _wake_up(self) -> None:
        def count(kind: int, waiters: list[asyncio.Future[None]]) -> int:
            woken = sum(waiter.done() and not waiter.cancelled() for waiter in waiters)
            return woken + sum(held == kind for _, held in self._owning)

        self._r_state = count(self._RL, [*self._read_waiters])
        self._w_state = count(self._WL, [*self._write_waiters])
        super()._wake_up()

    async def _acquire(self, acquisition: Awaitable[bool]) -> bool:
        try:
            return await acquisition
        except asyncio.CancelledError:
            self._wake_up()  # Only now has the waiter left its queue.
            raise

    async def acquire_read(self) -> bool:
        return await self._acquire(super().acquire_read())

    async def acquire_write(self) -> bool:
        return await self._acquire(super().acquire_write())


class RepairedLock(RWLock):
    """A lock with that core."""

    core = RepairedCore


class Users(Spec):
    """The spec chooses when a task arrives, when its work ends, and when it is cancelled."""

    loop: EventLoop
    lock: RWLock
    tasks: list[asyncio.Task[None]] = []
    work: dict[int, asyncio.Future[None]] = {}
    cancels: int = 0

    def make_lock(self) -> RWLock:
        return RepairedLock()

    async def use(self, number: int) -> None:
        async with self.lock.writer if WRITES[number] else self.lock.reader:
            self.work[number] = self.loop.create_future()
            try:
                await self.work[number]
            finally:
                del self.work[number]

    @init
    def start(self) -> None:
        self.loop = EventLoop(now=1000, defers_input=True)
        self.lock = self.make_lock()

    @action
    def arrive(self) -> None:
        require(len(self.tasks) < len(WRITES))
        self.tasks.append(self.loop.start(self.use(len(self.tasks))))

    @action
    def finish(self, number: int) -> None:
        require(number in self.work and not self.work[number].done())
        self.work[number].set_result(None)

    @action
    def cancel(self, number: int) -> None:
        require(self.cancels < CANCELS and 0 <= number < len(self.tasks))
        require(self.tasks[number].cancel())
        self.cancels += 1

    @action
    def run(self) -> None:
        require(len(self.loop.ready) > 0)
        self.loop.step()

    @final
    def all_done(self) -> bool:
        return not self.loop.tasks

    @invariant
    def writer_is_alone(self) -> bool:
        return len(self.work) <= 1 or not any(WRITES[number] for number in self.work)


@variant(breaks=["writer_is_alone", "deadlock"])
class Published(Users):
    """The lock of aiorwlock 1.5.0, unmodified."""

    def make_lock(self) -> RWLock:
        return RWLock()
