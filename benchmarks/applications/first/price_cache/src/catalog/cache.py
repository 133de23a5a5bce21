"""A read-through LRU cache with a time to live and request coalescing."""

import asyncio
from collections import OrderedDict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Generic, TypeVar

V = TypeVar("V")


@dataclass(frozen=True)
class _Entry(Generic[V]):
    value: V
    expires_at: float


class LoadingCache(Generic[V]):
    def __init__(
        self, loader: Callable[[str], Awaitable[V]], ttl_s: float, capacity: int = 1024
    ) -> None:
        self._loader = loader
        self._ttl_s = ttl_s
        self._capacity = capacity
        self._entries: OrderedDict[str, _Entry[V]] = OrderedDict()
        self._loads: dict[str, asyncio.Task[V]] = {}

    def __len__(self) -> int:
        return len(self._entries)

    async def get(self, key: str) -> V:
        """Return the value of a key. Concurrent misses share one load."""
        entry = self._entries.get(key)
        if entry is not None and asyncio.get_running_loop().time() < entry.expires_at:
            self._entries.move_to_end(key)
            return entry.value
        load = self._loads.get(key)
        if load is None:
            load = self._loads[key] = asyncio.create_task(self._load(key))
        # A cancelled caller must not cancel the load for the others.
        return await asyncio.shield(load)

    def invalidate(self, key: str) -> None:
        """Make the next `get` read from the source."""
        self._entries.pop(key, None)
        self._loads.pop(key, None)

    def clear(self) -> None:
        self._entries.clear()
        self._loads.clear()

    async def _load(self, key: str) -> V:
        task = asyncio.current_task()
        try:
            value = await self._loader(key)
            self._store(key, value)
            return value
        finally:
            if self._loads.get(key) is task:
                del self._loads[key]

    def _store(self, key: str, value: V) -> None:
        self._entries[key] = _Entry(value, asyncio.get_running_loop().time() + self._ttl_s)
        self._entries.move_to_end(key)
        while len(self._entries) > self._capacity:
            self._entries.popitem(last=False)
