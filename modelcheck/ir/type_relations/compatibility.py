"""Assignability and comparability of types."""

from __future__ import annotations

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
    TupleType,
    Type,
    UnionType,
)


def is_assignable(source: Type, target: Type) -> bool:
    """Tell whether a value of `source` may stand where `target` is expected.

    Bounds do not count: a value that leaves them is an error of the run that leads there.
    """
    # NOTE(pairs-in-lists): of a tuple, pyright works out which pairs of kinds are left after each
    # `case`, which can take seconds; of a list it does not.
    match [source, target]:
        case NeverType(), _:
            return True
        case UnionType(options), _:
            return all(is_assignable(option, target) for option in options)
        case _, UnionType(options):
            return any(is_assignable(source, option) for option in options)
        case IntType(), IntType():
            return True
        case SetType() as mine, SetType() as theirs:
            return mine.frozen == theirs.frozen and is_assignable(mine.element, theirs.element)
        case MapType() as mine, MapType() as theirs:
            return (
                mine.frozen == theirs.frozen
                and is_assignable(mine.key, theirs.key)
                and is_assignable(mine.value, theirs.value)
            )
        case ListType(element=mine), ListType(element=theirs):
            return is_assignable(mine, theirs)
        case BagType(element=mine), BagType(element=theirs):
            return is_assignable(mine, theirs)
        case IterableType(element=mine), IterableType(element=theirs):
            return is_assignable(mine, theirs)
        case TupleType(items), TupleType(others):
            return len(items) == len(others) and all(map(is_assignable, items, others))
        case RecordType(name, mine), RecordType(other, theirs) if name == other:
            return all(is_assignable(a, b) for (_, a), (_, b) in zip(mine, theirs, strict=True))
        case _:
            return source == target


def is_comparable(left: Type, right: Type) -> bool:
    """Tell whether `left == right` could be true for some values."""
    if isinstance(left, UnionType) or isinstance(right, UnionType):
        pairs = ((a, b) for a in union_members(left) for b in union_members(right))
        return any(is_comparable(a, b) for a, b in pairs)
    if isinstance(left, SetType) and isinstance(right, SetType):
        return is_comparable(left.element, right.element)
    if isinstance(left, MapType) and isinstance(right, MapType):
        same_kind = left.frozen == right.frozen
        return (
            same_kind
            and is_comparable(left.key, right.key)
            and is_comparable(left.value, right.value)
        )
    return is_assignable(left, right) or is_assignable(right, left) or NEVER in {left, right}


def is_consistent(one: Type, other: Type) -> bool:
    """Tell whether some value could be of both types; bounds are left out."""
    match [one, other]:
        case (NeverType(), _) | (_, NeverType()):
            return True
        case UnionType(options), _:
            return any(is_consistent(option, other) for option in options)
        case _, UnionType(options):
            return any(is_consistent(one, option) for option in options)
        case (EnumType(mine), EnumType(theirs)) | (SortType(mine), SortType(theirs)):
            return mine == theirs
        case RecordType(name, fields), RecordType(name_too, others):
            pairs = zip(fields, others, strict=False)
            return name == name_too and all(is_consistent(a, b) for (_, a), (_, b) in pairs)
        case (
            (SetType(mine), SetType(theirs))
            | (ListType(mine), ListType(theirs))
            | (BagType(mine), BagType(theirs))
            | (IterableType(mine), IterableType(theirs))
        ):
            return is_consistent(mine, theirs)
        case MapType(my_key, mine), MapType(their_key, theirs):
            return is_consistent(my_key, their_key) and is_consistent(mine, theirs)
        case TupleType(mine), TupleType(theirs):
            return len(mine) == len(theirs) and all(map(is_consistent, mine, theirs))
        case _:
            return type(one) is type(other)
