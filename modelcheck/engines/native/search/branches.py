"""Read which branches compiled actions take: in a whole search, or in the steps of one state.

See `abi.branches` for the table that they write to.
"""

from __future__ import annotations

import ctypes
from collections.abc import Generator
from contextlib import contextmanager
from typing import Final

from modelcheck.engines.model import Branch, BranchRun
from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.branches import BranchField
from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.native.jit.compiler import Kernel
from modelcheck.engines.native.search.state_store import WORD_BYTES, read_state

_NEVER: Final = (1 << WORD_BITS) - 1
"""The address of the first state of a branch that has not been taken."""
_MAX_TRACED_STEPS: Final = 1 << 14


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
        self._step_words = self._table.fields(kernel)[BranchField.STEP_WORDS]
        self._capacity = 64

    def runs(self, state: int) -> list[BranchRun]:
        """Return the steps of a packed state in order, and then one run with all the state's hits.

        The list is empty if there are too many, or the Python engine must expand the state.
        """
        kernel, table, capacity = self._kernel, self._table, self._capacity
        source = state.to_bytes(kernel.words * WORD_BYTES, "little")
        targets = (ctypes.c_uint64 * (capacity * kernel.words))()
        actions = (ctypes.c_uint16 * capacity)()
        log = (ctypes.c_uint64 * (capacity * self._step_words))()
        table.fields(kernel)[BranchField.LOG] = ctypes.addressof(log)
        try:
            with table.recording(kernel, table.all_branches):
                count = kernel.expand(source, targets, actions, capacity)
        finally:
            table.fields(kernel)[BranchField.LOG] = 0
        if count == kernel_structs.BUFFER_FULL and capacity < _MAX_TRACED_STEPS:
            self._capacity *= 4
            return self.runs(state)
        if count < 0:
            return []
        runs: list[BranchRun] = []
        for position, action in enumerate(actions[:count]):
            target = read_state(ctypes.addressof(targets), position, kernel.words)
            hits = read_state(ctypes.addressof(log), position, self._step_words)
            runs.append(BranchRun(action, target, _branches_of_step(action, hits)))
        return [
            *runs,
            BranchRun(None, None, {Branch(hit, is_taken=False) for hit in table.take_hits()}),
        ]


def _branches_of_step(action: int, hits: int) -> set[Branch]:
    probes = (probe for probe in range(hits.bit_length()) if hits >> probe & 1)
    return {Branch((action, probe), is_taken=True) for probe in (None, *probes)}
