"""Cardinality and packed bit width of types, in saturating arithmetic."""

from __future__ import annotations

from functools import reduce
from typing import Final

from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    Type,
    UnionType,
)

SATURATION_LIMIT: Final = 1 << 62
"""Sizes and cardinalities are exact up to here, and no larger than this."""


def cardinality(type_: Type) -> int:
    """Give how many values the type has, at most `SATURATION_LIMIT`.

    A type without bounds has as many as fit.
    """
    return min(_count(type_), SATURATION_LIMIT)


def _count(type_: Type) -> int:
    match type_:
        case NeverType():
            return 0
        case TupleType() | IterableType():
            return SATURATION_LIMIT
        case NoneType():
            return 1
        case BoolType():
            return 2
        case IntType(low=int() as low, high=int() as high):
            return high - low + 1
        case IntType():
            return SATURATION_LIMIT
        case EnumType(members=members):
            return len(members)
        case SortType(size=size):
            return size
        case RecordType(fields=fields):
            return reduce(_product, (cardinality(part) for _, part in fields), 1)
        case UnionType(options=options):
            return sum(map(cardinality, options))
        case MapType(key=key, value=value):
            return _power(cardinality(value) + 1, cardinality(key))
        case _:
            return (
                SATURATION_LIMIT
                if bit_width(type_) >= SATURATION_LIMIT.bit_length()
                else 1 << bit_width(type_)
            )


def _product(left: int, right: int) -> int:
    return min(left * right, SATURATION_LIMIT)


def _power(base: int, exponent: int) -> int:
    if base == 1:
        return 1
    return (
        SATURATION_LIMIT
        if exponent >= SATURATION_LIMIT.bit_length()
        else min(base**exponent, SATURATION_LIMIT)
    )


def bit_width(type_: Type) -> int:
    """Give the bits that a value of the type takes, at most `SATURATION_LIMIT`.

    A set takes a bit for each value that it could hold, a map a value and a bit for each key,
    a list its largest length times an element and the length itself.
    A type without bounds takes as many as fit.
    """
    match type_:
        case SetType(element=element):
            return cardinality(element)
        case MapType(key=key, value=value):
            return _product(cardinality(key), bit_width(value) + 1)
        case BagType(element=element, max_count=most):
            return _product(
                cardinality(element), SATURATION_LIMIT if most is None else most.bit_length()
            )
        case ListType(element=element, max_length=most):
            if most is None:
                return SATURATION_LIMIT
            return min(_product(bit_width(element), most) + most.bit_length(), SATURATION_LIMIT)
        case RecordType(fields=fields):
            return min(sum(bit_width(part) for _, part in fields), SATURATION_LIMIT)
        case UnionType(options=options):
            tag = (len(options) - 1).bit_length()
            return tag + max(bit_width(option) for option in options)
        case IntType(low=int() as low, high=int() as high):
            return (high - low).bit_length()
        case _:
            return (cardinality(type_) - 1).bit_length() if cardinality(type_) else 0
