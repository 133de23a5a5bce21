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
    StrType,
    TupleType,
    Type,
    UnionType,
    is_dict_record,
)


def union_members(type_: Type) -> tuple[Type, ...]:
    """Return the members of a union; any other type is its own sole member."""
    return type_.options if isinstance(type_, UnionType) else (type_,)


def dict_shapes(type_: Type) -> tuple[RecordType, ...]:
    """Return the members of a type if all are dicts with fixed keys, and otherwise none."""
    members = union_members(type_)
    records = tuple(each for each in members if isinstance(each, RecordType))
    return records if all(map(is_dict_record, members)) else ()


def string_types(type_: Type) -> tuple[StrType, ...]:
    """Return the string types within `type_`, in order."""
    return tuple(each for each in nested_types(type_) if isinstance(each, StrType))


def nested_types(type_: Type) -> tuple[Type, ...]:
    """Return `type_` and all the types within it, in pre-order."""
    match type_:
        case UnionType(parts) | TupleType(parts):
            pass
        case RecordType(fields=fields):
            parts = tuple(each for _, each in fields)
        case MapType(key, value):
            parts = (key, value)
        case IterableType(element) | ListType(element) | SetType(element) | BagType(element):
            parts = (element,)
        case _:
            return (type_,)
    return type_, *(each for part in parts for each in nested_types(part))


def try_element_type(type_: Type) -> Type | None:
    """Return the type that iteration yields, or `None` if the type is not iterable."""
    match type_:
        case IterableType(element) | ListType(element) | SetType(element) | BagType(element):
            return element
        case MapType(key):
            return key
        case _:
            return None


def element_type(type_: Type) -> Type:
    """Return the type that iteration yields, or `NEVER` if the type is not iterable."""
    return try_element_type(type_) or NEVER


def item_types(type_: Type) -> tuple[Type, ...] | None:
    """Return the item types of a tuple or record, or `None` if it cannot be unpacked."""
    match type_:
        case TupleType(items):
            return items
        case RecordType(fields=fields, by_class=False):
            return tuple(each for _, each in fields)
        case _:
            return None


def target_types(targets: tuple[str, ...], element: Type, *, unpack: bool) -> dict[str, Type]:
    """Return the types of loop targets that are bound to, or unpacked from, `element`."""
    items = item_types(element) if unpack else None
    if items is not None:
        return dict(zip(targets, items, strict=True))
    return dict.fromkeys(targets, NEVER if unpack else element)


def is_partial_type(type_: Type) -> bool:
    """Return whether the element type of an empty collection literal is still unknown."""
    match type_:
        case NeverType():
            return True
        case SetType(element) | ListType(element) | BagType(element):
            return is_partial_type(element)
        case MapType(key, value):
            return is_partial_type(key) or is_partial_type(value)
        case _:
            return False
