"""Type accessors: union members, element types and unpacked item types."""

from __future__ import annotations

from modelcheck.ir.types import (
    NEVER,
    BagType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    TupleType,
    Type,
    UnionType,
)


def union_members(type_: Type) -> tuple[Type, ...]:
    """Give the options of a union, or the type itself as the only one."""
    return type_.options if isinstance(type_, UnionType) else (type_,)


def try_element_type(type_: Type) -> Type | None:
    """Give the type of the elements that iterating gives; `None` if it cannot be iterated."""
    match type_:
        case IterableType(element) | ListType(element) | SetType(element) | BagType(element):
            return element
        case MapType(key):
            return key
        case _:
            return None


def element_type(type_: Type) -> Type:
    """Give the type of the elements that iterating gives; `NEVER` if it cannot be iterated."""
    return try_element_type(type_) or NEVER


def item_types(type_: Type) -> tuple[Type, ...] | None:
    """Give the types that unpacking a tuple or record gives; `None` if it cannot be unpacked."""
    match type_:
        case TupleType(items):
            return items
        case RecordType(fields=fields, by_class=False):
            return tuple(each for _, each in fields)
        case _:
            return None


def target_types(targets: tuple[str, ...], element: Type, *, unpack: bool) -> dict[str, Type]:
    """Give the types of the variables that a round binds to an element, or to its parts."""
    parts = item_types(element) if unpack else None
    if parts is not None:
        return dict(zip(targets, parts, strict=True))
    return dict.fromkeys(targets, NEVER if unpack else element)


def is_partial_type(type_: Type) -> bool:
    """Tell whether nothing has said yet what the elements of an empty display are."""
    match type_:
        case NeverType():
            return True
        case SetType(element) | ListType(element) | BagType(element):
            return is_partial_type(element)
        case MapType(key, value):
            return is_partial_type(key) or is_partial_type(value)
        case _:
            return False
