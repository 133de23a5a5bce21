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
        self._emitter, self._builder, self._capacity = emitter, emitter.builder, capacity
        zero = llvm.Constant(llvm.integer(32), 0)
        array = emitter.alloca(llvm.array(I64, max(1, capacity)))
        self._elements = self._builder.gep(array, [zero, zero])
        self._count = emitter.alloca(I64)
        self._builder.store(emitter.constant(0), self._count)

    def length(self) -> Value:
        return self._builder.load(self._count)

    def element_at(self, index: Value) -> Value:
        """Load the element at `index`, which must be below `length()`."""
        return self._builder.load(self._element_address(index))

    def _element_address(self, index: Value) -> Value:
        return self._builder.gep(self._elements, [index])

    def insert(self, number: Value, *, allow_duplicates: bool = False) -> None:
        """Insert an integer in order. A duplicate is dropped unless `allow_duplicates`."""
        emitter, builder = self._emitter, self._builder
        smaller, is_present = emitter.alloca(I64), emitter.alloca(I1)
        builder.store(emitter.constant(0), smaller)
        builder.store(emitter.false(), is_present)
        count = self.length()

        def compare(index: Value) -> None:
            other = self.element_at(index)
            is_less = builder.zext(builder.icmp_unsigned("<", other, number), I64)
            builder.store(builder.add(builder.load(smaller), is_less), smaller)
            is_same = builder.icmp_unsigned("==", other, number)
            builder.store(builder.or_(builder.load(is_present), is_same), is_present)

        emitter.for_range(count, compare)
        with emitter.if_then(
            emitter.true() if allow_duplicates else builder.not_(builder.load(is_present))
        ):
            emitter.bail_out_unless(
                builder.icmp_unsigned("<", count, emitter.constant(self._capacity))
            )
            index = builder.load(smaller)

            def shift_up(shifted: Value) -> None:
                target = builder.sub(count, shifted)
                before = self.element_at(builder.sub(target, emitter.constant(1)))
                builder.store(before, self._element_address(target))

            emitter.for_range(builder.sub(count, index), shift_up)
            builder.store(number, self._element_address(index))
            builder.store(builder.add(count, emitter.constant(1)), self._count)

    def for_each(self, body: Callable[[Value], None], *, descending: bool = False) -> None:
        """Emit a loop over the elements."""
        count = self.length()
        last = self._builder.sub(count, self._emitter.constant(1))

        def visit(index: Value) -> None:
            body(self.element_at(self._builder.sub(last, index) if descending else index))

        self._emitter.for_range(count, visit)
