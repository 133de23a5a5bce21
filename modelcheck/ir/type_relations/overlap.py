"""Decide whether two types overlap under CPython equality.

NOTE(records-are-tuples): `NamedTuple`s compare as tuples, whatever their names.  In a set of
`Request | Reply` two records of different classes could be taken for each other; so a union
may only have types that no value can be in two of.
"""

from __future__ import annotations

from itertools import combinations, product

from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import (
    BagType,
    BoolType,
    IntType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
)


def may_compare_equal(left: Type, right: Type) -> bool:
    """Tell whether some value of `left` equals some value of `right` in CPython."""
    match [left, right]:
        case (UnionType(options), other) | (other, UnionType(options)):
            return any(may_compare_equal(option, other) for option in options)
        case RecordType() as one, RecordType() as other if one.by_class or other.by_class:
            return one.name == other.name
        case RecordType(fields=mine), RecordType(fields=theirs):
            return len(mine) == len(theirs) and all(
                may_compare_equal(a, b) for (_, a), (_, b) in zip(mine, theirs, strict=True)
            )
        case (IntType() as number, BoolType()) | (BoolType(), IntType() as number):
            return _has(number, 0) or _has(number, 1)
        case IntType(low, high), IntType(other_low, other_high):
            return not (_below(high, other_low) or _below(other_high, low))
        case (SetType(), SetType()) | (MapType(), MapType()) | (ListType(), ListType()):
            return True  # the empty one, if nothing else
        case _:
            return left == right


def _has(type_: IntType, number: int) -> bool:
    return not (_below(number, type_.low) or _below(type_.high, number))


def _below(high: int | None, low: int | None) -> bool:
    return high is not None and low is not None and high < low


def overlapping_members(type_: Type) -> tuple[Type, Type] | None:
    """Give two types of a union in `type_` that values do not tell apart; `None` if there are none.

    Two types of integers are no such pair: what is in both is the same value.
    """
    match type_:
        case UnionType(options):
            pairs = combinations(options, 2)
            return next((pair for pair in pairs if _is_confused(*pair)), None)
        case SetType(element) | ListType(element) | BagType(element) | IterableType(element):
            return overlapping_members(element)
        case MapType(key, value):
            return overlapping_members(key) or overlapping_members(value)
        case _:
            return None


def _is_confused(left: Type, right: Type) -> bool:
    both = isinstance(left, IntType) and isinstance(right, IntType)
    return not both and is_overlapping(left, right)


def is_overlapping(left: Type, right: Type) -> bool:
    """Tell whether a union must not have both: some values are equal, or of both classes."""
    match [left, right]:
        case (IntType(), BoolType()) | (BoolType(), IntType()):
            return True  # `isinstance(True, int)`, whatever the bounds
        case _:
            return may_compare_equal(left, right)


def overlapping_operands(left: Type, right: Type) -> tuple[Type, Type] | None:
    """Give two types, one of each side, whose values CPython takes for each other; else `None`.

    Values that are compared need no type in common to be equal: `S(1) == T(1)`, and `1 == True`.
    """
    pairs = product(union_members(left), union_members(right))
    return next((found for pair in pairs if (found := _confused_pair(*pair)) is not None), None)


def _confused_pair(left: Type, right: Type) -> tuple[Type, Type] | None:
    match [left, right]:
        case (IntType(), BoolType()) | (BoolType(), IntType()):
            return (left, right) if may_compare_equal(left, right) else None
        case RecordType(name=name), RecordType(name=other) if name != other:
            return (left, right) if may_compare_equal(left, right) else None
        case RecordType(fields=mine), RecordType(fields=theirs):
            inner = ((a, b) for (_, a), (_, b) in zip(mine, theirs, strict=False))
        case (
            (SetType(mine), SetType(theirs))
            | (ListType(mine), ListType(theirs))
            | (BagType(mine), BagType(theirs))
        ):
            inner = iter([(mine, theirs)])
        case MapType(my_key, mine), MapType(their_key, theirs):
            inner = iter([(my_key, their_key), (mine, theirs)])
        case _:
            return None
    return next(
        (found for pair in inner if (found := overlapping_operands(*pair)) is not None), None
    )
