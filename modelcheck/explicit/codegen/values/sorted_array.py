"""Emit a fixed-capacity sorted array, for small sets over large domains.

A bitset needs one bit per value of the element type. Where that type is large and the set is small,
an array of ranks takes its place.
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value


class SortedArray:
    """Emits a sorted array of integers. Exceeding its capacity bails out."""

    def __init__(self, emitter: FunctionEmitter, capacity: int) -> None:
        self._emitter, self._builder, self._most = emitter, emitter.builder, capacity
        zero = llvm.Constant(llvm.integer(32), 0)
        array = emitter.variable(llvm.array(I64, max(1, capacity)))
        self._numbers = self._builder.gep(array, [zero, zero])
        self._count = emitter.variable(I64)
        self._builder.store(emitter.number(0), self._count)

    def count(self) -> Value:
        return self._builder.load(self._count)

    def at(self, index: Value) -> Value:
        """Load the element at `index`, which must be below `length()`."""
        return self._builder.load(self._address(index))

    def _address(self, index: Value) -> Value:
        return self._builder.gep(self._numbers, [index])

    def add(self, number: Value, *, again: bool = False) -> None:
        """Insert an integer in order. A duplicate is dropped unless `allow_duplicates`."""
        emitter, builder = self._emitter, self._builder
        smaller, is_present = emitter.variable(I64), emitter.variable(I1)
        builder.store(emitter.number(0), smaller)
        builder.store(emitter.false(), is_present)
        count = self.count()

        def compare(index: Value) -> None:
            other = self.at(index)
            is_less = builder.zext(builder.icmp_unsigned("<", other, number), I64)
            builder.store(builder.add(builder.load(smaller), is_less), smaller)
            is_same = builder.icmp_unsigned("==", other, number)
            builder.store(builder.or_(builder.load(is_present), is_same), is_present)

        emitter.count_up(count, compare)
        with emitter.where(emitter.true() if again else builder.not_(builder.load(is_present))):
            emitter.slow_unless(builder.icmp_unsigned("<", count, emitter.number(self._most)))
            index = builder.load(smaller)

            def shift_up(shifted: Value) -> None:
                target = builder.sub(count, shifted)
                before = self.at(builder.sub(target, emitter.number(1)))
                builder.store(before, self._address(target))

            emitter.count_up(builder.sub(count, index), shift_up)
            builder.store(number, self._address(index))
            builder.store(builder.add(count, emitter.number(1)), self._count)

    def each(self, body: Callable[[Value], None], *, descending: bool = False) -> None:
        """Emit a loop over the elements."""
        count = self.count()
        last = self._builder.sub(count, self._emitter.number(1))

        def visit(index: Value) -> None:
            body(self.at(self._builder.sub(last, index) if descending else index))

        self._emitter.count_up(count, visit)
