"""Choose fixed-width types for temporaries from the results of range analysis."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.explicit.codegen.lowering.context import Scope
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.passes.range_analysis import bounds_of

_DEFAULT_MAX_LENGTH: Final = 16
_DEFAULT_MAX_COUNT: Final = 255


_ALL: Final = 256
"""With more values than these, going through all of a type takes long."""


def has_large_domain(type_: Type) -> bool:
    """Tell whether elements of a type are better kept as a few numbers than as a set."""
    return cardinality(type_) > _ALL


def is_bounded(type_: Type) -> bool:
    """Tell whether a type has a fixed number of bits."""
    match type_:
        case IntType(low, high):
            return low is not None and high is not None
        case BoolType() | EnumType() | SortType() | NoneType():
            return True
        case RecordType(fields=fields):
            return all(is_bounded(part) for _, part in fields)
        case UnionType(options=options):
            return all(map(is_bounded, options))
        case SetType(element=element):
            return is_bounded(element)
        case MapType(key=key, value=value):
            return is_bounded(key) and is_bounded(value)
        case ListType(element=element, max_length=most):
            return most is not None and is_bounded(element)
        case BagType(element=element, max_count=most):
            return most is not None and is_bounded(element)
        case _:
            return isinstance(type_, NeverType)


def with_default_capacity(type_: Type) -> Type:
    """Give the type with room for a list or bag whose size nothing bounds.

    One that needs more room makes the step slow, so any room will do.
    """
    match type_:
        case ListType(element=element, max_length=None):
            return ListType(with_default_capacity(element), _DEFAULT_MAX_LENGTH)
        case BagType(element=element, max_count=None):
            return BagType(with_default_capacity(element), _DEFAULT_MAX_COUNT)
        case SetType(element=element):
            return replace(type_, element=with_default_capacity(element))
        case MapType(key=key, value=value):
            return replace(
                type_, key=with_default_capacity(key), value=with_default_capacity(value)
            )
        case ListType(element=element):
            return replace(type_, element=with_default_capacity(element))
        case UnionType(options=options):
            return UnionType(tuple(map(with_default_capacity, options)))
        case _:
            return type_


def known_type(expr: Expr, frame: Scope) -> Type:
    """Give a type that is known to have every value of the expression."""
    return with_default_capacity(bounds_of(expr, frame.types()))


def storage_type(expr: Expr, frame: Scope) -> Type:
    """Give the type that a new collection is made with: its own, if that has bounds."""
    return expr.type if is_bounded(expr.type) else known_type(expr, frame)


def join_types(types: list[Type]) -> Type:
    """Give a type with the values of all of the types."""
    found, *others = types
    for other in others:
        found = interval_join(found, other)
    return found
