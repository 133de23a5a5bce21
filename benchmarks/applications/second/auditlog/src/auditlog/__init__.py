"""Write audit records to a store in batches."""

import asyncio
import contextlib
import logging
from dataclasses import dataclass
from typing import Protocol

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Record:
    actor: str
    event: str


class Store(Protocol):
    async def insert_many(self, records: list[Record]) -> None: ...


class WriterClosed(Exception):
    """The writer accepts no more records."""


class WriteFailed(Exception):
    """The store rejected the batch that held this record."""


class AuditWriter:
    """Flush when a batch is full, at a fixed interval, and on close."""

    def __init__(self, store: Store, batch_size: int = 100, interval_s: float = 5) -> None:
        if batch_size < 1:
            raise ValueError("batch_size must be positive")
        self._store = store
        self._batch_size = batch_size
        self._interval_s = interval_s
        self._buffer: list[tuple[Record, asyncio.Future[None]]] = []
        self._flush_lock = asyncio.Lock()
        self._full = asyncio.Event()
        self._flusher: asyncio.Task[None] | None = None
        self._closed = False

    async def __aenter__(self) -> "AuditWriter":
        self.start()
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        await self.close()

    @property
    def backlog(self) -> int:
        return len(self._buffer)

    def start(self) -> None:
        if self._flusher is None:
            self._flusher = asyncio.create_task(self._run())

    async def write(self, record: Record) -> None:
        """Return once the record is stored."""
        if self._closed:
            raise WriterClosed
        stored = asyncio.get_running_loop().create_future()
        self._buffer.append((record, stored))
        if len(self._buffer) >= self._batch_size:
            self._full.set()
        await stored

    async def flush(self) -> None:
        async with self._flush_lock:
            batch, self._buffer = self._buffer, []
            self._full.clear()
            if not batch:
                return
            try:
                await self._store.insert_many([record for record, _ in batch])
            except Exception as error:
                log.warning("could not store %d records: %s", len(batch), error)
                for _, stored in batch:
                    if not stored.done():
                        stored.set_exception(WriteFailed(str(error)))
            else:
                for _, stored in batch:
                    if not stored.done():
                        stored.set_result(None)

    async def close(self) -> None:
        """Stop accepting records, and flush those already accepted."""
        if self._closed:
            return
        self._closed = True
        if self._flusher is not None:
            self._flusher.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await self._flusher
        await self.flush()

    async def _run(self) -> None:
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._interval_s):
                    await self._full.wait()
            await self.flush()
