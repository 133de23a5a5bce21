"""Emit subset unranking, by size and then lexicographically, from binomial coefficients.

    subsets([a, b, c])     {}, {a}, {b}, {c}, {a, b}, {a, c}, {b, c}, {a, b, c}

A subset is computed directly from its index: `comb(n, k)` subsets of n elements have k members,
and a fraction k/n of these contain the first element.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from modelcheck.explicit.abi.bailouts import MAX_SUBSET_ELEMENTS, Bailout
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.cells import load_entry
from modelcheck.explicit.codegen.values.containers import with_bit
from modelcheck.explicit.codegen.values.entries import with_entry
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    load_variable,
    store_variable,
    zeroed_variable,
)
from modelcheck.ir.types import SetType

_SizeCallback: TypeAlias = Callable[[Value, Value, Value], None]
"""Emits a loop body, given a size, its number of subsets and whether it is within bounds."""


class SubsetUnranker:
    """Emits code that counts and unranks the subsets of an ordered list of elements."""

    def __init__(self, emitter: FunctionEmitter, type_: SetType) -> None:
        """Start with no elements; `type_` is the type of the subsets."""
        self._emitter, self._builder = emitter, emitter.builder
        self._type = type_
        self._array: TypedValue | None = None
        zero = llvm.Constant(llvm.integer(32), 0)
        array = self._emitter.alloca(llvm.array(I64, MAX_SUBSET_ELEMENTS))
        self._ranks = self._builder.gep(array, [zero, zero])
        self._count = self._new_variable(0)
        self._min_size: Value = self._emitter.constant(0)
        self._max_size: Value = self._emitter.constant(MAX_SUBSET_ELEMENTS)

    def _new_variable(self, value: int) -> Value:
        variable = self._emitter.alloca(I64)
        self._builder.store(self._emitter.constant(value), variable)
        return variable

    def add(self, element_rank: Value) -> None:
        """Append a new element, by rank; bail out beyond `MAX_SUBSET_ELEMENTS`."""
        count = self._builder.load(self._count)
        self._emitter.bail_out_unless(
            self._builder.icmp_unsigned("<", count, self._emitter.constant(MAX_SUBSET_ELEMENTS)),
            Bailout.SUBSETS,
        )
        self._builder.store(element_rank, self._builder.gep(self._ranks, [count]))
        self._builder.store(self._builder.add(count, self._emitter.constant(1)), self._count)

    def add_array(self, elements: TypedValue) -> None:
        """Take all the elements from a boxed collection, whose indexes then serve as ranks."""
        self._array = elements
        self._emitter.for_range(elements.parts[0], self.add)

    def _with_member(self, subset: TypedValue, member: Value) -> TypedValue:
        if self._array is None:
            return with_bit(self._emitter, subset, member)
        return with_entry(self._emitter, subset, load_entry(self._emitter, self._array, member))

    def restrict_size(self, min_size: Value, max_size: Value | None) -> None:
        """Keep only the subsets with `min_size` to `max_size` members."""
        self._min_size = min_size
        self._max_size = self._max_size if max_size is None else max_size

    def subset_count(self) -> Value:
        total = self._new_variable(0)

        def add(_: Value, binomial: Value, in_bounds: Value) -> None:
            increment = self._builder.select(in_bounds, binomial, self._emitter.constant(0))
            self._builder.store(self._builder.add(self._builder.load(total), increment), total)

        self._for_each_size(add)
        return self._builder.load(total)

    def subset_at(self, index: Value) -> TypedValue:
        """Emit the subset at `index`, which must be below `subset_count()`."""
        builder, constant = self._builder, self._emitter.constant
        rest, members_left, binomial = (
            self._new_variable(0),
            self._new_variable(0),
            self._new_variable(1),
        )
        builder.store(index, rest)
        is_found = self._emitter.alloca(I1)
        builder.store(self._emitter.false(), is_found)

        def find_size(size: Value, of_size: Value, in_bounds: Value) -> None:
            is_candidate = builder.and_(in_bounds, builder.not_(builder.load(is_found)))
            offset = builder.load(rest)
            is_match = builder.and_(is_candidate, builder.icmp_unsigned("<", offset, of_size))
            is_past = builder.and_(is_candidate, builder.not_(is_match))
            builder.store(builder.select(is_match, size, builder.load(members_left)), members_left)
            builder.store(builder.select(is_match, of_size, builder.load(binomial)), binomial)
            builder.store(builder.select(is_past, builder.sub(offset, of_size), offset), rest)
            builder.store(builder.or_(builder.load(is_found), is_match), is_found)

        self._for_each_size(find_size)
        chosen = zeroed_variable(self._emitter, self._type)
        count = builder.load(self._count)

        def decide_element(position: Value) -> None:
            offset, wanted, candidates = (
                builder.load(rest),
                builder.load(members_left),
                builder.load(binomial),
            )
            with_it = builder.udiv(builder.mul(candidates, wanted), builder.sub(count, position))
            is_in = builder.icmp_unsigned("<", offset, with_it)
            without = builder.sub(candidates, with_it)
            builder.store(builder.select(is_in, offset, builder.sub(offset, with_it)), rest)
            builder.store(builder.select(is_in, with_it, without), binomial)
            with self._emitter.if_then(is_in):
                builder.store(builder.sub(wanted, constant(1)), members_left)
                member = builder.load(builder.gep(self._ranks, [position]))
                store_variable(
                    self._emitter,
                    self._with_member(load_variable(self._emitter, chosen), member),
                    chosen,
                )

        self._emitter.for_range(count, decide_element)
        return load_variable(self._emitter, chosen)

    def _for_each_size(self, body: _SizeCallback) -> None:
        builder, constant = self._builder, self._emitter.constant
        binomial, count = self._new_variable(1), builder.load(self._count)

        def visit_size(size: Value) -> None:
            current, next_size = builder.load(binomial), builder.add(size, constant(1))
            in_bounds = builder.and_(
                builder.icmp_signed("<=", self._min_size, size),
                builder.icmp_signed("<=", size, self._max_size),
            )
            body(size, current, in_bounds)
            builder.store(
                builder.udiv(builder.mul(current, builder.sub(count, size)), next_size), binomial
            )

        self._emitter.for_range(builder.add(count, constant(1)), visit_size)
