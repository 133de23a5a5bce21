"""Find the first hidden deadlock among the candidates that the kernel flagged."""

from __future__ import annotations

import ctypes
from itertools import islice
from typing import TYPE_CHECKING

from modelcheck.explicit.abi.layout import WORD_BITS
from modelcheck.explicit.abi.search_context import MAX_TRACKED_ACTIONS
from modelcheck.explicit.vacuity.hidden_deadlock import (
    CYCLE_SEARCH_LIMIT,
    closed_subset,
    has_cycle,
)

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec
    from modelcheck.explicit.search.interface import SearchResult

_MAX_SUCCESSORS = 1 << 12

NATIVE_THRESHOLD = 1 << 12
"""So many states are looked at by compiled code."""


def first_hidden_deadlock(found: SearchResult, code: CompiledSpec, final: int) -> int | None:
    """Give the number of the first state at rest; `final` are the bits of `judge` that say so.

    A state with more steps than there is room for, or that compiled code leaves alone, is none.
    """
    steps = _SingleStepper(code)

    def is_always(action: int) -> bool:
        return action < MAX_TRACKED_ACTIONS and bool(found.always >> action & 1)

    is_reached = any(final >> bit & 1 for bit in found.first)
    if not is_reached and all(is_always(at) for at, taken in enumerate(found.taken) if taken):
        return None
    if sum(1 for _ in islice(found.store.resting(), NATIVE_THRESHOLD)) == NATIVE_THRESHOLD:
        from modelcheck.explicit.vacuity.native_fixpoint import (
            prune_to_fixpoint,  # is seldom needed
        )

        prune_to_fixpoint(found, code, final)
        first = next(found.store.resting(), None)
    else:
        first = _first_in_python(found, code, steps, final, is_always)
    if first is None or final:
        return first
    others = {
        state: {
            code.canonical(after)
            for action, after in steps.of(state)
            if after != state and not is_always(action)
        }
        for state in islice(found.states(), CYCLE_SEARCH_LIMIT)
    }
    return first if has_cycle(others) else None


def _first_in_python(
    found: SearchResult,
    code: CompiledSpec,
    steps: _SingleStepper,
    final: int,
    is_always: Callable[[int], bool],
) -> int | None:
    """Give the first state at rest by looking at each that was noted."""
    numbers: dict[int, int] = {}
    leads: dict[int, set[int]] = {}
    for index in found.store.resting():
        state = found.state(index)
        ways = steps.of(state)
        idle = (is_always(action) or (final and after == state) for action, after in ways)
        if ways and all(idle) and not steps.judge(state) & final:
            numbers[state], leads[state] = index, {code.canonical(after) for _, after in ways}
    return min((numbers[state] for state in closed_subset(leads)), default=None)


class _SingleStepper:
    """The functions of a compiled spec, called for one state at a time."""

    def __init__(self, code: CompiledSpec) -> None:
        self._words = code.layout.words
        address = code.kernel.engine.get_function_address
        pointer, number = ctypes.c_void_p, ctypes.c_int64
        expanding = ctypes.CFUNCTYPE(number, pointer, pointer, pointer, number)
        self._expand = expanding(address("expand"))
        self._judge = ctypes.CFUNCTYPE(ctypes.c_uint64, pointer)(address("judge"))
        self._state = (ctypes.c_uint64 * self._words)()
        self._out = (ctypes.c_uint64 * (self._words * _MAX_SUCCESSORS))()
        self._actions = (ctypes.c_uint16 * _MAX_SUCCESSORS)()

    def judge(self, state: int) -> int:
        """Give what is said of a packed state."""
        said: int = self._judge(self._put(state))
        return said

    def of(self, state: int) -> list[tuple[int, int]]:
        """Give the action of each step from a packed state, and where it leads."""
        out, size = ctypes.addressof(self._out), self._words * WORD_BITS // 8
        count = self._expand(
            self._put(state), out, ctypes.addressof(self._actions), _MAX_SUCCESSORS
        )
        return [
            (self._actions[at], int.from_bytes(ctypes.string_at(out + at * size, size), "little"))
            for at in range(count)
        ]

    def _put(self, state: int) -> int:
        size = self._words * WORD_BITS // 8
        address = ctypes.addressof(self._state)
        ctypes.memmove(address, state.to_bytes(size, "little"), size)
        return address
