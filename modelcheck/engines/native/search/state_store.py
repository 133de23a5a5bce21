"""The `StateStore` interface, the per-worker buffers that it takes, and arrays of words.

Only the drivers of compiled code may rely on how an implementation lays out its states.

A `StateStore` is the visited set and the search tree.  `array_store.py` implements it in memory,
and only this package may import that.  Compiled code accesses its arrays directly, so a store with
another layout also needs its own kernel code.  Traces and results use only the base class
`StoredStates`, which `engines/sharded/stored_levels.py` implements too.
"""

from __future__ import annotations

import ctypes
from abc import ABC, abstractmethod
from bisect import bisect_left
from typing import TYPE_CHECKING, Any, Final

from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.kernel_structs import StateIdFormat, WorkerField
from modelcheck.engines.native.search.memory import Region, committed_bytes

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.engines.native.abi.kernel_structs import KernelStatus
    from modelcheck.engines.native.jit.compiler import Kernel

WORD_BYTES = 8
_UNSIGNED_TYPES: Final = {16: ctypes.c_uint16, 32: ctypes.c_uint32, 64: ctypes.c_uint64}


class StoredStates(ABC):
    """What traces and results need of the states of a search, in memory or in shards."""

    @property
    @abstractmethod
    def stored_count(self) -> int:
        """The number of states, including the excluded ones."""

    @property
    @abstractmethod
    def distinct_count(self) -> int:
        """The number of states within the constraints."""

    @abstractmethod
    def state(self, state_id: int, /) -> int:
        """Return a packed state."""

    @abstractmethod
    def predecessor(self, state_id: int, /) -> int | None:
        """Return the id of the state's parent in the BFS tree, or `None` for an initial state."""

    @abstractmethod
    def states(self) -> Iterator[int]:
        """Yield packed states within the constraints, level by level from the first."""

    def path_to(self, state_id: int, /) -> list[int]:
        """Return the ids on a shortest path from an initial state to this one, both included."""
        path = [state_id]
        while (parent := self.predecessor(path[-1])) is not None:
            path.append(parent)
        return path[::-1]


class StateStore(StoredStates, ABC):
    """The visited set and search tree of a native BFS in memory.

    States are packed, and have consecutive ids in discovery order.  Those that a constraint
    excludes are stored and have ids, but are neither expanded nor counted as distinct.
    """

    # Writing

    @abstractmethod
    def insert_batch(
        self, kernel: Kernel, batch: WorkerBuffers, start: int, end: int
    ) -> tuple[KernelStatus, int]:
        """Insert the new states among `batch[start:end]`, in order, and evaluate their claims.

        Returns `DONE` and `end`, or why the state at the returned position needs the caller:
        `STORE_FULL`, `STATE_LIMIT_REACHED` or `CLAIM_BAILOUT`.
        """

    @abstractmethod
    def begin_level(self, first_id: int) -> None:
        """Record that every state before `first_id` is expanded, and a BFS level starts there."""

    # Reading

    @property
    @abstractmethod
    def level_starts(self) -> Sequence[int]:
        """The first id of each level that `begin_level` has recorded."""

    @abstractmethod
    def is_excluded(self, state_id: int, /) -> bool:
        """Return whether a constraint excludes the state."""

    @abstractmethod
    def to_bytes(self) -> bytes:
        """Return the concatenated states that are within the constraints, in discovery order."""

    @abstractmethod
    def hidden_deadlock_candidates(self) -> Iterator[int]:
        """Yield the ids of the states flagged as candidates for a hidden deadlock, in order."""

    # Derived operations

    def level(self, depth: int) -> range:
        """Return the ids of the states at `depth`.  Requires: `depth < len(level_starts)`."""
        starts = self.level_starts
        return range(
            starts[depth], starts[depth + 1] if depth + 1 < len(starts) else self.stored_count
        )

    def initial_ids(self) -> Iterator[int]:
        """Yield the ids of all initial states, including the excluded ones."""
        ids = range(self.stored_count)  # they come first
        yield from range(bisect_left(ids, 1, key=lambda id_: self.predecessor(id_) is not None))

    def included_initial_ids(self) -> list[int]:
        """Return the ids of the initial states that are within the constraints."""
        return [state_id for state_id in self.initial_ids() if not self.is_excluded(state_id)]

    def states(self) -> Iterator[int]:
        """Yield the packed states that are within the constraints, in discovery order."""
        return (self.state(id_) for id_ in range(self.stored_count) if not self.is_excluded(id_))


def evenly_spaced(count: int, size: int) -> list[int]:
    """Return up to `size` indexes below `count`, in ascending order and including the last."""
    return sorted({count - 1 - n * count // size for n in range(size if count else 0)})


class U64Array:
    """An array of unsigned 64-bit integers at a fixed address."""

    def __init__(self, count: int) -> None:
        """Allocate `count` zeros."""
        self._region = Region(count * WORD_BYTES)
        self.address = self._region.address
        self._elements = (ctypes.c_uint64 * count).from_address(self.address)

    def __getitem__(self, index: int) -> int:
        return self._elements[index]

    def __setitem__(self, index: int, value: int) -> None:
        self._elements[index] = value

    def to_bytes(self, size: int) -> bytes:
        """Return a copy of the first `size` bytes."""
        return self._region.read(0, size)


class WorkerBuffers:
    """A worker's buffers for `capacity` successors.  `context` is indexed by `WorkerField`."""

    def __init__(
        self,
        worker_id: int,
        words: int,
        id_format: StateIdFormat,
        capacity: int,
        actions: int = kernel_structs.MAX_ACTIONS,
    ) -> None:
        """Map the buffers, for at most `actions` actions; a page is committed when written."""
        self.words, self.capacity = words, capacity
        self.has_stale_caches = False
        """Whether the worker must call `clear_caches` before it expands a state."""
        self.context = U64Array(kernel_structs.WORKER_CONTEXT_WORDS)
        sizes = _bytes_per_successor(words, id_format).items()
        self._regions = {field: Region(size * capacity) for field, size in sizes}
        self._regions[WorkerField.ACTION_COUNTS] = Region((actions + 1) * WORD_BYTES)
        for field in (WorkerField.SUCCESSOR_CACHE, WorkerField.CANONICAL_CACHE):
            self._regions[field] = Region(kernel_structs.cache_entries(words) * words * WORD_BYTES)
        for field, region in self._regions.items():
            self.context[field] = region.address
        self.context[WorkerField.WORKER_ID] = worker_id
        self.context[WorkerField.CAPACITY] = capacity
        self.actions = self._typed_view(WorkerField.ACTIONS, kernel_structs.ACTION_ID_BITS)
        self.parents = self._typed_view(WorkerField.PARENTS, id_format.bits)
        self.bits = self._typed_view(WorkerField.STATE_BITS)
        self.step_bits = self._typed_view(WorkerField.STEP_BITS)

    def _typed_view(
        self, field: WorkerField, width: int = 64
    ) -> ctypes.Array[Any]:  # `_SimpleCData` has no public name
        return (_UNSIGNED_TYPES[width] * self.capacity).from_address(self.context[field])

    def clear_caches(self) -> None:
        """Forget the recent successors, some of which may not have been committed."""
        for field in (WorkerField.SUCCESSOR_CACHE, WorkerField.CANONICAL_CACHE):
            ctypes.memset(self.context[field], 0, self._regions[field].size)
        self.has_stale_caches = False

    def write_successor(self, position: int, action: int, parent: int, packed: int) -> None:
        size = self.words * WORD_BYTES
        address = self.context[WorkerField.SUCCESSORS] + position * size
        ctypes.memmove(address, packed.to_bytes(size, "little"), size)
        self.actions[position], self.parents[position] = action, parent

    def write_states(self, action: int, parent: int, states: bytes) -> int:
        """Write concatenated packed states from position 0; return their number."""
        count = len(states) // (self.words * WORD_BYTES)
        ctypes.memmove(self.context[WorkerField.SUCCESSORS], states, len(states))
        self.actions[:count], self.parents[:count] = [action] * count, [parent] * count
        return count

    def state(self, position: int) -> int:
        """Return the packed successor at a position."""
        return read_state(self.context[WorkerField.SUCCESSORS], position, self.words)

    def sibling_index(self, position: int) -> int:
        """Return the index of the successor at `position` among those of its parent."""
        first = position
        while first and self.parents[first - 1] == self.parents[position]:
            first -= 1
        return position - first


def _bytes_per_successor(words: int, id_format: StateIdFormat) -> dict[WorkerField, int]:
    """Return the element size of each buffer."""
    return {
        WorkerField.SUCCESSORS: words * WORD_BYTES,
        WorkerField.ACTIONS: kernel_structs.ACTION_ID_BITS // 8,
        WorkerField.PARENTS: id_format.bytes,
        WorkerField.HASHES: WORD_BYTES,
        WorkerField.STATE_BITS: WORD_BYTES,
        WorkerField.STEP_BITS: WORD_BYTES,
        WorkerField.CANDIDATES: kernel_structs.POSITION_BITS // 8,
    }


def worker_bytes(words: int, id_format: StateIdFormat, capacity: int, used: int) -> int:
    """Return the memory of a worker's two caches, and of buffers that hold `used` successors."""
    sizes = _bytes_per_successor(words, id_format).values()
    buffers = sum(committed_bytes(size * capacity, size * used) for size in sizes)
    return buffers + 2 * kernel_structs.cache_entries(words) * words * WORD_BYTES


def max_buffer_capacity(words: int, id_format: StateIdFormat, size: int) -> int:
    """Return how many successors fit in buffers of `size` bytes in total."""
    return min(
        size // sum(_bytes_per_successor(words, id_format).values()),
        1 << kernel_structs.POSITION_BITS,
    )


def read_state(address: int, index: int, words: int) -> int:
    """Return an element of the array of packed states at `address`."""
    size = words * WORD_BYTES
    return int.from_bytes(ctypes.string_at(address + index * size, size), "little")
