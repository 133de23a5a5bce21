"""Erase, widen and narrow the bounds of types."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import (
    INT,
    BagType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    Type,
    UnionType,
    tuple_type,
)
from modelcheck.ir.values import is_tuple


def erase_bounds(type_: Type) -> Type:
    """Give the type of a local that holds values of `type_`: bounds are those of fields."""
    match type_:
        case IntType():
            return INT
        case SetType(element=element):
            return replace(type_, element=erase_bounds(element))
        case ListType(element=element):
            return ListType(erase_bounds(element))
        case BagType(element=element):
            return BagType(erase_bounds(element))
        case MapType(key=key, value=value):
            return replace(type_, key=erase_bounds(key), value=erase_bounds(value))
        case UnionType(options=options):
            return UnionType(tuple(erase_bounds(option) for option in options))
        case RecordType(name, fields) if is_tuple(name):  # a named one has the bounds of its class
            return tuple_type(tuple(erase_bounds(each) for _, each in fields))
        case _:
            return type_


def widen(before: Type, after: Type) -> Type:
    """Give `after` without the bounds that differ from those of `before`."""
    if before == after:
        return after
    match before, after:
        case IntType(), IntType():
            low = after.low if before.low == after.low else None
            return IntType(low, after.high if before.high == after.high else None)
        case SetType(), SetType():
            return SetType(widen(before.element, after.element), frozen=after.frozen)
        case ListType(), ListType():
            kept = after.max_length if before.max_length == after.max_length else None
            return ListType(widen(before.element, after.element), kept)
        case MapType(), MapType():
            key = widen(before.key, after.key)
            return MapType(key, widen(before.value, after.value), frozen=after.frozen)
        case BagType(), BagType():
            most = after.max_count if before.max_count == after.max_count else None
            return BagType(widen(before.element, after.element), most)
        case _:
            return after


def narrowed(held: Type, type_: Type) -> Type:
    """Give the part of a type whose values are of `type_`, which has no bounds of its own."""
    kept = [
        option
        for option in union_members(held)
        if any(same_erased_type(option, wanted) for wanted in union_members(type_))
    ]
    return kept[0] if len(kept) == 1 else UnionType(tuple(kept)) if kept else type_


def same_erased_type(left: Type, right: Type) -> bool:
    """Tell whether two options of unions differ in bounds only."""
    if isinstance(left, RecordType) and isinstance(right, RecordType):
        return left.name == right.name
    return left == right or (
        type(left) is type(right)
        and isinstance(left, IntType | SetType | MapType | ListType | BagType)
    )


def max_size(type_: Type) -> int | None:
    """Give how many elements a value of the type can have; `None` for any number."""
    match type_:
        case ListType(max_length=longest):
            return longest
        case SetType(element=element) | MapType(key=element):
            count = cardinality(element) if not isinstance(element, NeverType) else 0
            return None if count >= SATURATION_LIMIT else count
        case BagType(element=element, max_count=count):
            held = max_size(SetType(element))
            return None if held is None or count is None else held * count
        case IterableType(element=element):
            return None
        case _:
            return None


def max_bound(left: int | None, right: int | None) -> int | None:
    """Give the larger of two bounds; `None` is no bound."""
    return None if left is None or right is None else max(left, right)


def add_bounds(left: int | None, right: int | None) -> int | None:
    """Give the sum of two bounds; `None` is no bound."""
    return None if left is None or right is None else left + right
