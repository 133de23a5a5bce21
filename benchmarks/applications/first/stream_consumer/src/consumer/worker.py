"""Concurrent record processing, with retries and periodic commits."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Protocol

from .offsets import OffsetTracker

logger = logging.getLogger(__name__)


@dataclass(frozen=True)
class Record:
    offset: int
    value: str


class Partition(Protocol):
    async def committed(self) -> int: ...

    async def fetch(self, offset: int) -> Record | None:
        """Return the record at an offset, or None once the partition is revoked."""

    async def commit(self, offset: int) -> None: ...

    async def dead_letter(self, record: Record) -> None: ...


class Consumer:
    def __init__(
        self,
        partition: Partition,
        handler: Callable[[Record], Awaitable[None]],
        concurrency: int = 8,
        attempts: int = 3,
        commit_interval_s: float = 5,
    ) -> None:
        self._partition = partition
        self._handler = handler
        self._slots = asyncio.Semaphore(concurrency)
        self._attempts = attempts
        self._commit_interval_s = commit_interval_s
        self._committed = 0
        self._tracker = OffsetTracker(0)

    async def run(self) -> None:
        """Consume until the partition is revoked, then finish the work and commit."""
        offset = self._committed = await self._partition.committed()
        self._tracker = OffsetTracker(offset)
        async with asyncio.TaskGroup() as background:
            committer = background.create_task(self._commit_periodically())
            await self._consume(offset)
            committer.cancel()
        await self._commit()

    async def _consume(self, offset: int) -> None:
        async with asyncio.TaskGroup() as workers:
            while (record := await self._partition.fetch(offset)) is not None:
                await self._slots.acquire()
                self._tracker.begin(record.offset)
                workers.create_task(self._process(record))
                offset = record.offset + 1

    async def _process(self, record: Record) -> None:
        try:
            if not await self._try_handler(record):
                await self._partition.dead_letter(record)
            self._tracker.finish(record.offset)
        finally:
            self._slots.release()

    async def _try_handler(self, record: Record) -> bool:
        for attempt in range(self._attempts):
            if attempt:
                await asyncio.sleep(2**attempt)
            try:
                await self._handler(record)
            except Exception as error:
                logger.warning("record %d failed: %s", record.offset, error)
            else:
                return True
        return False

    async def _commit_periodically(self) -> None:
        while True:
            await asyncio.sleep(self._commit_interval_s)
            await self._commit()

    async def _commit(self) -> None:
        position = self._tracker.position()
        if position > self._committed:
            await self._partition.commit(position)
            self._committed = position
