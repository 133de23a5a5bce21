"""Decide whether a type is orderable and whether it has a defined iteration order."""

from __future__ import annotations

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


def supports_less_than(type_: Type) -> bool:
    """Tell whether `<` means something between values of the type, if only inclusion."""
    match type_:
        case IntType() | BoolType() | SetType() | NeverType():
            return True
        case SortType(symmetric=symmetric):
            return not symmetric
        case RecordType(fields=fields, ordered=ordered):
            return ordered and all(supports_less_than(each) for _, each in fields)
        case TupleType(items):
            return all(map(supports_less_than, items))
        case ListType(element):
            return supports_less_than(element)
        case UnionType(options):
            return all(map(supports_less_than, options))
        case NoneType() | EnumType() | MapType() | BagType() | IterableType():
            return False


def unorderable_component(type_: Type) -> Type | None:
    """Give the part that keeps a spec from putting values of the type in a row; `None` if none.

    Stricter than `supports_less_than`: sets and unions are in no row.
    """
    match type_:
        case IntType() | BoolType() | NeverType():
            return None
        case SortType(symmetric=symmetric):
            return type_ if symmetric else None
        case RecordType(ordered=False):
            return type_
        case RecordType(fields=fields):
            parts = (unorderable_component(part) for _, part in fields)
            return next((part for part in parts if part is not None), None)
        case ListType(element):
            return unorderable_component(element)
        case _:
            return type_


def has_iteration_order(type_: Type) -> bool:
    """Tell whether the elements of such a value come in an order that means something.

    Where the value comes from is not looked at: `modelcheck.ir.iteration_order` does that.
    """
    match type_:
        case ListType():
            return True
        case IterableType(ordered=ordered):
            return ordered
        case _:
            return False
