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
    """Return whether `<` is defined on the type, if only as a partial order on sets."""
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
        case EnumType():
            return type_.is_ordered
        case NoneType() | MapType() | BagType() | IterableType():
            return False


def unorderable_component(type_: Type) -> Type | None:
    """Return the component that prevents a total order on the type, or `None`.

    Stricter than `supports_less_than`: sets and unions are not totally ordered.
    """
    match type_:
        case IntType() | BoolType() | NeverType():
            return None
        case SortType(symmetric=symmetric):
            return type_ if symmetric else None
        case EnumType() if type_.is_ordered:
            return None
        case RecordType(ordered=False):
            return type_
        case RecordType(fields=fields):
            components = (unorderable_component(component) for _, component in fields)
            return next((component for component in components if component is not None), None)
        case ListType(element):
            return unorderable_component(element)
        case _:
            return type_


def has_iteration_order(type_: Type) -> bool:
    """Return whether values of the type have a defined iteration order.

    This looks only at the type; `modelcheck.ir.iteration_order` also looks at the expression.
    """
    match type_:
        case ListType(ordered=ordered) | IterableType(ordered=ordered):
            return ordered
        case _:
            return False
