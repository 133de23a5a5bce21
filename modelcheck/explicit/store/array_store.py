"""The in-memory state store: arrays of states and parent ids, and a hash table over them."""

from __future__ import annotations

import ctypes
from collections.abc import Iterator

from modelcheck.explicit.abi.search_context import (
    BITS,
    SEARCH_CONTEXT_WORDS,
    SearchField,
    Status,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import BUCKET_BYTES, StateIdFormat
from modelcheck.explicit.jit.compiler import Kernel
from modelcheck.explicit.store.memory import Budget, Region, round_up_to_pages
from modelcheck.explicit.store.state_store import StateStore
from modelcheck.explicit.store.worker_buffers import (
    UNSIGNED_TYPES,
    WORD_BYTES,
    U64Array,
    WorkerBuffers,
    read_state,
)

_SLACK = 64 << 20
"""The bytes of address space that are left to everything else in the process."""

_SCAN_CHUNK_BYTES = 1 << 20
"""The bytes that are copied at once to be looked at."""

_LEAST = 1 << 16
"""A budget that is not worth halving."""


class ArrayStateStore(StateStore):
    """States by their number, in the order in which they were found; `numbers` are `Place`s."""

    def __init__(
        self, words: int, indexes: StateIdFormat, actions: int, buckets: int, budget: Budget
    ) -> None:
        """Take address space for as many states as the budget has memory for.

        Raises: `MemoryError` if there is not enough for a few.
        """
        self.words, self.indexes = words, indexes
        self._each = words * WORD_BYTES + indexes.bytes
        self._claim(budget)
        self._first = U64Array(BITS)
        self._step_before = U64Array(BITS)
        self._step_after = U64Array(BITS * words)
        self._taken = U64Array(actions + 1)
        self._actions = actions
        self._level_starts: list[int] = []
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
            self._store = Region(most * self.words * WORD_BYTES)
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

    # Access for compiled code

    @property
    def context_address(self) -> int:
        """The address of the search context, through which compiled code finds the arrays."""
        return self.numbers.address

    @property
    def states_address(self) -> int:
        """The address of the array of packed states."""
        return self._store.address

    def set_halt(self, *, is_halted: bool) -> None:
        """Ask running kernel calls to return early, or let them run again."""
        self.numbers[SearchField.HALT] = is_halted

    # Contents

    def insert_batch(
        self, kernel: Kernel, batch: WorkerBuffers, start: int, end: int
    ) -> tuple[Status, int]:
        """Insert `batch[start:end]` by one call of the kernel."""
        batch.numbers[WorkerField.START], batch.numbers[WorkerField.COUNT] = start, end
        status = Status(kernel.follow(self.context_address, batch.numbers.address))
        return status, end if status is Status.DONE else self.numbers[SearchField.POSITION]

    def begin_level(self, first_id: int) -> None:
        """Record the start of a level."""
        self._level_starts.append(first_id)

    @property
    def level_starts(self) -> tuple[int, ...]:
        """The first id of each level."""
        return tuple(self._level_starts)

    def state(self, index: int) -> int:
        """Give a state, packed."""
        return read_state(self._store.address, index, self.words)

    def is_outside(self, index: int) -> bool:
        """Tell whether a state is outside of a constraint."""
        return self._parent(index) >= self.indexes.outside

    def predecessor(self, index: int) -> int | None:
        """Return the id of the state's parent, or `None` for an initial state."""
        parent = self._parent(index) % self.indexes.outside
        return None if parent == self.indexes.no_parent else parent

    def _parent(self, index: int) -> int:
        address = self._parents.address + index * self.indexes.bytes
        return UNSIGNED_TYPES[self.indexes.bits].from_address(address).value

    def packed(self) -> bytes:
        """Give the states that count, packed one behind the other, in the same order."""
        size = self.words * WORD_BYTES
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
            bit: (self._step_before[bit], read_state(self._step_after.address, bit, self.words))
            for bit in _ones(self.numbers[SearchField.STEPS_SEEN])
        }


def _ones(bits: int) -> list[int]:
    return [bit for bit in range(bits.bit_length()) if bits >> bit & 1]
