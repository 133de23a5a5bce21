"""Backjump over the choices of a closed guard when the rest of the step is disabled.

    require(self.verify(oneof(a), oneof(b)))        passes
    require(self.round < limit)                     fails, and would for every other choice

The choice vector is an odometer, which advances its last digit. If a disabled step has made no
choice since the guard, dropping the guard's digits advances the choice before them instead. Only
disabled runs are skipped, so the successors, their order and their number stay the same.
See `guard_hoisting.is_closed_guard`.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from modelcheck.engines.native.abi.kernel_structs import CHOICE_COUNT
from modelcheck.engines.native.llvm.emitter import FunctionEmitter, Value


class ChoicePruner:
    """Tracks, in one action's function, the digits of the last closed guards that have passed."""

    def __init__(self, emitter: FunctionEmitter, choices: Value) -> None:
        """Start with no digits.  Requires: the emitter is at the start of the function."""
        self._emitter, self._count = emitter, emitter.element(choices, CHOICE_COUNT)
        self._start, self._end = emitter.variable(0), emitter.variable(0)

    @contextmanager
    def closed_guard(self) -> Generator[None]:
        """Enclose the code of a closed guard, which falls through only if it passes."""
        builder = self._emitter.builder
        start = self._count_without_guards()  # Adjacent guards share one range of digits.
        yield
        builder.store(start, self._start)
        builder.store(builder.load(self._count), self._end)

    def emit_backjump(self) -> None:
        """Emit the code with which a disabled step drops the digits that it did not depend on."""
        self._emitter.builder.store(self._count_without_guards(), self._count)

    def _count_without_guards(self) -> Value:
        """Emit the number of choices so far, without those of the closed guards at their end."""
        builder = self._emitter.builder
        count = builder.load(self._count)
        ends_in_guard = builder.icmp_unsigned("==", count, builder.load(self._end))
        return builder.select(ends_in_guard, builder.load(self._start), count)
