"""Implicit conversions: fixed tuples to sequences, and members of mixed-in enums to values."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial, reduce

from modelcheck.compiler.lowering.core import unions
from modelcheck.compiler.lowering.core.builders import bind, iterator
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import (
    erase_bounds,
    interval_join,
    is_assignable,
    item_types,
    union_members,
)
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, MapValue, is_tuple
from modelcheck.passes.expr_properties import may_choose


def is_fixed_tuple(type_: Type) -> bool:
    return isinstance(type_, ty.RecordType) and is_tuple(type_.name)


def is_variadic_tuple(type_: Type) -> bool:
    return isinstance(type_, ty.ListType) and type_.kind is ty.ListKind.TUPLE


def is_tuple_union(value: Expr) -> bool:
    """Return whether `value` is a deterministic union of fixed tuples and `NamedTuple`s."""
    return unions.is_splittable(value) and all(map(item_types, union_members(value.type)))


def tuple_items(expr: Expr) -> tuple[Expr, ...] | None:
    """Return the items of a fixed tuple or `NamedTuple`, unless that would duplicate a choice."""
    type_ = expr.type
    if not isinstance(type_, ty.RecordType) or type_.by_class:
        return None
    if isinstance(expr, ex.MakeRecord):
        return expr.values
    if may_choose(expr):
        return None
    return tuple(ex.Attribute(expr, name, item, span=expr.span) for name, item in type_.fields)


def as_variadic(expr: Expr) -> Expr:
    """Convert a fixed tuple or `NamedTuple` to a sequence; return anything else unchanged."""
    if is_tuple_union(expr):
        members = union_members(expr.type)
        joined = unions.join_all(item for member in members for item in item_types(member) or ())
        type_ = ty.ListType(joined, kind=ty.ListKind.TUPLE)
        return unions.split_union(
            expr, lambda member: ex.ListLiteral(tuple_items(member) or (), type_, span=expr.span)
        )
    items = tuple_items(expr)
    if items is None:
        return expr
    element = unions.join_types(item.type for item in items)
    return ex.ListLiteral(items, ty.ListType(element, kind=ty.ListKind.TUPLE), span=expr.span)


def coerce_tuple(expr: Expr, expected: Type | None) -> Expr:
    """Convert a fixed tuple to a sequence if `expected` asks for one that can hold its items."""
    if expected is None or not is_fixed_tuple(expr.type) or is_assignable(expr.type, expected):
        return expr
    for member in filter(is_variadic_tuple, union_members(expected)):
        converted = as_variadic(expr)
        if converted is expr:  # it makes a choice, which must not be repeated for each item
            items = as_variadic(ex.Local("the tuple", expr.type, span=expr.span))
            converted = ex.Let("the tuple", expr, items, items.type, span=expr.span)
        if is_assignable(converted.type, member) or is_assignable(member, converted.type):
            return converted
    return expr


def unify_tuples(values: Sequence[Expr], scope: Scope) -> list[Expr]:
    """Convert the fixed tuples in values that meet to sequences, where another value has those."""
    types = dict.fromkeys(value.type for value in values)
    return [reduce(partial(adapt_tuples, scope=scope), types, value) for value in values]


def adapt_tuples(value: Expr, other: Type, scope: Scope, *, is_read: bool = False) -> Expr:
    """Convert a fixed tuple, or those in a set or list, if `other` has a sequence in that place.

    That makes a copy, so a collection that may have an alias is converted only if it `is_read`.
    """
    adapted, type_ = value, value.type
    if is_variadic_tuple(other) and all(map(is_fixed_tuple, union_members(type_))):
        adapted = as_variadic(value)
    elif isinstance(type_, ty.SetType | ty.ListType) and isinstance(
        other, ty.SetType | ty.ListType
    ):
        item, clause = bind("the item", value)
        element = adapt_tuples(item, other.element, scope)
        is_fresh = isinstance(value, ex.SetLiteral | ex.ListLiteral) or not ty.is_mutable(type_)
        if element is not item and (is_read or is_fresh):
            items = iterator(element, [clause], value.span)
            adapted = ex.Convert(
                items, replace(type_, element=element.type), span=value.span, is_implicit=True
            )
    is_used = adapted is not value and scope.context.releases.uses(Fallback.CONVERSIONS)
    return adapted if is_used else value


def enum_value(expr: Expr) -> Expr:
    """Return the `int` or `str` that a member or `Literal` equals; other values are unchanged."""
    enum, span = expr.type, expr.span
    if isinstance(enum, ty.UnionType) and erase_bounds(enum) == ty.INT:  # `Literal[1, 5]`
        return ex.Narrow(expr, reduce(interval_join, enum.options), span=span)
    if not isinstance(enum, ty.EnumType) or not enum.values:
        return expr
    type_ = ty.STR if isinstance(enum.values[0], str) else ty.INT
    if isinstance(expr, ex.Literal) and isinstance(expr.value, Atom):
        return ex.Literal(enum.values[expr.value.index], type_, span=span)
    atoms = (Atom(enum.name, name, index) for index, name in enumerate(enum.members))
    entries = MapValue(zip(atoms, enum.values, strict=True))
    table = ex.Literal(entries, ty.MapType(enum, type_, frozen=True), span=span)
    return ex.Lookup(table, expr, type_, span=span)


def comparable_with(expr: Expr, other: Type) -> Expr:
    """Return `expr` in the form in which `==` compares it with a value of type `other`."""
    is_comparable = other == ty.NONE or expr.type in union_members(other)
    return enum_value(expr) if isinstance(expr.type, ty.EnumType) and not is_comparable else expr


def is_subclass(member: Type, tested: Type) -> bool:
    """Return whether `isinstance(value, tested)` is true for the values of a non-union type."""
    match member:
        case ty.RecordType():
            return is_assignable(member, tested)
        case ty.EnumType(values=(value, *_)) if member != tested:
            return tested == (ty.STR if isinstance(value, str) else ty.INT)
        case _:
            base = ty.INT if member == ty.BOOL else ty.STR if ty.is_text(member) else None
            return tested == base or is_assignable(member, tested)
