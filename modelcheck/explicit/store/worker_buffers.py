"""The per-worker buffers of successors, and access to arrays of packed states."""

from __future__ import annotations

import ctypes
from typing import Any, Final

from modelcheck.explicit.abi.search_context import (
    ACTION,
    POSITION,
    WORKER_CONTEXT_WORDS,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.store.memory import Region

WORD_BYTES = 8
UNSIGNED_TYPES: Final = {16: ctypes.c_uint16, 32: ctypes.c_uint32, 64: ctypes.c_uint64}


class U64Array:
    """Numbers of 64 bits in memory."""

    def __init__(self, count: int) -> None:
        """Begin with zeros."""
        self._region = Region(count * WORD_BYTES)
        self.address = self._region.address
        self._numbers = (ctypes.c_uint64 * count).from_address(self.address)

    def __getitem__(self, place: int) -> int:
        """Give the number at a place."""
        return self._numbers[place]

    def __setitem__(self, place: int, value: int) -> None:
        """Put a number in its place."""
        self._numbers[place] = value


class WorkerBuffers:
    """The buffers of a worker, for `room` successors; `numbers` are the places of `WorkerField`."""

    def __init__(self, number: int, words: int, indexes: StateIdFormat, room: int) -> None:
        """Take the memory, which is used as far as it is written."""
        self.words, self.room = words, room
        self.numbers = U64Array(WORKER_CONTEXT_WORDS)
        sizes = _bytes_per_successor(words, indexes).items()
        self._regions = {place: Region(size * room) for place, size in sizes}
        for place, region in self._regions.items():
            self.numbers[place] = region.address
        self.numbers[WorkerField.NUMBER], self.numbers[WorkerField.ROOM] = number, room
        self.actions = self._column(WorkerField.ACTIONS, ACTION)
        self.parents = self._column(WorkerField.PARENTS, indexes.bits)
        self.bits = self._column(WorkerField.BITS)
        self.step_bits = self._column(WorkerField.STEP_BITS)

    def _column(
        self, place: WorkerField, width: int = 64
    ) -> ctypes.Array[Any]:  # `_SimpleCData` has no public name
        return (UNSIGNED_TYPES[width] * self.room).from_address(self.numbers[place])

    def put(self, position: int, action: int, parent: int, packed: int) -> None:
        """Write a successor to a position."""
        _write_state(self.numbers[WorkerField.OUT], position, self.words, packed)
        self.actions[position], self.parents[position] = action, parent

    def put_all(self, action: int, parent: int, states: bytes) -> int:
        """Write packed states from the first position on; give how many they are."""
        count = len(states) // (self.words * WORD_BYTES)
        ctypes.memmove(self.numbers[WorkerField.OUT], states, len(states))
        self.actions[:count], self.parents[:count] = [action] * count, [parent] * count
        return count

    def state(self, position: int) -> int:
        """Give the successor at a position, packed."""
        return read_state(self.numbers[WorkerField.OUT], position, self.words)

    def ordinal(self, position: int) -> int:
        """Give how many steps of the same state stand before a position."""
        first = position
        while first and self.parents[first - 1] == self.parents[position]:
            first -= 1
        return position - first


def _bytes_per_successor(words: int, indexes: StateIdFormat) -> dict[WorkerField, int]:
    """Give how many bytes each buffer of a worker has for a successor."""
    return {
        WorkerField.OUT: words * WORD_BYTES,
        WorkerField.ACTIONS: ACTION // 8,
        WorkerField.PARENTS: indexes.bytes,
        WorkerField.HASHES: WORD_BYTES,
        WorkerField.BITS: WORD_BYTES,
        WorkerField.STEP_BITS: WORD_BYTES,
        WorkerField.KEPT: POSITION // 8,
    }


def max_buffer_capacity(words: int, indexes: StateIdFormat, size: int) -> int:
    """Give for how many successors a worker can have buffers of `size` bytes."""
    return min(size // sum(_bytes_per_successor(words, indexes).values()), 1 << POSITION)


def read_state(address: int, index: int, words: int) -> int:
    size = words * WORD_BYTES
    return int.from_bytes(ctypes.string_at(address + index * size, size), "little")


def _write_state(address: int, index: int, words: int, packed: int) -> None:
    size = words * WORD_BYTES
    ctypes.memmove(address + index * size, packed.to_bytes(size, "little"), size)
