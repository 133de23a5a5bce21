"""Decide whether two types overlap under CPython equality.

NOTE(records-are-tuples): `NamedTuple`s compare as tuples, regardless of their class.  In a set of
`Request | Reply`, records of different classes could be equal, so the members of a union must be
disjoint.
"""

from __future__ import annotations

from itertools import combinations, product

from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import (
    INT,
    STR,
    BagType,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    ListKind,
    ListType,
    MapType,
    RecordType,
    SetType,
    StrType,
    Type,
    UnionType,
    is_dict_record,
)
from modelcheck.ir.values import is_tuple


def may_compare_equal(left: Type, right: Type) -> bool:
    """Return whether some value of `left` equals some value of `right` in CPython."""
    match [left, right]:
        case (UnionType(options), other) | (other, UnionType(options)):
            return any(may_compare_equal(option, other) for option in options)
        case RecordType() as left_record, RecordType() as other if (
            left_record.by_class or other.by_class
        ):
            return left_record.name == other.name
        case RecordType(fields=left_fields), RecordType(fields=right_fields):
            return len(left_fields) == len(right_fields) and all(
                may_compare_equal(a, b)
                for (_, a), (_, b) in zip(left_fields, right_fields, strict=True)
            )
        case (RecordType() as record, ListType() as items) | (
            ListType() as items,
            RecordType() as record,
        ):
            return items.kind is ListKind.TUPLE and not record.by_class
        case (RecordType() as record, MapType() | BagType()) | (
            MapType() | BagType(),
            RecordType() as record,
        ):
            return is_dict_record(record)
        case (IntType() as number, BoolType()) | (BoolType(), IntType() as number):
            return _range_contains(number, 0) or _range_contains(number, 1)
        case IntType(low, high), IntType(other_low, other_high):
            return not (_is_known_less(high, other_low) or _is_known_less(other_high, low))
        case (SetType(), SetType()) | (MapType(), MapType()) | (ListType(), ListType()):
            return True  # the empty collections are equal
        case StrType() | ListType(kind=ListKind.STR), StrType() | ListType(kind=ListKind.STR):
            return True
        case (EnumType(values=(value, *_)), other) | (other, EnumType(values=(value, *_))):
            return may_compare_equal(other, STR if isinstance(value, str) else INT)
        case _:
            return left == right


def _range_contains(type_: IntType, number: int) -> bool:
    return not (_is_known_less(number, type_.low) or _is_known_less(type_.high, number))


def _is_known_less(high: int | None, low: int | None) -> bool:
    return high is not None and low is not None and high < low


def overlapping_members(type_: Type) -> tuple[Type, Type] | None:
    """Return two overlapping members of a union within `type_`, or `None`.

    Two integer or string types do not count: a value in both is the same value.
    """
    match type_:
        case UnionType(options):
            pairs = combinations(options, 2)
            return next((pair for pair in pairs if _is_ambiguous_pair(*pair)), None)
        case SetType(element) | ListType(element) | BagType(element) | IterableType(element):
            return overlapping_members(element)
        case MapType(key, value):
            return overlapping_members(key) or overlapping_members(value)
        case RecordType(name, fields) if is_tuple(name):
            return next(filter(None, (overlapping_members(each) for _, each in fields)), None)
        case _:
            return None


def _is_ambiguous_pair(left: Type, right: Type) -> bool:
    both = type(left) is type(right) and isinstance(left, IntType | StrType)
    return not both and is_overlapping(left, right)


def is_overlapping(left: Type, right: Type) -> bool:
    """Return whether the types share equal values or instances, and so cannot form a union."""
    match [left, right]:
        case (IntType(), BoolType()) | (BoolType(), IntType()):
            return True  # `isinstance(True, int)`, regardless of bounds
        case _:
            return may_compare_equal(left, right)


def overlapping_operands(left: Type, right: Type) -> tuple[Type, Type] | None:
    """Return two distinct types, one from each side, whose values can be equal, or `None`.

    In CPython, values of unrelated types can be equal: `S(1) == T(1)` and `1 == True`.
    """
    pairs = product(union_members(left), union_members(right))
    return next(
        (overlap for pair in pairs if (overlap := _find_overlapping_pair(*pair)) is not None), None
    )


def _find_overlapping_pair(left: Type, right: Type) -> tuple[Type, Type] | None:
    match [left, right]:
        case ListType(kind=kind), ListType(kind=other_kind) if kind is not other_kind:
            return left, right  # the back ends would compare their elements
        case (
            (IntType(), BoolType())
            | (BoolType(), IntType())
            | (RecordType() | StrType(), ListType())
            | (ListType(), RecordType() | StrType())
            | (RecordType(), MapType() | BagType())
            | (MapType() | BagType(), RecordType())
        ):
            return (left, right) if may_compare_equal(left, right) else None
        case (EnumType(values=(_, *_)), _) | (_, EnumType(values=(_, *_))) if left != right:
            return (left, right) if may_compare_equal(left, right) else None
        case RecordType(name=name), RecordType(name=other) if name != other:
            return (left, right) if may_compare_equal(left, right) else None
        case RecordType(fields=left_arg), RecordType(fields=right_arg):
            inner = ((a, b) for (_, a), (_, b) in zip(left_arg, right_arg, strict=False))
        case (
            (SetType(left_arg), SetType(right_arg))
            | (ListType(left_arg), ListType(right_arg))
            | (BagType(left_arg), BagType(right_arg))
        ):
            inner = iter([(left_arg, right_arg)])
        case MapType(left_key, left_arg), MapType(right_key, right_arg):
            inner = iter([(left_key, right_key), (left_arg, right_arg)])
        case _:
            return None
    return next(
        (overlap for pair in inner if (overlap := overlapping_operands(*pair)) is not None), None
    )
