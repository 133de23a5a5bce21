"""A fixed-size connection pool that serves its callers in FIFO order."""

import asyncio
import logging
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any, Protocol

logger = logging.getLogger(__name__)


class Connection(Protocol):
    async def execute(self, sql: str) -> Any: ...

    def close(self) -> None: ...


class PoolClosed(Exception):
    """The pool is not open."""


class PoolTimeout(Exception):
    """No connection became available in time."""


@dataclass(frozen=True)
class PoolStats:
    size: int
    idle: int
    waiting: int


class Pool:
    def __init__(
        self,
        connect: Callable[[], Awaitable[Connection]],
        size: int = 10,
        timeout_s: float = 30.0,
    ) -> None:
        if size < 1:
            raise ValueError("size must be positive")
        self._connect = connect
        self._size = size
        self._timeout_s = timeout_s
        self._idle: deque[Connection] = deque()
        self._waiters: deque[asyncio.Future[Connection]] = deque()
        self._is_open = False

    async def open(self) -> None:
        """Establish all connections."""
        try:
            while len(self._idle) < self._size:
                self._idle.append(await self._connect())
        except BaseException:
            self.close()
            raise
        self._is_open = True
        logger.info("opened %d connections", self._size)

    def close(self) -> None:
        """Close the idle connections now, and the others when they are released."""
        self._is_open = False
        while self._idle:
            self._idle.pop().close()
        while self._waiters:
            waiter = self._waiters.popleft()
            if not waiter.done():
                waiter.set_exception(PoolClosed())

    def stats(self) -> PoolStats:
        return PoolStats(self._size, len(self._idle), len(self._waiters))

    async def acquire(self) -> Connection:
        """Return a connection, which the caller must release."""
        if not self._is_open:
            raise PoolClosed()
        if self._idle:
            return self._idle.popleft()
        waiter = asyncio.get_running_loop().create_future()
        self._waiters.append(waiter)
        try:
            async with asyncio.timeout(self._timeout_s):
                return await waiter
        except (TimeoutError, asyncio.CancelledError) as error:
            self._withdraw(waiter)
            if isinstance(error, TimeoutError):
                raise PoolTimeout(f"no connection after {self._timeout_s} s") from None
            raise

    def _withdraw(self, waiter: asyncio.Future[Connection]) -> None:
        if waiter in self._waiters:
            self._waiters.remove(waiter)

    def release(self, connection: Connection) -> None:
        """Give a connection to the first waiter, or keep it for later."""
        if not self._is_open:
            connection.close()
            return
        while self._waiters:
            waiter = self._waiters.popleft()
            if not waiter.done():
                waiter.set_result(connection)
                return
        self._idle.append(connection)

    @asynccontextmanager
    async def connection(self) -> AsyncIterator[Connection]:
        connection = await self.acquire()
        try:
            yield connection
        finally:
            self.release(connection)

    async def execute(self, sql: str) -> Any:
        """Run one statement on any connection."""
        async with self.connection() as connection:
            return await connection.execute(sql)
