"""Emit a fixed-capacity sorted array, for small sets over large domains.

A set has a bit for each value of its elements' type; where that has very many, and few of them are
there at a time, an array of their numbers does what a set would.
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value


class SortedArray:
    """Writes an array of numbers, smaller ones first; more than `most` are for the class."""

    def __init__(self, emitter: FunctionEmitter, most: int) -> None:
        """Begin without numbers."""
        self._emitter, self._builder, self._most = emitter, emitter.builder, most
        zero = llvm.Constant(llvm.integer(32), 0)
        array = emitter.variable(llvm.array(I64, max(1, most)))
        self._numbers = self._builder.gep(array, [zero, zero])
        self._count = emitter.variable(I64)
        self._builder.store(emitter.number(0), self._count)

    def count(self) -> Value:
        """Give how many there are."""
        return self._builder.load(self._count)

    def at(self, place: Value) -> Value:
        """Give the number at a place, which is below the count."""
        return self._builder.load(self._address(place))

    def _address(self, place: Value) -> Value:
        return self._builder.gep(self._numbers, [place])

    def add(self, number: Value, *, again: bool = False) -> None:
        """Put a number in its place; one that is there already only if it may be there `again`."""
        emitter, builder = self._emitter, self._builder
        smaller, is_there = emitter.variable(I64), emitter.variable(I1)
        builder.store(emitter.number(0), smaller)
        builder.store(emitter.false(), is_there)
        count = self.count()

        def compare(place: Value) -> None:
            other = self.at(place)
            is_less = builder.zext(builder.icmp_unsigned("<", other, number), I64)
            builder.store(builder.add(builder.load(smaller), is_less), smaller)
            is_same = builder.icmp_unsigned("==", other, number)
            builder.store(builder.or_(builder.load(is_there), is_same), is_there)

        emitter.count_up(count, compare)
        with emitter.where(emitter.true() if again else builder.not_(builder.load(is_there))):
            emitter.slow_unless(builder.icmp_unsigned("<", count, emitter.number(self._most)))
            place = builder.load(smaller)

            def move(done: Value) -> None:
                to = builder.sub(count, done)
                before = self.at(builder.sub(to, emitter.number(1)))
                builder.store(before, self._address(to))

            emitter.count_up(builder.sub(count, place), move)
            builder.store(number, self._address(place))
            builder.store(builder.add(count, emitter.number(1)), self._count)

    def each(self, body: Callable[[Value], None], *, descending: bool = False) -> None:
        """Write a loop over the numbers, the last one first if `descending`."""
        count = self.count()
        last = self._builder.sub(count, self._emitter.number(1))

        def look(place: Value) -> None:
            body(self.at(self._builder.sub(last, place) if descending else place))

        self._emitter.count_up(count, look)
