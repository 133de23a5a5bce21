"""Infer finite types for values whose declared types have no bounds.

    dict[int, list[int]]   with   {0: [7], 2: []}   gives   dict[0..2, list[int, at most 1]]

The encoding needs a bound on every list, and on every integer in a set element or a dict key.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.types import (
    BagType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
)
from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.semantics.interpreter.domains import is_instance


def infer_bounds(
    type_: Type, values: Sequence[Value], *, bounds_integers: bool, is_exact: bool = False
) -> Type:
    """Return `type_` with each missing bound replaced by one that `values` respect.

    Integers outside set elements and keys get bounds only with `bounds_integers`.  Unless
    `is_exact`, bounds are rounded up to a power of two; those inside keys never are, since the size
    of the encoding is exponential in them.
    """
    if is_bounded(type_):
        return type_

    def part(inner: Type, parts: Sequence[Value]) -> Type:
        return infer_bounds(inner, parts, bounds_integers=bounds_integers, is_exact=is_exact)

    def key(inner: Type, keys: Sequence[Value]) -> Type:
        return infer_bounds(inner, keys, bounds_integers=True, is_exact=True)

    match type_:
        case IntType() if bounds_integers:
            numbers = [each for each in values if isinstance(each, int)]
            return _integer_bounds(type_, numbers, is_exact=is_exact)
        case RecordType(fields=fields):
            records = [each for each in values if isinstance(each, Record)]
            inferred = (
                (name, part(inner, [each.values[index] for each in records]))
                for index, (name, inner) in enumerate(fields)
            )
            return replace(type_, fields=tuple(inferred))
        case UnionType(options):
            return UnionType(
                tuple(
                    part(of, [each for each in values if is_instance(each, of)]) for of in options
                )
            )
        case SetType(element):
            members = [member for each in values if isinstance(each, frozenset) for member in each]
            return replace(type_, element=key(element, members))
        case MapType():
            items = [item for each in values if isinstance(each, MapValue) for item in each.items]
            return replace(
                type_,
                key=key(type_.key, [each for each, _ in items]),
                value=part(type_.value, [each for _, each in items]),
            )
        case BagType(element):
            counts = [item for each in values if isinstance(each, BagValue) for item in each.counts]
            return replace(type_, element=key(element, [each for each, _ in counts]))
        case ListType(element, max_length):
            lists = [each for each in values if isinstance(each, tuple)]
            if max_length is None:
                max_length = max(map(len, lists), default=0)
                max_length = max_length if is_exact else _round_up(max_length)
            elements = [item for each in lists for item in each]
            return replace(type_, element=part(element, elements), max_length=max_length)
        case _:
            return type_


def _integer_bounds(type_: IntType, numbers: Sequence[int], *, is_exact: bool) -> IntType:
    default = next((each for each in (type_.low, type_.high) if each is not None), 0)
    low, high = min(numbers, default=default), max(numbers, default=default)
    if not is_exact:
        low, high = -_round_up(-low), _round_up(high + 1) - 1
    low = low if type_.low is None else type_.low
    high = high if type_.high is None else type_.high
    # A value that violates the declared bound must not make the range empty.
    return IntType(min(low, high), high) if type_.low is None else IntType(low, max(low, high))


def _round_up(number: int) -> int:
    """Return the least power of two that is at least `number`, or 0 if that is not positive."""
    return 1 << (number - 1).bit_length() if number > 0 else 0
