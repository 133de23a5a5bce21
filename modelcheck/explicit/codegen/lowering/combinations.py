"""Emit subset unranking, by size and then lexicographically, from binomial coefficients.

    subsets([a, b, c])     {}, {a}, {b}, {c}, {a, b}, {a, c}, {b, c}, {a, b, c}

Smaller ones come first, and of one size those whose first member comes first; so each is found
without those before it: `comb(n, k)` subsets of n elements have k members, and k in n of these
the first element.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeAlias

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.containers import with_bit
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    load,
    store,
    zeroed_variable,
)
from modelcheck.ir.types import SetType

MAX_ELEMENTS: Final = 39
"""Of how many elements the subsets are counted: those of more have too many to be visited."""

_SizeCallback: TypeAlias = Callable[[Value, Value, Value], None]
"""Writes what is done for a size, given how many subsets have it, and whether it is asked for."""


class SubsetUnranker:
    """Writes the subsets of elements that are added, one by one, in their order."""

    def __init__(self, emitter: FunctionEmitter, type_: SetType) -> None:
        """Begin without elements; `type_` is that of the subsets."""
        self._emitter, self._builder = emitter, emitter.builder
        self._type = type_
        zero = llvm.Constant(llvm.integer(32), 0)
        array = self._emitter.variable(llvm.array(I64, MAX_ELEMENTS))
        self._numbers = self._builder.gep(array, [zero, zero])
        self._count = self._variable(0)
        self._least: Value = self._emitter.number(0)
        self._most: Value = self._emitter.number(MAX_ELEMENTS)

    def _variable(self, value: int) -> Value:
        variable = self._emitter.variable(I64)
        self._builder.store(self._emitter.number(value), variable)
        return variable

    def add(self, number: Value) -> None:
        """Add the element with this number, which is not there yet; slow where there are `MOST`."""
        count = self._builder.load(self._count)
        self._emitter.slow_unless(
            self._builder.icmp_unsigned("<", count, self._emitter.number(MAX_ELEMENTS))
        )
        self._builder.store(number, self._builder.gep(self._numbers, [count]))
        self._builder.store(self._builder.add(count, self._emitter.number(1)), self._count)

    def bound(self, least: Value, most: Value | None) -> None:
        """Leave only subsets with `least` to `most` members."""
        self._least = least
        self._most = self._most if most is None else most

    def total(self) -> Value:
        """Give how many subsets there are."""
        total = self._variable(0)

        def add(_: Value, ways: Value, is_asked: Value) -> None:
            more = self._builder.select(is_asked, ways, self._emitter.number(0))
            self._builder.store(self._builder.add(self._builder.load(total), more), total)

        self._each_size(add)
        return self._builder.load(total)

    def at(self, place: Value) -> TypedValue:
        """Give the subset at a place, which is below the total."""
        builder, number = self._builder, self._emitter.number
        rest, left, ways = self._variable(0), self._variable(0), self._variable(1)
        builder.store(place, rest)
        is_found = self._emitter.variable(I1)
        builder.store(self._emitter.false(), is_found)

        def look(size: Value, of_size: Value, is_asked: Value) -> None:
            open_ = builder.and_(is_asked, builder.not_(builder.load(is_found)))
            now = builder.load(rest)
            is_it = builder.and_(open_, builder.icmp_unsigned("<", now, of_size))
            is_past = builder.and_(open_, builder.not_(is_it))
            builder.store(builder.select(is_it, size, builder.load(left)), left)
            builder.store(builder.select(is_it, of_size, builder.load(ways)), ways)
            builder.store(builder.select(is_past, builder.sub(now, of_size), now), rest)
            builder.store(builder.or_(builder.load(is_found), is_it), is_found)

        self._each_size(look)
        chosen = zeroed_variable(self._emitter, self._type)
        count = builder.load(self._count)

        def ask(at: Value) -> None:
            now, wanted, all_ways = builder.load(rest), builder.load(left), builder.load(ways)
            with_it = builder.udiv(builder.mul(all_ways, wanted), builder.sub(count, at))
            is_in = builder.icmp_unsigned("<", now, with_it)
            without = builder.sub(all_ways, with_it)
            builder.store(builder.select(is_in, now, builder.sub(now, with_it)), rest)
            builder.store(builder.select(is_in, with_it, without), ways)
            with self._emitter.where(is_in):
                builder.store(builder.sub(wanted, number(1)), left)
                member = builder.load(builder.gep(self._numbers, [at]))
                store(
                    self._emitter,
                    with_bit(self._emitter, load(self._emitter, chosen), member),
                    chosen,
                )

        self._emitter.count_up(count, ask)
        return load(self._emitter, chosen)

    def _each_size(self, body: _SizeCallback) -> None:
        """Write a loop over sizes, `body` given how many subsets have one, and if it is asked."""
        builder, number = self._builder, self._emitter.number
        ways, count = self._variable(1), builder.load(self._count)

        def look(size: Value) -> None:
            now, more = builder.load(ways), builder.add(size, number(1))
            is_asked = builder.and_(
                builder.icmp_signed("<=", self._least, size),
                builder.icmp_signed("<=", size, self._most),
            )
            body(size, now, is_asked)
            builder.store(builder.udiv(builder.mul(now, builder.sub(count, size)), more), ways)

        self._emitter.count_up(builder.add(count, number(1)), look)
