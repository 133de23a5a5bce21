"""The state store (states, parent pointers, hash table) and per-worker buffers."""

from __future__ import annotations

import ctypes
from collections.abc import Iterator
from typing import Any, Final

from modelcheck.explicit.abi.search_context import (
    ACTION,
    BITS,
    POSITION,
    SEARCH_CONTEXT_WORDS,
    WORKER_CONTEXT_WORDS,
    SearchField,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import BUCKET_BYTES, StateIdFormat
from modelcheck.explicit.store.memory import Budget, Region, round_up_to_pages

_WORD = 8
_UNSIGNED: Final = {16: ctypes.c_uint16, 32: ctypes.c_uint32, 64: ctypes.c_uint64}

_SLACK = 64 << 20
"""The bytes of address space that are left to everything else in the process."""

_SCAN_CHUNK_BYTES = 1 << 20
"""The bytes that are copied at once to be looked at."""

_LEAST = 1 << 16
"""A budget that is not worth halving."""


class U64Array:
    """Numbers of 64 bits in memory."""

    def __init__(self, count: int) -> None:
        """Begin with zeros."""
        self._region = Region(count * _WORD)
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
        return (_UNSIGNED[width] * self.room).from_address(self.numbers[place])

    def put(self, position: int, action: int, parent: int, packed: int) -> None:
        """Write a successor to a position."""
        _write(self.numbers[WorkerField.OUT], position, self.words, packed)
        self.actions[position], self.parents[position] = action, parent

    def put_all(self, action: int, parent: int, states: bytes) -> int:
        """Write packed states from the first position on; give how many they are."""
        count = len(states) // (self.words * _WORD)
        ctypes.memmove(self.numbers[WorkerField.OUT], states, len(states))
        self.actions[:count], self.parents[:count] = [action] * count, [parent] * count
        return count

    def state(self, position: int) -> int:
        """Give the successor at a position, packed."""
        return _read(self.numbers[WorkerField.OUT], position, self.words)

    def ordinal(self, position: int) -> int:
        """Give how many steps of the same state stand before a position."""
        first = position
        while first and self.parents[first - 1] == self.parents[position]:
            first -= 1
        return position - first


def _bytes_per_successor(words: int, indexes: StateIdFormat) -> dict[WorkerField, int]:
    """Give how many bytes each buffer of a worker has for a successor."""
    return {
        WorkerField.OUT: words * _WORD,
        WorkerField.ACTIONS: ACTION // 8,
        WorkerField.PARENTS: indexes.bytes,
        WorkerField.HASHES: _WORD,
        WorkerField.BITS: _WORD,
        WorkerField.STEP_BITS: _WORD,
        WorkerField.KEPT: POSITION // 8,
    }


def max_buffer_capacity(words: int, indexes: StateIdFormat, size: int) -> int:
    """Give for how many successors a worker can have buffers of `size` bytes."""
    return min(size // sum(_bytes_per_successor(words, indexes).values()), 1 << POSITION)


class StateStore:
    """States by their number, in the order in which they were found; `numbers` are `Place`s."""

    def __init__(
        self, words: int, indexes: StateIdFormat, actions: int, buckets: int, budget: Budget
    ) -> None:
        """Take address space for as many states as the budget has memory for.

        Raises: `MemoryError` if there is not enough for a few.
        """
        self.words, self.indexes = words, indexes
        self._each = words * _WORD + indexes.bytes
        self._claim(budget)
        self._first = U64Array(BITS)
        self._step_before = U64Array(BITS)
        self._step_after = U64Array(BITS * words)
        self._taken = U64Array(actions + 1)
        self._actions = actions
        self.numbers = U64Array(SEARCH_CONTEXT_WORDS)
        for place, address in (
            (SearchField.STORE, self._store.address),
            (SearchField.PARENTS, self._parents.address),
            (SearchField.RESTING, self._resting.address),
            (SearchField.FIRST, self._first.address),
            (SearchField.STEP_BEFORE, self._step_before.address),
            (SearchField.STEP_AFTER, self._step_after.address),
            (SearchField.TAKEN, self._taken.address),
        ):
            self.numbers[place] = address
        self._set_table(min(buckets, self._most_buckets()))

    def _claim(self, budget: Budget) -> None:
        """Take address space for the budget or, where there is less, for half of it, or less."""
        most = min(budget.bytes // self._each + 1, self.indexes.no_parent)
        self._budget, self._most = budget, most
        try:
            self._store = Region(most * self.words * _WORD)
            self._parents = Region(most * self.indexes.bytes)
            self._resting = Region(most)
            Region(
                self._most_buckets() * BUCKET_BYTES + _SLACK
            )  # given back: the table comes later
        except MemoryError:
            if budget.bytes <= _LEAST:
                raise
            # Nothing of the larger claim may be left.
            self._store = self._parents = self._resting = Region(0)
            self._claim(Budget(budget.bytes // 2))

    # Size

    @property
    def stored(self) -> int:
        """How many states there are, those outside of a constraint among them."""
        return self.numbers[SearchField.STORED]

    @property
    def distinct(self) -> int:
        """How many states there are that count."""
        return self.stored - self.numbers[SearchField.OUTSIDE]

    @property
    def used(self) -> int:
        """How many bytes are in use."""
        return self.stored * self._each + self._table.size

    @property
    def left(self) -> int:
        """How many bytes of the budget are not in use."""
        return max(0, self._budget.bytes - self.used)

    def _most_buckets(self) -> int:
        """Give the size of the table where it and the states that it is for fill the budget."""
        states = self.indexes.most_states(self.words, self._budget.bytes)
        return max(1, min(states, self._most) // self.indexes.filled)

    def grow_table(self, wanted: int) -> bool:
        """Make the table larger, and empty, so that it is for `wanted` states at least.

        Gives whether the budget allows it; if not, nothing is changed.
        """
        buckets = self.numbers[SearchField.BUCKETS]
        larger = max(2 * buckets, -(-wanted // self.indexes.filled))
        larger = min(larger, self._most_buckets())
        if self._capacity(larger) < wanted:
            return False
        self._set_table(larger)
        return True

    def _set_table(self, buckets: int) -> None:
        # The old table goes before the new one comes: states are put into it from the store.
        self._table = Region(0)
        self._table = Region(buckets * BUCKET_BYTES)
        self.numbers[SearchField.TABLE] = self._table.address
        self.numbers[SearchField.BUCKETS] = buckets
        self.numbers[SearchField.CAPACITY] = self._capacity(buckets)

    def _capacity(self, buckets: int) -> int:
        """Give how many states there may be beside a table of that many buckets."""
        left = self._budget.bytes - round_up_to_pages(buckets * BUCKET_BYTES)
        return max(0, min(buckets * self.indexes.filled, left // self._each, self._most))

    # Contents

    def state(self, index: int) -> int:
        """Give a state, packed."""
        return _read(self._store.address, index, self.words)

    def is_outside(self, index: int) -> bool:
        """Tell whether a state is outside of a constraint."""
        return self._parent(index) >= self.indexes.outside

    def starts(self) -> list[int]:
        """Give the numbers of the initial states that are within the constraints."""
        return [at for at in self.initial() if not self.is_outside(at)]

    def initial(self) -> Iterator[int]:
        """Yield the ids of all initial states, including those outside of a constraint."""
        for at in range(self.stored):  # they come first
            if self._parent(at) % self.indexes.outside != self.indexes.no_parent:
                return
            yield at

    def _parent(self, index: int) -> int:
        address = self._parents.address + index * self.indexes.bytes
        return _UNSIGNED[self.indexes.bits].from_address(address).value

    def path(self, index: int) -> list[int]:
        """Give the numbers of the states by which a state was reached first, its own last."""
        found = [index]
        outside, no_parent = self.indexes.outside, self.indexes.no_parent
        while (parent := self._parent(found[-1]) % outside) != no_parent:
            found.append(parent)
        return found[::-1]

    def states(self) -> Iterator[int]:
        """Give the states that count, packed, in the order in which they were found."""
        return (self.state(at) for at in range(self.stored) if not self.is_outside(at))

    def packed(self) -> bytes:
        """Give the states that count, packed one behind the other, in the same order."""
        size = self.words * _WORD
        if self.distinct == self.stored:
            return ctypes.string_at(self._store.address, self.stored * size)
        return b"".join(state.to_bytes(size, "little") for state in self.states())

    # Findings

    def resting(self) -> Iterator[int]:
        """Give the numbers of the states that were noted as such, in order."""
        for begin in range(0, self.stored, _SCAN_CHUNK_BYTES):
            size = min(_SCAN_CHUNK_BYTES, self.stored - begin)
            noted = ctypes.string_at(self._resting.address + begin, size)
            at = noted.find(1)
            while at >= 0:
                yield begin + at
                at = noted.find(1, at + 1)

    @property
    def taken(self) -> tuple[int, ...]:
        """How often each action was taken."""
        return tuple(self._taken[action] for action in range(self._actions))

    def note(self, bits: int, index: int) -> None:
        """Write down the state for each bit that is seen for the first time."""
        for bit in _ones(bits & ~self.numbers[SearchField.SEEN]):
            self._first[bit] = index
        self.numbers[SearchField.SEEN] |= bits

    def first(self) -> dict[int, int]:
        """Give for each bit that was seen the state in which it was seen first."""
        return {bit: self._first[bit] for bit in _ones(self.numbers[SearchField.SEEN])}

    def first_steps(self) -> dict[int, tuple[int, int]]:
        """Give for each bit of claims over steps the state before, and the one after, packed."""
        return {
            bit: (self._step_before[bit], _read(self._step_after.address, bit, self.words))
            for bit in _ones(self.numbers[SearchField.STEPS_SEEN])
        }


def _read(address: int, index: int, words: int) -> int:
    size = words * _WORD
    return int.from_bytes(ctypes.string_at(address + index * size, size), "little")


def _write(address: int, index: int, words: int, packed: int) -> None:
    size = words * _WORD
    ctypes.memmove(address + index * size, packed.to_bytes(size, "little"), size)


def _ones(bits: int) -> list[int]:
    return [bit for bit in range(bits.bit_length()) if bits >> bit & 1]
