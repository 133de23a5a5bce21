"""Shift the values of monotonic sorts, and measure the shift of a lasso's cycle."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir import types as ty
from modelcheck.ir.monotonic import monotonic_sorts, sorts_in
from modelcheck.ir.values import BagValue, MapValue, Record, Value

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Parameter
    from modelcheck.ir.types import MonotonicSort, Type
    from modelcheck.semantics.trace import Binding, State, Trace

    Amounts: TypeAlias = Mapping[MonotonicSort, int]
    """What is added to the values of each sort; a missing sort stays as it is."""


def shift_value(value: Value, type_: Type, amounts: Amounts) -> Value:
    """Return a value of the declared type `type_` with `amounts` added to its monotonic parts."""
    return _map_counters(value, type_, lambda sort, number: number + amounts.get(sort, 0))


def shift_state(module: Module, state: State, amounts: Amounts) -> State:
    """Return the fields of `module`, shifted.  Further values of `state` are dropped."""
    pairs = zip(module.fields, state, strict=False)
    return tuple(shift_value(value, field.type, amounts) for field, value in pairs)


def shift_binding(parameters: Iterable[Parameter], binding: Binding, amounts: Amounts) -> Binding:
    """Return a binding of the leading `parameters`, shifted."""
    pairs = zip(parameters, binding, strict=False)
    return tuple(
        (name, shift_value(value, parameter.type, amounts)) for parameter, (name, value) in pairs
    )


def counters_in(value: Value, type_: Type, sort: MonotonicSort) -> list[int]:
    """Return the values of `sort` within a value of the declared type `type_`."""
    found: list[int] = []

    def record(its_sort: MonotonicSort, number: int) -> int:
        if its_sort == sort:
            found.append(number)
        return number

    _map_counters(value, type_, record)
    return found


def binding_sorts(parameters: Iterable[Parameter], values: Iterable[Value]) -> set[MonotonicSort]:
    """Return the monotonic sorts of which these arguments contain a value."""
    return {
        sort
        for parameter, value in zip(parameters, values, strict=False)
        for sort in sorts_in(parameter.type)
        if counters_in(value, parameter.type, sort)
    }


def state_base(module: Module, state: State, sort: MonotonicSort) -> int:
    """Return the least value of `sort` in a state, rounded down to a multiple of the period."""
    pairs = zip(module.fields, state, strict=False)
    least = min(
        (n for field, value in pairs for n in counters_in(value, field.type, sort)), default=0
    )
    return least - least % sort.period


def cycle_shift(module: Module, trace: Trace, start: int) -> dict[MonotonicSort, int]:
    """Return how far each sort that rises does so from step `start` to the end of the trace."""
    first, last = trace.steps[start].state or (), trace.steps[-1].state or ()
    rises = {
        sort: state_base(module, last, sort) - state_base(module, first, sort)
        for sort in monotonic_sorts(module)
    }
    return {sort: rise for sort, rise in rises.items() if rise > 0}


def _map_counters(value: Value, type_: Type, apply: Callable[[MonotonicSort, int], int]) -> Value:
    """Apply a function to the monotonic parts.  A value of another type is returned unchanged."""

    def inner(part: Value, its_type: Type) -> Value:
        return _map_counters(part, its_type, apply)

    match type_, value:
        case ty.IntType(sort=sort), int() if sort is not None and not isinstance(value, bool):
            return apply(sort, value)
        case ty.UnionType(options), _:  # the options are disjoint, so at most one applies
            for option in options:
                value = inner(value, option)
            return value
        case ty.RecordType(name, fields), Record() if name == value.type_name:
            parts = zip(value.values, fields, strict=True)
            return replace(value, values=tuple(inner(part, item) for part, (_, item) in parts))
        case ty.SetType(element), frozenset():
            return frozenset(inner(item, element) for item in value)
        case ty.ListType(element), tuple() if sorts_in(element):
            return tuple(inner(item, element) for item in value)
        case ty.MapType(key, item), MapValue(items):
            return MapValue((inner(k, key), inner(v, item)) for k, v in items)
        case ty.BagType(element), BagValue(counts):
            return BagValue((inner(item, element), count) for item, count in counts)
        case _:
            return value
