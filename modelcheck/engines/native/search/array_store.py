"""The in-memory state store: an array of states, their BFS tree, and a hash table over them.

Algorithm: a BFS tree in unary code, with a sampled select index.
"""

from __future__ import annotations

import copy
import ctypes
from array import array
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from modelcheck.engines.native.abi.kernel_structs import (
    BUCKET_BYTES,
    MASK_BITS,
    PARENT_SAMPLE_SHIFT,
    SEARCH_CONTEXT_WORDS,
    KernelStatus,
    SearchField,
    StateIdFormat,
    WorkerField,
    bits_per_state,
)
from modelcheck.engines.native.search import state_store
from modelcheck.engines.native.search.memory import MemoryBudget, Region, round_up_to_pages
from modelcheck.engines.native.search.state_store import WORD_BYTES
from modelcheck.ir.bit_width import set_bits

if TYPE_CHECKING:  # This module must load without llvmlite.
    from modelcheck.engines.native.jit.compiler import Kernel

_ADDRESS_SPACE_SLACK = 64 << 20
"""The address space that is left to the rest of the process."""

_SCAN_CHUNK_BYTES = 1 << 20
"""How many flags are copied at a time to be scanned."""

_SMALL_TABLE_BYTES = 64 << 20
"""Up to this size a table quadruples, which saves two thirds of the rehashing; then it doubles."""

_MIN_BUDGET_BYTES = 1 << 16
"""A budget this small is not halved again."""

_MIN_PREFAULT_BYTES = 1 << 19
"""A smaller array of states may never need another page."""

_PREFAULT_MARGIN_BYTES = 64 << 20
"""No page is touched ahead in this last part of the budget, which a later compilation may need."""

_SEARCH_TOTALS = (
    SearchField.ALWAYS_ENABLED,
    SearchField.STATE_BITS_HIT,
    SearchField.STEP_BITS_HIT,
    SearchField.GENERATED_COUNT,
    SearchField.EXCLUDED_COUNT,
    SearchField.STORED_COUNT,  # last, so that an interrupted copy holds no state
)
_SCAN_WORDS: Final = 32
"""The words that are searched for a set bit at a time."""
_SCAN_BITS: Final = _SCAN_WORDS * 64


class ArrayStateStore(state_store.StateStore):
    """Stores states in memory, in discovery order.  `context` is indexed by `SearchField`."""

    def __init__(
        self, words: int, indexes: StateIdFormat, actions: int, buckets: int, budget: MemoryBudget
    ) -> None:
        """Reserve address space for as many states as fit in the budget.

        Raises: `MemoryError` if not even a few fit.
        """
        self.words, self.id_format = words, indexes
        self._bits_per_state = bits_per_state(words)
        self._level_starts = array("Q")
        self._reserve_arrays(budget)
        self._first = state_store.U64Array(MASK_BITS)
        self._step_before = state_store.U64Array(MASK_BITS)
        self._step_after = state_store.U64Array(MASK_BITS * words)
        self._taken = state_store.U64Array(actions + 1)
        self._actions = actions
        self.context = state_store.U64Array(SEARCH_CONTEXT_WORDS)
        for field, address in (
            (SearchField.STORE, self._states.address),
            (SearchField.PARENT_BITS, self._tree.parent_bits.address),
            (SearchField.PARENT_SAMPLES, self._tree.samples.address),
            (SearchField.EXCLUDED_BITS, self._tree.excluded_bits.address),
            (SearchField.DEADLOCK_CANDIDATES, self._deadlock_flags.address),
            (SearchField.FIRST_HITS, self._first.address),
            (SearchField.STEP_BEFORE, self._step_before.address),
            (SearchField.STEP_AFTER, self._step_after.address),
            (SearchField.ACTION_COUNTS, self._taken.address),
        ):
            self.context[field] = address
        self.context[SearchField.ACTION_SLOTS] = actions + 1
        self._allocate_table(min(buckets, self._max_buckets()))

    def _reserve_arrays(self, budget: MemoryBudget) -> None:
        """Map the arrays, halving the budget until the address space suffices."""
        while True:
            try:
                return self._map_arrays(budget)
            except MemoryError:
                if budget.bytes <= _MIN_BUDGET_BYTES:
                    raise
            budget = MemoryBudget(budget.bytes // 2)

    def _map_arrays(self, budget: MemoryBudget) -> None:
        """Map all arrays or none: a failed attempt must leave its address space to the next."""
        max_states = min(8 * budget.bytes // self._bits_per_state + 1, self.id_format.no_parent)
        self._budget, self._max_states = budget, max_states
        states = Region(max_states * self.words * WORD_BYTES)
        tree, deadlock_flags = SearchTree(max_states), Region(max_states)
        # Check that the largest table will fit too; this mapping is dropped at once.
        Region(self._max_buckets() * BUCKET_BYTES + _ADDRESS_SPACE_SLACK)
        self._states, self._tree, self._deadlock_flags = states, tree, deadlock_flags

    # Size

    @property
    def stored_count(self) -> int:
        return self.context[SearchField.STORED_COUNT]

    @property
    def distinct_count(self) -> int:
        return self.stored_count - self.context[SearchField.EXCLUDED_COUNT]

    @property
    def used_bytes(self) -> int:
        """The bytes taken by the states, their parents, the table and the levels."""
        return self.stored_count * self._bits_per_state // 8 + self._table.size + self._level_bytes

    @property
    def _level_bytes(self) -> int:
        return len(self._level_starts) * WORD_BYTES

    @property
    def free_bytes(self) -> int:
        """The unused part of the budget."""
        return max(0, self._budget.bytes - self.used_bytes)

    def _max_buckets(self) -> int:
        """Return the table size at which the table and its states fill the budget."""
        states = self.id_format.max_states(self.words, self._budget.bytes - self._level_bytes)
        return max(1, min(states, self._max_states) // self.id_format.max_load)

    def grow_table(self, wanted: int) -> bool:
        """Replace the table by an empty, larger one for at least `wanted` states.

        Returns `False`, changing nothing, if the budget does not allow it.
        """
        buckets = self.context[SearchField.BUCKETS]
        factor = 4 if 4 * buckets * BUCKET_BYTES <= _SMALL_TABLE_BYTES else 2
        larger = max(factor * buckets, -(-wanted // self.id_format.max_load))
        larger = min(larger, self._max_buckets())
        if self._state_capacity(larger) < wanted:
            return False
        self._allocate_table(larger)
        return True

    def _allocate_table(self, buckets: int) -> None:
        # Free the old table first; the caller rehashes from the array of states.
        self._table = Region(0)
        self._table = Region(buckets * BUCKET_BYTES)
        self.context[SearchField.TABLE] = self._table.address
        self.context[SearchField.BUCKETS] = buckets
        self.context[SearchField.CAPACITY] = self._state_capacity(buckets)

    def _state_capacity(self, buckets: int) -> int:
        """Return how many states fit in the budget and in a table of this size."""
        free = self._budget.bytes - round_up_to_pages(buckets * BUCKET_BYTES)
        affordable = 8 * free // self._bits_per_state
        return max(0, min(buckets * self.id_format.max_load, affordable, self._max_states))

    # Access for compiled code

    @property
    def context_address(self) -> int:
        """The address of the search context, through which compiled code finds the arrays."""
        return self.context.address

    @property
    def states_address(self) -> int:
        """The address of the array of packed states."""
        return self._states.address

    def set_prefaulting(self, *, is_on: bool) -> None:
        """Let the next kernel calls touch pages ahead of the states, within the budget, or not."""
        size, context = self.stored_count * self.words * WORD_BYTES, self.context
        context[SearchField.PREFAULT_LIMIT] = 0
        spare = self.free_bytes - _PREFAULT_MARGIN_BYTES
        if is_on and size >= _MIN_PREFAULT_BYTES and spare > 0:
            start = self._states.address
            context[SearchField.PREFAULTED] = max(context[SearchField.PREFAULTED], start + size)
            context[SearchField.PREFAULT_LIMIT] = start + min(size + spare, self._states.size)

    def set_halt(self, *, is_halted: bool) -> None:
        """Ask running kernel calls to return early, or let them run again."""
        self.context[SearchField.HALT] = is_halted

    # Contents

    def insert_batch(
        self, kernel: Kernel, batch: state_store.WorkerBuffers, start: int, end: int
    ) -> tuple[KernelStatus, int]:
        """Insert `batch[start:end]` by one call of the kernel."""
        batch.context[WorkerField.START], batch.context[WorkerField.COUNT] = start, end
        status = KernelStatus(kernel.insert_successors(self.context_address, batch.context.address))
        return status, end if status is KernelStatus.DONE else self.context[SearchField.POSITION]

    def begin_level(self, first_id: int) -> None:
        self._level_starts.append(first_id)

    def begin_levels(self, first_ids: state_store.U64Array, count: int) -> None:
        """Do `begin_level` for the first `count` of these ids."""
        self._level_starts.frombytes(first_ids.to_bytes(count * WORD_BYTES))

    @property
    def level_starts(self) -> Sequence[int]:
        return self._level_starts

    def state(self, state_id: int) -> int:
        return state_store.read_state(self._states.address, state_id, self.words)

    def is_excluded(self, state_id: int) -> bool:
        return self._tree.is_excluded(state_id)

    def predecessor(self, state_id: int) -> int | None:
        return self._tree.parent(state_id)

    def to_bytes(self) -> bytes:
        size = self.words * WORD_BYTES
        if self.distinct_count == self.stored_count:
            return self._states.read(0, self.stored_count * size)
        return b"".join(state.to_bytes(size, "little") for state in self.states())

    def prefix(self, stored: int, distinct: int, *, shares_table: bool) -> ArrayStateStore:
        """Return a view of the store as it was when it had these counts; it must not be written to.

        Unless it `shares_table`, it gets an empty table, which the caller fills by rehashing.
        """
        view = copy.copy(self)
        view._truncate(stored, distinct, shares_table=shares_table)  # noqa: SLF001  # same class
        return view

    def _truncate(self, stored: int, distinct: int, *, shares_table: bool) -> None:
        original, self.context = self.context, state_store.U64Array(SEARCH_CONTEXT_WORDS)
        ctypes.memmove(self.context.address, original.address, SEARCH_CONTEXT_WORDS * WORD_BYTES)
        self.context[SearchField.STORED_COUNT] = stored
        self.context[SearchField.EXCLUDED_COUNT] = stored - distinct
        self.set_halt(is_halted=False)
        self._level_starts = self._level_starts[: bisect_left(self._level_starts, stored)]
        if not shares_table:
            self._allocate_table(stored // self.id_format.max_load + 1)

    # Moving to another layout

    @property
    def step_targets_address(self) -> int:
        """The address of the array with a packed target for each step bit."""
        return self._step_after.address

    def copy_search_tree(self, other: ArrayStateStore) -> None:
        """Copy everything of `other` but its packed states and its table.

        Requires: this store is empty and has room for `other`, which is released next.
        """
        count = other.stored_count
        self._tree.copy_from(other._tree, count)
        for mine, theirs, size in (
            (self._deadlock_flags, other._deadlock_flags, count),
            (self._first, other._first, MASK_BITS * WORD_BYTES),
            (self._step_before, other._step_before, MASK_BITS * WORD_BYTES),
            (self._taken, other._taken, (self._actions + 1) * WORD_BYTES),
        ):
            ctypes.memmove(mine.address, theirs.address, size)
        self._level_starts = other._level_starts  # A copy can be as large as the states.
        for field in _SEARCH_TOTALS:
            self.context[field] = other.context[field]

    def uncount_step(self, action: int) -> None:
        """Take back the count of a step that will be generated again."""
        self._taken[action] -= 1
        self.context[SearchField.GENERATED_COUNT] -= 1

    def release(self) -> None:
        """Unmap the states.  The store is empty afterwards, and accepts no more."""
        for field in (*_SEARCH_TOTALS, SearchField.CAPACITY):
            self.context[field] = 0
        self._states = self._deadlock_flags = self._table = Region(0)
        self._tree = SearchTree(0)

    # Hits and counters that the kernel records

    def hidden_deadlock_candidates(self) -> Iterator[int]:
        for start in range(0, self.stored_count, _SCAN_CHUNK_BYTES):
            size = min(_SCAN_CHUNK_BYTES, self.stored_count - start)
            flags = self._deadlock_flags.read(start, size)
            offset = flags.find(1)
            while offset >= 0:
                yield start + offset
                offset = flags.find(1, offset + 1)

    @property
    def action_counts(self) -> tuple[int, ...]:
        """How often each action was taken."""
        return tuple(self._taken[action] for action in range(self._actions))

    def record_first_hits(self, bits: int, state_id: int) -> None:
        """Record the state for each of the claim bits that was not set before."""
        for bit in set_bits(bits & ~self.context[SearchField.STATE_BITS_HIT]):
            self._first[bit] = state_id
        self.context[SearchField.STATE_BITS_HIT] |= bits

    def first_states(self) -> dict[int, int]:
        """Return the id of the first state for each state bit that was set."""
        return {bit: self._first[bit] for bit in set_bits(self.context[SearchField.STATE_BITS_HIT])}

    def first_steps(self) -> dict[int, tuple[int, int]]:
        """Return the source's id and the packed target for each step bit that was set."""
        return {
            bit: (
                self._step_before[bit],
                state_store.read_state(self._step_after.address, bit, self.words),
            )
            for bit in set_bits(self.context[SearchField.STEP_BITS_HIT])
        }


# --- The BFS tree in about three bits a state: parent ids in unary code, with a select index.
#
# States are expanded in the order of their ids, so parent ids never decrease.  The state `i` with
# the parent `p` sets bit `i + p + 1` of a bit vector, and an initial state sets bit `i`.  The
# parent then follows from the position of the `i`-th set bit, as in the upper half of an Elias-Fano
# code.  The position is sampled at regular ids.  A second bit vector flags the excluded states.


def _tree_sizes(states: int) -> tuple[int, int, int]:
    """Return the bytes of the parent bits, the samples and the excluded bits of `states` states."""
    return (
        (2 * states // _SCAN_BITS + 1) * _SCAN_WORDS * WORD_BYTES,
        ((states >> PARENT_SAMPLE_SHIFT) + 1) * WORD_BYTES,
        (states // 64 + 1) * WORD_BYTES,
    )


class SearchTree:
    """The parent of each state, and whether it is excluded.  Only compiled code adds states."""

    def __init__(self, max_states: int) -> None:
        self.parent_bits, self.samples, self.excluded_bits = map(Region, _tree_sizes(max_states))

    def is_excluded(self, state_id: int) -> bool:
        """Return whether a constraint excludes the state."""
        word, bit = divmod(state_id, 64)
        return bool(state_store.read_state(self.excluded_bits.address, word, 1) >> bit & 1)

    def parent(self, state_id: int) -> int | None:
        """Return the parent of a stored state, or `None` for an initial state."""
        sample, rank = divmod(state_id, 1 << PARENT_SAMPLE_SHIFT)
        position = state_store.read_state(self.samples.address, sample, 1)
        while True:
            block, offset = divmod(position, _SCAN_BITS)
            bits = state_store.read_state(self.parent_bits.address, block, _SCAN_WORDS) >> offset
            if rank < bits.bit_count():
                break
            rank -= bits.bit_count()
            position += _SCAN_BITS - offset
        position += _select(bits, rank)
        return None if position == state_id else position - state_id - 1

    def copy_from(self, other: SearchTree, states: int) -> None:
        """Copy a tree of `states` states into this empty one."""
        targets = self.parent_bits, self.samples, self.excluded_bits
        sources = other.parent_bits, other.samples, other.excluded_bits
        for target, source, size in zip(targets, sources, _tree_sizes(states), strict=True):
            ctypes.memmove(target.address, source.address, size)


def _select(bits: int, rank: int) -> int:
    """Return the position of the set bit that has `rank` set bits below it."""
    positions = range(bits.bit_length())
    return bisect_right(positions, rank, key=lambda last: (bits & (2 << last) - 1).bit_count())
