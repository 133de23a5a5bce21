"""Keep worker processes running, and restart them on request."""

import asyncio
import contextlib
import enum
import logging
from dataclasses import dataclass, field
from typing import Protocol

log = logging.getLogger(__name__)


class Runtime(Protocol):
    async def spawn(self, name: str) -> int: ...

    async def terminate(self, pid: int) -> None:
        """Signal the process, and return once it has been reaped."""

    def is_alive(self, pid: int) -> bool: ...


class State(enum.Enum):
    IDLE = "idle"
    RUNNING = "running"
    RESTARTING = "restarting"
    EXITED = "exited"


class WorkerError(Exception):
    """The worker is in the wrong state for this operation."""


@dataclass
class Worker:
    name: str
    state: State = State.IDLE
    pid: int | None = None
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)


class Supervisor:
    """A worker that exits by itself stays down until an operator restarts it."""

    def __init__(self, runtime: Runtime, names: list[str], poll_s: float = 1) -> None:
        self._runtime = runtime
        self._workers = {name: Worker(name) for name in names}
        self._poll_s = poll_s
        self._monitor: asyncio.Task[None] | None = None
        self._stopping = False

    def status(self) -> dict[str, str]:
        return {name: worker.state.value for name, worker in self._workers.items()}

    async def start(self) -> None:
        for worker in self._workers.values():
            async with worker.lock:
                await self._spawn(worker)
        self._monitor = asyncio.create_task(self._poll())

    async def restart(self, name: str) -> bool:
        """Replace the worker's process. Return False during shutdown."""
        worker = self._workers[name]
        async with worker.lock:
            if self._stopping:
                return False
            worker.state = State.RESTARTING
            await self._terminate(worker)
            await self._spawn(worker)
            return True

    async def restart_all(self) -> None:
        for name in self._workers:
            await self.restart(name)

    async def stop(self) -> None:
        self._stopping = True
        if self._monitor is not None:
            self._monitor.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await self._monitor
        for worker in self._workers.values():
            async with worker.lock:
                await self._terminate(worker)
                worker.state = State.IDLE

    async def _spawn(self, worker: Worker) -> None:
        if worker.state not in (State.IDLE, State.RESTARTING):
            raise WorkerError(f"{worker.name} is {worker.state.value}")
        worker.pid = await self._runtime.spawn(worker.name)
        worker.state = State.RUNNING

    async def _terminate(self, worker: Worker) -> None:
        if worker.pid is not None:
            await self._runtime.terminate(worker.pid)
            worker.pid = None

    async def _poll(self) -> None:
        while True:
            await asyncio.sleep(self._poll_s)
            for worker in self._workers.values():
                if worker.pid is not None and not self._runtime.is_alive(worker.pid):
                    log.warning("%s has exited", worker.name)
                    worker.state = State.EXITED
                    worker.pid = None
