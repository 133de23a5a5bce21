"""Read the stored levels of a node's shards, block by block, on several threads."""

from __future__ import annotations

import ctypes
import heapq
from array import array
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from threading import Lock
from typing import Any, Final, TypeAlias

from modelcheck.engines.native.search.state_store import WORD_BYTES, read_state
from modelcheck.engines.sharded.messages import storage_key
from modelcheck.engines.sharded.visited.run import shard_of
from modelcheck.engines.sharded.visited.shard_set import ShardSet

Arrays: TypeAlias = Iterator[tuple[int, int]]
"""The address and the length of arrays of states, each valid until the iterator advances."""

EXCLUDED_LEVEL: Final = -1
"""The level into which repartitioning moves the excluded states of all levels."""

_HEAD_STATES: Final = 256


class NodeLevels:
    """The levels of the `owned` shards of a shard set.

    A run marks the states that compiled code excludes.  The few that the slow path excludes are
    known only after their level is closed, so they are listed here and skipped when it is read.
    """

    def __init__(self, shards: ShardSet, words: int, owned: Iterable[int]) -> None:
        """Wrap a shard set of states of `words` words."""
        self.shards, self.words, self.owned = shards, words, tuple(owned)
        self._excluded: dict[int, dict[int, set[int]]] = {shard: {} for shard in self.owned}

    def exclude(self, shard: int, depth: int, state: int) -> None:
        """Skip a state of a level from now on."""
        self._excluded[shard].setdefault(depth, set()).add(state)

    def size(self, depth: int, *, is_excluded: bool = False) -> int:
        """Return the number of included, or else of excluded, states in a level."""
        counts = [self.shards.level_counts(shard, depth) for shard in self.owned]
        listed = sum(len(levels.get(depth, ())) for levels in self._excluded.values())
        if is_excluded:
            return sum(count.excluded for count in counts) + listed
        return sum(count.included for count in counts) - listed

    def block_count(self, shard: int, depth: int, *, is_excluded: bool = False) -> int:
        """Return the number of blocks to `read`.  The listed states are a block of their own."""
        has_list = is_excluded and depth in self._excluded[shard]
        return self.shards.level_blocks(shard, depth, excluded=is_excluded) + has_list

    def read(self, shard: int, depth: int, block: int, *, is_excluded: bool = False) -> Arrays:
        """Yield the states of a block."""
        listed = self._excluded[shard].get(depth, ())
        if is_excluded and block == self.shards.level_blocks(shard, depth, excluded=True):
            yield from self._as_array(sorted(listed, key=storage_key))
            return
        arrays = self.shards.read_level(shard, depth, block, block + 1, excluded=is_excluded)
        if listed:
            arrays = self._as_array(
                [state for state in self._unpack(arrays) if state not in listed]
            )
        yield from arrays

    def states(self, shard: int, depth: int) -> Iterator[int]:
        """Yield the included states of a shard's level, in the order of `storage_key`."""
        for block in range(self.block_count(shard, depth)):
            yield from self._unpack(self.read(shard, depth, block))

    def find(self, states: Iterable[int]) -> set[int]:
        """Return the states that are included in some level.  Reads no block twice."""
        wanted, found = defaultdict[tuple[int, int, int], list[int]](list), set[int]()
        for state in states:
            words = array("Q", state.to_bytes(self.words * WORD_BYTES, "little"))
            shard = shard_of(words, self.shards.shard_count)
            if shard in self._excluded:  # it has the owned shards
                for depth, block in self.shards.blocks_spanning(shard, words):
                    wanted[shard, depth, block].append(state)
        for place, candidates in wanted.items():
            if not found.issuperset(candidates):
                for address, count in self.read(*place):
                    key_at = partial(_key_at, self.words, address)
                    for state in candidates:
                        index = bisect_left(range(count), storage_key(state), key=key_at)
                        if index < count and read_state(address, index, self.words) == state:
                            found.add(state)
        return found

    def _unpack(self, arrays: Arrays) -> Iterator[int]:
        for address, count in arrays:
            yield from (read_state(address, index, self.words) for index in range(count))

    def _as_array(self, states: list[int]) -> Arrays:
        data = b"".join(state.to_bytes(self.words * WORD_BYTES, "little") for state in states)
        buffer = ctypes.create_string_buffer(data)
        yield ctypes.addressof(buffer), len(states)

    def snapshot(self) -> dict[int, dict[str, Any]]:
        """Return the durable snapshot of each shard.

        `excludedBySlowPath` has, by depth, the states in a run to expand that are outside a
        constraint after all.
        """
        return {
            shard: {
                **runs,
                "excludedBySlowPath": {
                    str(depth): [hex(state) for state in sorted(states)]
                    for depth, states in self._excluded[shard].items()
                },
            }
            for shard, runs in self.shards.snapshot().items()
        }

    def restore(self, snapshots: Mapping[int, dict[str, Any]]) -> None:
        """Replace all shards with their snapshots."""
        self.shards.restore(snapshots)
        for shard in self.owned:
            self._excluded[shard] = {
                int(depth): {int(state, 16) for state in states}
                for depth, states in snapshots[shard]["excludedBySlowPath"].items()
            }


class LevelCursor:
    """Hands out the blocks of one level.  `taken` has the number handed out of each shard.

    The shards advance together.  Their runs are sorted, so blocks that are taken at about the same
    time hold similar states, whose common successors meet in one candidate set before it spills.
    """

    def __init__(
        self,
        levels: NodeLevels,
        depth: int,
        taken: Mapping[int, int] | None = None,
        *,
        is_excluded: bool = False,
    ) -> None:
        """Start at the beginning of a level, or after the blocks in `taken`."""
        self.depth, self.size = depth, levels.size(depth, is_excluded=is_excluded)
        self._read = partial(levels.read, is_excluded=is_excluded)
        self.taken = dict(taken or dict.fromkeys(levels.owned, 0))
        self._totals = {
            shard: levels.block_count(shard, depth, is_excluded=is_excluded)
            for shard in levels.owned
        }
        self._queue = sorted(
            (self.taken[shard] / total, shard)
            for shard, total in self._totals.items()
            if self.taken[shard] < total
        )
        self._lock = Lock()

    @property
    def is_done(self) -> bool:
        """Whether every block has been handed out."""
        return not self._queue

    def take(self) -> Arrays | None:
        """Return `NodeLevels.read` of the next block, or `None` if there is none."""
        with self._lock:
            if not self._queue:
                return None
            _, shard = heapq.heappop(self._queue)
            block, total = self.taken[shard], self._totals[shard]
            self.taken[shard] = block + 1
            if block + 1 < total:
                heapq.heappush(self._queue, ((block + 1) / total, shard))
        return self._read_block(shard, block)

    def _read_block(self, shard: int, block: int) -> Arrays:
        return self._read(shard, self.depth, block)


class BoundedCursor(LevelCursor):
    """Hands out the states of a level up to `bound`, a `storage_key` that may fall at any time.

    The first few states of every shard come first, and are handed out again with their block.
    """

    def __init__(self, levels: NodeLevels, depth: int) -> None:
        """Start at the beginning of a level, without a bound."""
        super().__init__(levels, depth)
        self.bound: tuple[int, ...] | None = None
        self._words = levels.words
        is_large = self.size > 2 * _HEAD_STATES * len(levels.owned)
        self._heads = [shard for _, shard in self._queue] if is_large else []

    def take(self) -> Arrays | None:
        """Return the next head or block, or `None` if there is none."""
        with self._lock:
            if self._heads:
                return self._read_prefix(self._heads.pop(), 0, _HEAD_STATES)
        return super().take()

    def _read_block(self, shard: int, block: int) -> Arrays:
        return self._read_prefix(shard, block, self.size)

    def _read_prefix(self, shard: int, block: int, limit: int) -> Arrays:
        for address, count in super()._read_block(shard, block):
            within, bound = count, self.bound
            if bound is not None:
                key_at = partial(_key_at, self._words, address)
                within = bisect_right(range(count), bound, key=key_at)
            if within < count and limit == self.size:
                with self._lock:
                    self._queue = sorted(entry for entry in self._queue if entry[1] != shard)
            yield address, min(within, limit)


def _key_at(words: int, address: int, index: int) -> tuple[int, ...]:
    return storage_key(read_state(address, index, words))
