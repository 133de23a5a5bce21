"""Read which branches compiled actions take: in a whole search, or in the steps of one state.

See `abi.branches` for the table that they write to.
"""

from __future__ import annotations

import ctypes
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from typing import Final

from modelcheck.engines.model import Branch, BranchRun
from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.branches import LOG_ENTRY_WORDS, BranchField, is_of_taken_step
from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.native.jit.compiler import Kernel
from modelcheck.engines.native.search.state_store import WORD_BYTES, read_state

_NEVER: Final = (1 << WORD_BITS) - 1
"""The address of the first state of a branch that has not been taken."""
_MAX_TRACED_STEPS: Final = 1 << 14
_LOG_ENTRIES_PER_STEP: Final = 8
"""A step has an entry for each word with a hit.  If the log is full, later steps show no branch."""


class _BranchTable:
    """The memory that the table of a kernel, or of another tier of it, refers to."""

    def __init__(self, kernel: Kernel) -> None:
        address = kernel.branch_table_address
        self.words = ctypes.c_uint64.from_address(address).value if address else 0
        self.all_branches = (1 << self.words * WORD_BITS) - 1
        self._blank = b"\xff" * (self.words * WORD_BITS * WORD_BYTES)
        self._first_states = ctypes.create_string_buffer(self._blank, len(self._blank))

    def fields(self, kernel: Kernel) -> ctypes.Array[ctypes.c_uint64]:
        return (ctypes.c_uint64 * BranchField.PENDING).from_address(kernel.branch_table_address)

    @contextmanager
    def recording(self, kernel: Kernel, pending: int) -> Generator[None]:
        """Record the branches in the bitset `pending`, during the calls in the block."""
        size = self.words * WORD_BYTES
        words = kernel.branch_table_address + BranchField.PENDING * WORD_BYTES
        self.fields(kernel)[BranchField.FIRST_STATES] = ctypes.addressof(self._first_states)
        ctypes.memmove(words, pending.to_bytes(size, "little"), size)
        try:
            yield
        finally:
            ctypes.memset(words, 0, size)

    def take_hits(self) -> dict[int, int]:
        """Return the least address of a state for each branch that was hit, and forget them."""
        data = self._first_states.raw
        if data == self._blank:
            return {}
        ctypes.memmove(self._first_states, self._blank, len(data))
        addresses = memoryview(data).cast("Q")
        return {branch: address for branch, address in enumerate(addresses) if address != _NEVER}


class WitnessRecorder:
    """Finds the first state of a search in which each branch is taken."""

    def __init__(self, kernel: Kernel, *, is_on: bool) -> None:
        self._table, self._state_bytes = _BranchTable(kernel), kernel.words * WORD_BYTES
        self._pending = self._table.all_branches if is_on else 0
        self.states: list[int] = []
        """The ids of the witnesses."""

    @contextmanager
    def recording(self, kernel: Kernel) -> Generator[None]:
        """Enclose a time slice of the search.  Other callers of `expand` must not record."""
        if not self._pending:
            yield
            return
        with self._table.recording(kernel, self._pending):
            yield

    def collect(self, store_address: int, expanded: int) -> None:
        """Accept the hits of a slice, which has expanded all states before the id `expanded`."""
        found: set[int] = set()
        for branch, address in self._table.take_hits().items():
            state_id = (address - store_address) // self._state_bytes
            # A worker may have run ahead, and a state that it skipped may take the branch too.
            if 0 <= state_id <= expanded:
                self._pending &= ~(1 << branch)
                found.add(state_id)
        self.states += sorted(found)


class BranchTracer:
    """Expands single states, with all probes switched on."""

    def __init__(self, kernel: Kernel) -> None:
        self._kernel, self._table = kernel, _BranchTable(kernel)
        self._allocate(64)

    def _allocate(self, capacity: int) -> None:
        self._capacity = capacity
        self._targets = (ctypes.c_uint64 * (capacity * self._kernel.words))()
        self._actions = (ctypes.c_uint16 * capacity)()
        entries = _LOG_ENTRIES_PER_STEP * capacity + self._table.words
        self._log = (ctypes.c_uint64 * (entries * LOG_ENTRY_WORDS))()

    def runs(self, state: int) -> list[BranchRun]:
        """Return the steps of a packed state in order, and then one run for all disabled steps.

        The list is empty if there are too many, or the Python engine must expand the state.
        """
        words, targets = self._kernel.words, ctypes.addressof(self._targets)
        count, entries, hits = self._expand(state.to_bytes(words * WORD_BYTES, "little"))
        if count == kernel_structs.BUFFER_FULL and self._capacity < _MAX_TRACED_STEPS:
            self._allocate(4 * self._capacity)
            return self.runs(state)
        if count < 0:
            return []
        branches: list[set[Branch]] = [set() for _ in range(count)]
        for address, word, bits in entries:
            position = (address - targets) // (words * WORD_BYTES)
            if 0 <= position < count:  # and not a step that the guard of a timeout has tried
                numbers = (word * WORD_BITS + bit for bit in _set_bits(bits))
                branches[position].update(Branch(number, is_taken=True) for number in numbers)
        runs = [
            BranchRun(self._actions[position], read_state(targets, position, words), taken)
            for position, taken in enumerate(branches)
        ]
        disabled = {Branch(hit, is_taken=False) for hit in hits if not is_of_taken_step(hit)}
        return [*runs, BranchRun(None, None, disabled)]

    def _expand(self, state: bytes) -> tuple[int, Iterator[tuple[int, int, int]], dict[int, int]]:
        """Return the result of `expand`, the entries of the log, and all hits."""
        table, fields = self._table, self._table.fields(self._kernel)
        start = ctypes.addressof(self._log)
        fields[BranchField.LOG_CURSOR] = start
        fields[BranchField.LOG_END] = start + ctypes.sizeof(self._log)
        try:
            with table.recording(self._kernel, table.all_branches):
                count = self._kernel.expand(state, self._targets, self._actions, self._capacity)
        finally:
            fields[BranchField.LOG_END] = 0
        log = self._log[: (fields[BranchField.LOG_CURSOR] - start) // WORD_BYTES]
        return count, zip(log[0::3], log[1::3], log[2::3], strict=True), table.take_hits()


def _set_bits(bits: int) -> Iterator[int]:
    while bits:
        yield (bits & -bits).bit_length() - 1
        bits &= bits - 1
