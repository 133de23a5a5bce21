"""Move the states of an interrupted search into a wider layout, so that the search can go on.

A state keeps its id and its parent.  It is re-encoded and canonicalised again, because the
representative of an orbit depends on the layout.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from typing import Final, Protocol

from modelcheck.engines.native.abi.kernel_structs import SearchField
from modelcheck.engines.native.abi.packing import unpack_state
from modelcheck.engines.native.abi.state_layout import Layout
from modelcheck.engines.native.capacities.widening import require_capacity
from modelcheck.engines.native.jit.compiler import Kernel
from modelcheck.engines.native.jit.tiered_compilation import load_reencoding
from modelcheck.engines.native.search.array_store import ArrayStateStore
from modelcheck.engines.native.search.interface import Checkpoint, SearchResult
from modelcheck.engines.native.search.state_store import WORD_BYTES
from modelcheck.host.cache import Cache
from modelcheck.ir.module import Module
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

_BATCH_WORDS: Final = 1 << 16
"""The size of the states of one native call; limits are polled between calls."""


class _Pool(Protocol):
    def __call__(self, *calls: Callable[[], int]) -> list[int]: ...


@frozen(eq=False)
class Resumption:
    """A search in the layout `old` that goes on with `compiled`, a wider form of `declared`."""

    search: SearchResult
    checkpoint: Checkpoint
    old: Layout
    declared: Module
    compiled: Module
    cache: Cache

    def move_states(
        self,
        store: ArrayStateStore,
        kernel: Kernel,
        run: _Pool,
        workers: int,
        poll: Callable[[], None],
    ) -> None:
        """Fill the empty `store` and release the old one, which is intact if this raises.

        Raises: `LayoutOverflow` if a state does not fit, as when a dense set has become sparse;
        `MemoryError`; whatever `poll` raises.
        Cost: about that of generating one successor for each state.
        """
        from modelcheck.engines.native.codegen.state_access import compile_reencoding  # slow

        source, count = self.search.arrays, self.search.arrays.stored_count
        capacity = source.context[SearchField.CAPACITY]
        if not (store.grow_table(capacity) or store.grow_table(count)):
            raise MemoryError
        text = str(compile_reencoding(self.old, self.compiled))
        reencode = load_reencoding(text, count, self.cache)

        def convert(start: int, stop: int) -> int:
            reached = reencode(source.states_address, store.states_address, start, stop)
            if kernel.recanonicalise is not None:
                kernel.recanonicalise(store.context_address, start, reached)
            return reached

        ranges = _batches(count, max(1, _BATCH_WORDS // store.words))
        while group := list(islice(ranges, workers)):
            ends = run(*(partial(convert, *batch) for batch in group))
            for (start, stop), reached in zip(group, ends, strict=True):
                if reached < stop:
                    self._raise_overflow(source.state(reached))
                kernel.rehash(store.context_address, start, stop)
            poll()
        targets = source.step_targets_address, store.step_targets_address
        for bit, (_, target) in self.search.first_steps.items():
            if reencode(*targets, bit, bit + 1) == bit:
                self._raise_overflow(target)
            if kernel.canonical is not None:
                kernel.canonical(store.step_targets_address + bit * store.words * WORD_BYTES)
        store.copy_search_tree(source)
        source.release()

    def _raise_overflow(self, state: int) -> None:
        values = unpack_state(state, self.old)
        require_capacity(self.compiled, zip(self.declared.fields, values, strict=True))
        message = "a state that fits the wider layout cannot be re-encoded"
        raise InternalError(message)


def _batches(count: int, size: int) -> Iterator[tuple[int, int]]:
    return ((start, min(start + size, count)) for start in range(0, count, size))
