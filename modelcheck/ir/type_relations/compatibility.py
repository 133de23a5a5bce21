"""Assignability and comparability of types."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import (
    NEVER,
    BagType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    SortType,
    StrType,
    TupleType,
    Type,
    UnionType,
)


def is_assignable(source: Type, target: Type) -> bool:
    """Return whether a value of type `source` may be used where `target` is expected.

    Bounds are ignored: an out-of-bounds value is an evaluation error at run time.
    """
    # NOTE(pairs-in-lists): when matching a tuple, pyright narrows the remaining pairs of classes
    # after each `case`, which can take seconds; with a list it does not.
    match [source, target]:
        case NeverType(), _:
            return True
        case UnionType(options), _:
            return all(is_assignable(member, target) for member in options)
        case _, UnionType(options):
            return any(is_assignable(source, member) for member in options)
        case (IntType(), IntType()) | (StrType(), StrType()):
            return True
        case SetType() as source_arg, SetType() as target_arg:
            return source_arg.frozen == target_arg.frozen and is_assignable(
                source_arg.element, target_arg.element
            )
        case MapType() as source_arg, MapType() as target_arg:
            return (
                source_arg.frozen == target_arg.frozen
                and source_arg.default == target_arg.default
                and source_arg.is_ordered == target_arg.is_ordered
                and is_assignable(source_arg.key, target_arg.key)
                and is_assignable(source_arg.value, target_arg.value)
            )
        case ListType() as source_arg, ListType() as target_arg:
            return (
                source_arg.kind is target_arg.kind
                and source_arg.maxlen == target_arg.maxlen
                and is_assignable(source_arg.element, target_arg.element)
            )
        case BagType(element=source_arg), BagType(element=target_arg):
            return is_assignable(source_arg, target_arg)
        case IterableType(element=source_arg), IterableType(element=target_arg):
            return is_assignable(source_arg, target_arg)
        case TupleType(items), TupleType(others):
            return len(items) == len(others) and all(map(is_assignable, items, others))
        case RecordType(name, source_arg), RecordType(other, target_arg) if name == other:
            return all(
                is_assignable(a, b) for (_, a), (_, b) in zip(source_arg, target_arg, strict=True)
            )
        case _:
            return source == target


def is_comparable(left: Type, right: Type) -> bool:
    """Return whether `left == right` can be true for some values."""
    if isinstance(left, UnionType) or isinstance(right, UnionType):
        pairs = ((a, b) for a in union_members(left) for b in union_members(right))
        return any(is_comparable(a, b) for a, b in pairs)
    if isinstance(left, SetType) and isinstance(right, SetType):
        return is_comparable(left.element, right.element)
    if isinstance(left, ListType) and isinstance(right, ListType) and left.maxlen != right.maxlen:
        return is_comparable(replace(left, maxlen=right.maxlen), right)
    if isinstance(left, MapType) and isinstance(right, MapType):
        same_kind = left.frozen == right.frozen
        return (
            same_kind
            and is_comparable(left.key, right.key)
            and is_comparable(left.value, right.value)
        )
    return is_assignable(left, right) or is_assignable(right, left) or NEVER in {left, right}


def is_consistent(left: Type, right: Type) -> bool:
    """Return whether some value could have both types, ignoring bounds."""
    match [left, right]:
        case (NeverType(), _) | (_, NeverType()):
            return True
        case UnionType(options), _:
            return any(is_consistent(member, right) for member in options)
        case _, UnionType(options):
            return any(is_consistent(left, member) for member in options)
        case (EnumType(left_arg), EnumType(right_arg)) | (SortType(left_arg), SortType(right_arg)):
            return left_arg == right_arg
        case RecordType(name, fields), RecordType(other_name, others):
            pairs = zip(fields, others, strict=False)
            return name == other_name and all(is_consistent(a, b) for (_, a), (_, b) in pairs)
        case (
            (SetType(left_arg), SetType(right_arg))
            | (ListType(left_arg), ListType(right_arg))
            | (BagType(left_arg), BagType(right_arg))
            | (IterableType(left_arg), IterableType(right_arg))
        ):
            return is_consistent(left_arg, right_arg)
        case MapType(left_key, left_arg), MapType(right_key, right_arg):
            return is_consistent(left_key, right_key) and is_consistent(left_arg, right_arg)
        case TupleType(left_arg), TupleType(right_arg):
            return len(left_arg) == len(right_arg) and all(map(is_consistent, left_arg, right_arg))
        case _:
            return type(left) is type(right)
