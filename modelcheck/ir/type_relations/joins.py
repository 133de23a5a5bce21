"""Joins (least upper bounds) of types, with three treatments of integer bounds.

                     0..3 and 2..5   list[0..3] and list[2..5]
`interval_join`      0..5            list[0..5]
`assignable_join`    0..5            list[2..5]
`unbounded_join`     int             list[int]
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from modelcheck.ir.type_relations.accessors import item_types, string_types, union_members
from modelcheck.ir.type_relations.bounds import max_bound, same_erased_type
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.types import (
    INT,
    NONE,
    STR,
    BagType,
    IntType,
    IterableType,
    ListKind,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    StrType,
    TupleType,
    Type,
    UnionType,
    tuple_type,
)
from modelcheck.ir.values import is_tuple


def interval_join(left: Type, right: Type) -> Type:
    """Return the least type that contains both, with the hull of their bounds."""
    match left, right:
        case (NeverType(), other) | (other, NeverType()):
            return other
        case IntType(), IntType():
            low = None if left.low is None or right.low is None else min(left.low, right.low)
            high = None if left.high is None or right.high is None else max(left.high, right.high)
            return IntType(low, high)
        case StrType(), StrType():
            return _join_strings(left, right)
        case SetType(), SetType():
            return SetType(interval_join(left.element, right.element), frozen=left.frozen)
        case ListType(), ListType():
            bound = max_bound(left.max_length, right.max_length)
            kind = ListKind.TUPLE if left.kind is right.kind is ListKind.TUPLE else ListKind.LIST
            return ListType(interval_join(left.element, right.element), bound, kind=kind)
        case MapType(), MapType():
            return MapType(
                interval_join(left.key, right.key),
                interval_join(left.value, right.value),
                frozen=left.frozen,
            )
        case BagType(), BagType():
            max_count = max_bound(left.max_count, right.max_count)
            return BagType(interval_join(left.element, right.element), max_count)
        case RecordType(), RecordType() if left.name == right.name:
            pairs = zip(left.fields, right.fields, strict=True)
            return replace(
                left, fields=tuple((name, interval_join(a, b)) for (name, a), (_, b) in pairs)
            )
        case TupleType(), TupleType():
            return TupleType(tuple(map(interval_join, left.items, right.items)))
        case IterableType(), IterableType():
            is_ordered = left.ordered and right.ordered
            return IterableType(interval_join(left.element, right.element), ordered=is_ordered)
        case _:
            return left if left == right else _join_as_union(left, right)


def _join_strings(left: StrType, right: StrType) -> StrType:
    if STR in {left, right}:
        return STR
    members = tuple(sorted({*left.members, *right.members}))
    return StrType(members=members, is_literal=left.is_literal and right.is_literal)


def _join_as_union(left: Type, right: Type) -> Type:
    members: list[Type] = []
    for member in (*union_members(left), *union_members(right)):
        for index, other in enumerate(members):
            if same_erased_type(member, other):
                members[index] = interval_join(member, other)
                break
        else:
            members.append(member)
    return members[0] if len(members) == 1 else UnionType(tuple(members))


def assignable_join(left: Type, right: Type) -> Type:
    """Return a type that both are assignable to, preferably one of the two.

    Bounds are joined for top-level integers but not inside containers.  Strings are always joined.
    """
    if isinstance(left, IntType) and isinstance(right, IntType):
        return interval_join(left, right)
    if string_types(left) != string_types(right) and (
        is_assignable(left, right) or is_assignable(right, left)
    ):
        return interval_join(left, right)
    if is_assignable(left, right):
        return right
    if is_assignable(right, left):
        return left
    members = _merge_tuples(dict.fromkeys((*union_members(left), *union_members(right))))
    return members[0] if len(members) == 1 else UnionType(members)


def _merge_tuples(members: Iterable[Type]) -> tuple[Type, ...]:
    """Join the tuples of one length item by item, since a union identifies records by name."""
    merged: dict[Type | str, Type] = {}
    for member in members:
        if isinstance(member, RecordType) and is_tuple(member.name):
            known, items = item_types(merged.get(member.name, member)), item_types(member)
            merged[member.name] = tuple_type(tuple(map(assignable_join, known or (), items or ())))
        else:
            merged[member] = member
    return tuple(merged.values())


def unbounded_join(first: Type, second: Type) -> Type:
    """Return a type that contains both, dropping bounds that differ."""
    if first == second:
        return first
    match first, second:
        case NeverType(), _:
            return second
        case _, NeverType():
            return first
        case IntType(), IntType():
            return INT
        case _ if string_types(first) and string_types(second):
            return interval_join(first, second)
        case SetType(left), SetType(right):
            return SetType(unbounded_join(left, right), first.frozen)
        case ListType(left), ListType(right):
            return ListType(unbounded_join(left, right))
        case BagType(left), BagType(right):
            return BagType(unbounded_join(left, right))
        case MapType(), MapType():
            key = unbounded_join(first.key, second.key)
            return MapType(key, unbounded_join(first.value, second.value), first.frozen)
        case _:
            options = tuple(dict.fromkeys((*union_members(first), *union_members(second))))
            return options[0] if len(options) == 1 else UnionType(options)


def make_optional(type_: Type | None) -> Type:
    """Return `type_ | None`."""
    return NONE if type_ is None else unbounded_join(type_, NONE)
