"""Convert members of `IntEnum`, `StrEnum` and the like to the values that they equal."""

from __future__ import annotations

from functools import reduce

from modelcheck.ir.expr import Expr, Literal, Lookup, Narrow
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import BOOL, INT, NONE, STR, EnumType, MapType, Type, UnionType, is_text
from modelcheck.ir.values import Atom, MapValue


def enum_value(expr: Expr) -> Expr:
    """Return the `int` or `str` that a member or `Literal` equals; other values are unchanged."""
    enum, span = expr.type, expr.span
    if isinstance(enum, UnionType) and erase_bounds(enum) == INT:  # `Literal[1, 5]`
        return Narrow(expr, reduce(interval_join, enum.options), span=span)
    if not isinstance(enum, EnumType) or not enum.values:
        return expr
    type_ = STR if isinstance(enum.values[0], str) else INT
    if isinstance(expr, Literal) and isinstance(expr.value, Atom):
        return Literal(enum.values[expr.value.index], type_, span=span)
    atoms = (Atom(enum.name, name, index) for index, name in enumerate(enum.members))
    table = MapValue(zip(atoms, enum.values, strict=True))
    return Lookup(
        Literal(table, MapType(enum, type_, frozen=True), span=span), expr, type_, span=span
    )


def comparable_with(expr: Expr, other: Type) -> Expr:
    """Return `expr` in the form in which `==` compares it with a value of type `other`."""
    is_comparable = other == NONE or expr.type in union_members(other)
    return enum_value(expr) if isinstance(expr.type, EnumType) and not is_comparable else expr


def is_subclass(member: Type, tested: Type) -> bool:
    """Return whether `isinstance(value, tested)` is true for the values of a non-union type."""
    match member:
        case EnumType(values=(value, *_)) if member != tested:
            return tested == (STR if isinstance(value, str) else INT)
        case _:
            is_derived = (member == BOOL and tested == INT) or (is_text(member) and tested == STR)
            return is_derived or is_assignable(member, tested)
