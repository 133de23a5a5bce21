"""Server-assisted client-side caching in Lettuce (redis/lettuce#3481).

Application threads read through a local LRU cache. Redis tracks the keys that they fetch and
pushes one invalidation when a tracked key changes. The event loop handles replies and pushes.

Bug: the event loop can handle an invalidation after it completes a GET but before the calling
thread caches the result. The old value then stays cached, and Redis no longer tracks the key.
Fix: store a placeholder before the GET, and cache the result only if it is still there. In this
model each thread has its own placeholder.
"""

from collections import OrderedDict
from dataclasses import dataclass
from typing import Dict, List, Optional, Set, Union

from modelcheck import Spec, Steps, action, final, invariant, oneof, process, require

KEYS = ("price", "stock")
THREADS = ("http-1", "http-2")
READS = {"http-1": 2, "http-2": 1}
CACHE_SIZE = 2
MAX_WRITES = 2


@dataclass(frozen=True)
class Get:
    caller: str
    key: str


@dataclass(frozen=True)
class BulkReply:
    caller: str
    value: int


@dataclass(frozen=True)
class Invalidate:
    key: str


@dataclass(frozen=True)
class Placeholder:
    owner: str


class Redis:
    def __init__(self) -> None:
        self.data: Dict[str, int] = dict.fromkeys(KEYS, 0)
        self.tracked: Set[str] = set()
        self.input: List[Get] = []
        self.output: List[Union[BulkReply, Invalidate]] = []

    def process_command(self) -> None:
        command = self.input.pop(0)
        self.tracked.add(command.key)
        self.output.append(BulkReply(command.caller, self.data[command.key]))

    def incr(self, key: str) -> None:
        self.data[key] += 1
        if key in self.tracked:
            self.tracked.discard(key)
            self.output.append(Invalidate(key))


class LocalCache:
    """An LRU map in which each method is atomic."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._entries: OrderedDict[str, Union[int, Placeholder]] = OrderedDict()

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, key: str) -> Optional[int]:
        entry = self._entries.get(key)
        if not isinstance(entry, int):
            return None
        self._entries.move_to_end(key)
        return entry

    def put(self, key: str, entry: Union[int, Placeholder]) -> None:
        self._entries[key] = entry
        self._entries.move_to_end(key)
        while len(self) > self._capacity:
            self._entries.popitem(last=False)

    def replace(self, key: str, expected: Placeholder, value: int) -> None:
        if self._entries.get(key) == expected:
            self.put(key, value)

    def evict(self, key: str) -> None:
        self._entries.pop(key, None)

    def snapshot(self) -> Dict[str, int]:
        return {key: entry for key, entry in self._entries.items() if isinstance(entry, int)}


class ClientSideCaching(Spec):
    redis: Redis = Redis()
    cache: LocalCache = LocalCache(CACHE_SIZE)
    futures: Dict[str, int] = {}

    def fetch(self, thread: str, key: str):
        self.redis.input.append(Get(thread, key))
        yield "await reply"
        require(thread in self.futures)
        return self.futures.pop(thread)

    def load(self, thread: str, key: str) -> Steps:
        value = yield from self.fetch(thread, key)
        self.cache.put(key, value)

    @process(THREADS)
    def application(self, thread: str) -> Steps:
        for _ in range(READS[thread]):
            key = oneof(KEYS)
            if self.cache.get(key) is None:
                yield from self.load(thread, key)
            yield "respond"

    @action(by="redis")
    def serve(self) -> None:
        require(self.redis.input != [])
        self.redis.process_command()

    @action(by="writer")
    def write(self, key: str) -> None:
        require(key in KEYS)
        require(sum(self.redis.data.values()) < MAX_WRITES)
        self.redis.incr(key)

    @action(by="netty")
    def event_loop(self) -> None:
        require(self.redis.output != [])
        message = self.redis.output.pop(0)
        if isinstance(message, Invalidate):
            self.cache.evict(message.key)
        else:
            self.futures[message.caller] = message.value

    @invariant
    def stale_entries_have_an_invalidation(self) -> bool:
        for key, value in self.cache.snapshot().items():
            if value != self.redis.data[key] and Invalidate(key) not in self.redis.output:
                return False
        return True

    @invariant
    def cache_is_bounded(self) -> bool:
        return len(self.cache) <= CACHE_SIZE

    @final
    def idle(self) -> bool:
        return not (self.redis.input or self.redis.output or self.futures)


class ClientSideCachingFixed(ClientSideCaching):
    def load(self, thread: str, key: str) -> Steps:
        placeholder = Placeholder(thread)
        self.cache.put(key, placeholder)
        value = yield from self.fetch(thread, key)
        self.cache.replace(key, placeholder, value)
