"""Find the first hidden deadlock among the candidates that the kernel flagged.

The hidden deadlocks are the greatest set of candidate states that is closed under steps.
"""

from __future__ import annotations

import ctypes
from collections.abc import Iterable
from functools import partial
from itertools import islice
from typing import Final

from modelcheck.engines.native.abi.kernel_structs import ACTION_ID_BITS
from modelcheck.engines.native.jit.compiler import compile_module, load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec
from modelcheck.engines.native.llvm.binding import binding
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.native.search.memory import Region
from modelcheck.engines.native.search.state_store import WORD_BYTES, U64Array, read_state
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python import hidden_deadlock
from modelcheck.limits import AdviceBudget

_MAX_SUCCESSORS: Final = 1 << 12

_BATCH_SIZE: Final = 1 << 10
"""The number of states per native call, which no limit can interrupt."""

NATIVE_THRESHOLD = 1 << 12
"""From this many candidates on, the fixpoint is computed in native code."""


def first_hidden_deadlock(
    result: SearchResult, code: CompiledSpec, budget: AdviceBudget
) -> int | None:
    """Return the id of the first hidden deadlock, in time linear in the candidates' steps.

    A state whose successors overflow the buffer, or whose expansion bails out, is never reported.
    """
    always, final = result.always_enabled, code.bits.masks(None).final
    if not can_hide_deadlock(final, result.first_states, result.action_counts, always):
        return None
    candidates = islice(result.store.hidden_deadlock_candidates(), NATIVE_THRESHOLD)
    if sum(1 for _ in candidates) == NATIVE_THRESHOLD:
        _prune_to_fixpoint(result, code, final, budget)
        first = next(result.store.hidden_deadlock_candidates(), None)
    else:
        first = _first_hidden_deadlock_in_python(result, code, final)
    if first is None or final:
        return first
    return first if has_progress_cycle(result.states(), code, always) else None


def can_hide_deadlock(
    final: int, bits_hit: Iterable[int], action_counts: Iterable[int], always_enabled: int
) -> bool:
    """Return whether a final state was reached, or an action taken that is not always enabled."""
    return any(final >> bit & 1 for bit in bits_hit) or any(
        taken and not always_enabled >> action & 1 for action, taken in enumerate(action_counts)
    )


def has_progress_cycle(states: Iterable[int], code: CompiledSpec, always_enabled: int) -> bool:
    """Return whether the leading states have a cycle of actions that are not always enabled."""
    stepper = SingleStepper(code)
    progress_graph = {
        state: {
            code.canonicalise(after)
            for action, after in stepper.successors(state)
            if after != state and not always_enabled >> action & 1
        }
        for state in islice(states, hidden_deadlock.CYCLE_SEARCH_LIMIT)
    }
    return hidden_deadlock.has_cycle(progress_graph)


def _first_hidden_deadlock_in_python(
    result: SearchResult, code: CompiledSpec, final: int
) -> int | None:
    """Compute the fixpoint in Python, and return its first state."""
    stepper, always = SingleStepper(code), result.always_enabled
    ids: dict[int, int] = {}
    successors: dict[int, set[int]] = {}
    for index in result.store.hidden_deadlock_candidates():
        state = result.state(index)
        edges = stepper.successors(state)
        idle = (always >> action & 1 or (final and after == state) for action, after in edges)
        if edges and all(idle) and not stepper.claim_bits(state) & final:
            ids[state], successors[state] = index, {code.canonicalise(after) for _, after in edges}
    return min((ids[state] for state in hidden_deadlock.closed_subset(successors)), default=None)


class SingleStepper:
    """Calls the compiled functions of a spec on one state at a time."""

    def __init__(self, code: CompiledSpec) -> None:
        self._kernel, self._words = code.kernel, code.layout.words
        self._out = U64Array(self._words * _MAX_SUCCESSORS)
        self._actions = (ctypes.c_uint16 * _MAX_SUCCESSORS)()

    def claim_bits(self, state: int) -> int:
        """Return the claim bits of a packed state; the result is negative on a bailout."""
        return self._kernel.judge(self._bytes(state))

    def successors(self, state: int) -> list[tuple[int, int]]:
        """Return the (action id, successor) edges of a packed state; none if `expand` fails."""
        out = self._out.address
        count = self._kernel.expand(self._bytes(state), out, self._actions, _MAX_SUCCESSORS)
        return [(self._actions[n], read_state(out, n, self._words)) for n in range(count)]

    def _bytes(self, state: int) -> bytes:
        return state.to_bytes(self._words * WORD_BYTES, "little")


def _prune_to_fixpoint(
    result: SearchResult, code: CompiledSpec, final: int, budget: AdviceBudget
) -> None:
    """Unflag all candidates but the hidden deadlocks: a greatest fixpoint, in native code."""
    # seldom needed
    from modelcheck.engines.native.kernel.pruning import PruningField, pruning_module

    kernel, words, stored = result.kernels[-1], code.layout.words, result.arrays.stored_count
    has_canonical = kernel.canonical is not None
    for name in ("expand", "judge", *(["canonical"] if has_canonical else [])):
        binding.add_symbol(name, kernel.engine.get_function_address(name))
    module = pruning_module(words, kernel.id_format, _MAX_SUCCESSORS, has_canonical=has_canonical)
    entry = load_function(load_objects([compile_module(str(module), OptLevel.LIGHT)]), "prune", 5)
    edges, id_bytes = result.generated + 1, kernel.id_format.bytes
    regions = {
        PruningField.SUCCESSORS: Region(_MAX_SUCCESSORS * words * WORD_BYTES),
        PruningField.ACTIONS: Region(_MAX_SUCCESSORS * ACTION_ID_BITS // 8),
        PruningField.FIRST_EDGES: Region(stored * WORD_BYTES),
        PruningField.NEXT_EDGES: Region(edges * WORD_BYTES),
        PruningField.SOURCES: Region(edges * id_bytes),
        PruningField.STACK: Region(stored * id_bytes),
    }
    context = U64Array(len(PruningField))
    for field, region in regions.items():
        context[field] = region.address
    prune = partial(entry, result.arrays.context_address, context.address, final)
    steps = 0
    for begin in reversed(range(0, stored, _BATCH_SIZE)):
        budget.count(steps)  # before the next batch, so that a finished pass is never discarded
        steps = prune(begin, min(begin + _BATCH_SIZE, stored))
