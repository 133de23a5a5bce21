"""Erase, widen and narrow the bounds of types."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import (
    INT,
    STR,
    BagType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    StrType,
    Type,
    UnionType,
    tuple_type,
)
from modelcheck.ir.values import is_tuple


def erase_bounds(type_: Type) -> Type:
    """Return `type_` without bounds, as for a local: only state fields are bounded."""
    match type_:
        case IntType():
            return INT
        case StrType():
            return STR
        case SetType(element=element):
            return replace(type_, element=erase_bounds(element))
        case ListType(element=element):
            return replace(type_, element=erase_bounds(element), max_length=None)
        case BagType(element=element):
            return BagType(erase_bounds(element))
        case MapType(key=key, value=value):
            return replace(type_, key=erase_bounds(key), value=erase_bounds(value))
        case UnionType(options=options):
            members = tuple(dict.fromkeys(map(erase_bounds, options)))
            return members[0] if len(members) == 1 else UnionType(members)
        case RecordType(name, fields) if is_tuple(name):  # named records keep their bounds
            return tuple_type(tuple(erase_bounds(each) for _, each in fields))
        case _:
            return type_


def widen(before: Type, after: Type) -> Type:
    """Return `after` without the bounds that differ from those of `before`."""
    if before == after:
        return after
    match before, after:
        case IntType(), IntType():
            low = after.low if before.low == after.low else None
            return IntType(low, after.high if before.high == after.high else None)
        case SetType(), SetType():
            return SetType(widen(before.element, after.element), frozen=after.frozen)
        case ListType(), ListType():
            max_length = after.max_length if before.max_length == after.max_length else None
            element = widen(before.element, after.element)
            return replace(after, element=element, max_length=max_length)
        case MapType(), MapType():
            key = widen(before.key, after.key)
            return MapType(key, widen(before.value, after.value), frozen=after.frozen)
        case BagType(), BagType():
            max_count = after.max_count if before.max_count == after.max_count else None
            return BagType(widen(before.element, after.element), max_count)
        case RecordType(), RecordType() if before.name == after.name:
            pairs = zip(before.fields, after.fields, strict=True)
            return replace(after, fields=tuple((name, widen(a, b)) for (name, a), (_, b) in pairs))
        case UnionType(), UnionType() if len(before.options) == len(after.options):
            return UnionType(tuple(map(widen, before.options, after.options)))
        case _:
            return after


def narrow_union(declared: Type, target: Type) -> Type:
    """Return the members of `declared` that match the unbounded type `target`."""
    matching = [
        member
        for member in union_members(declared)
        if any(same_erased_type(member, wanted) for wanted in union_members(target))
    ]
    if isinstance(target, IntType) and len(matching) > 1:
        return target
    return matching[0] if len(matching) == 1 else UnionType(tuple(matching)) if matching else target


def same_erased_type(left: Type, right: Type) -> bool:
    """Return whether two union members differ at most in their bounds."""
    if isinstance(left, RecordType) and isinstance(right, RecordType):
        return left.name == right.name
    return left == right or (
        type(left) is type(right)
        and isinstance(left, IntType | StrType | SetType | MapType | ListType | BagType)
    )


def max_size(type_: Type) -> int | None:
    """Return the maximum number of elements in a value of the type; `None` if unbounded."""
    match type_:
        case ListType(max_length=max_length):
            return max_length
        case SetType(element=element) | MapType(key=element):
            count = cardinality(element) if not isinstance(element, NeverType) else 0
            return None if count >= SATURATION_LIMIT else count
        case BagType(element=element, max_count=count):
            distinct = max_size(SetType(element))
            return None if distinct is None or count is None else distinct * count
        case IterableType(element=element):
            return None
        case _:
            return None


def max_bound(left: int | None, right: int | None) -> int | None:
    """Return the larger of two bounds; `None` means unbounded."""
    return None if left is None or right is None else max(left, right)


def add_bounds(left: int | None, right: int | None) -> int | None:
    """Return the sum of two bounds; `None` means unbounded."""
    return None if left is None or right is None else left + right
