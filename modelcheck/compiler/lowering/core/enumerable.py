"""The types whose values the checker can enumerate."""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from typing import Final, cast

from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import cardinality, is_bounded
from modelcheck.ir.type_relations import interval_join, nested_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import is_tuple

MAX_BINDINGS: Final = 1 << 20
"""The most combinations of parameter values that are enumerated from their types."""

_MAX_POWERSET_BASE: Final = 12
"""Maximum size of a set whose subsets are enumerated as the values of a parameter."""
_SCALARS: Final = ty.BoolType, ty.EnumType, ty.SortType, ty.IntType, ty.NoneType


def _is_scalar(type_: Type) -> bool:
    return all(isinstance(member, _SCALARS) for member in union_members(type_)) and is_bounded(
        type_
    )


def is_small(type_: Type) -> bool:
    """Return whether a type consists of finite scalars and of the subsets of a few of them."""
    return all(
        _is_scalar(member.element)
        and member.frozen
        and cardinality(member.element) <= _MAX_POWERSET_BASE
        if isinstance(member, ty.SetType)
        else _is_scalar(member)
        for member in union_members(type_)
    )


def may_be_small(type_: Type) -> bool:
    """Return whether `is_small` may hold of a type with tighter bounds and smaller sorts."""
    return all(isinstance(x, (*_SCALARS, ty.UnionType, ty.SetType)) for x in nested_types(type_))


def is_enumerable(type_: Type) -> bool:
    return all(
        not ty.is_mutable(member) and all(is_enumerable(part) for _, part in member.fields)
        if isinstance(member, ty.RecordType)
        else is_small(member)
        for member in union_members(type_)
    )


def enumerable_hull(values: Sequence[object], type_: Type) -> Type | None:
    """Return an enumerable subtype of `type_` that contains the Python objects `values`."""
    match type_:
        case ty.IntType() if all(type(value) is int for value in values):
            numbers = cast("Sequence[int]", values)
            return reduce(interval_join, (ty.IntType(number, number) for number in numbers))
        case ty.StrType() if all(type(value) is str for value in values):
            return ty.literal_type(cast("Sequence[str]", values))
        case ty.RecordType(name, fields) if is_tuple(name):
            columns = zip(*cast("Sequence[tuple[object, ...]]", values), strict=True)
            parts = [
                enumerable_hull(column, part)
                for column, (_, part) in zip(columns, fields, strict=True)
            ]
            return None if None in parts else ty.tuple_type(tuple(part for part in parts if part))
        case _:
            return type_ if is_enumerable(type_) else None
