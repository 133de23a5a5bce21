"""Generate the `TypeOK` conjuncts for a variable from its type and bounds."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.syntax.pretty_printer import concat
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    apply_function,
    apply_operator,
    binder,
    infix_operation,
    junction,
    prefix_operation,
)
from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality
from modelcheck.ir.type_relations.accessors import item_types
from modelcheck.ir.types import BagType, ListType, MapType, RecordType, SetType, Type, UnionType
from modelcheck.ir.values import is_tuple

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def type_constraints(value: Term, type_: Type, total_depth: int, scope: Scope) -> list[Term]:
    """Return the conjuncts that `value` has `type_`, with `total_depth` levels of total dicts."""
    values = scope.values
    if isinstance(type_, MapType):
        keys = values.type_set(type_.key)
        if total_depth and _is_simple_type_set(type_.value, total_depth - 1):
            value_set = concat(
                "[",
                keys.text,
                " -> ",
                _total_type_set(type_.value, total_depth - 1, scope).text,
                "]",
            )
            return [infix_operation(value, r"\in", Term(value_set), Precedence.COMPARE)]
        domain = prefix_operation("DOMAIN ", value, Precedence.APPLIED)
        name, scope = _key_variable_name(type_.key, scope)
        inner = type_constraints(
            apply_function(value, Term(name)), type_.value, max(total_depth - 1, 0), scope
        )
        value_set = keys if total_depth else domain
        quantified = binder(
            concat(rf"\A {name} \in ", value_set.parenthesized_for(Precedence.MERGE), " :"),
            junction("/\\", inner),
        )
        return [
            infix_operation(domain, "=" if total_depth else r"\subseteq", keys, Precedence.COMPARE),
            quantified,
        ]
    if _has_infinite_map(type_):
        return _constraints_by_part(value, type_, scope)
    if isinstance(type_, SetType):
        return [
            infix_operation(value, r"\subseteq", values.type_set(type_.element), Precedence.COMPARE)
        ]
    if isinstance(type_, ListType):
        elements = apply_operator("Seq", values.type_set(type_.element))
        conjuncts = [infix_operation(value, r"\in", elements, Precedence.COMPARE)]
        if type_.max_length is not None:
            limit = Term(str(type_.max_length))
            conjuncts.append(
                infix_operation(apply_operator("Len", value), "<=", limit, Precedence.COMPARE)
            )
        return conjuncts
    if isinstance(type_, BagType):
        domain = prefix_operation("DOMAIN ", value, Precedence.APPLIED)
        conjuncts = [
            infix_operation(
                domain, r"\subseteq", values.type_set(type_.element), Precedence.COMPARE
            )
        ]
        if type_.max_count is not None:
            name, _ = _key_variable_name(type_.element, scope)
            limit = infix_operation(
                apply_function(value, Term(name)),
                "<=",
                Term(str(type_.max_count)),
                Precedence.COMPARE,
            )
            conjuncts.append(binder(concat(rf"\A {name} \in ", domain.text, " :"), limit))
        return conjuncts
    return [infix_operation(value, r"\in", values.type_set(type_), Precedence.COMPARE)]


def _has_infinite_map(type_: Type) -> bool:
    """Return whether a set or tuple holds a map whose `UNION` of values TLC cannot enumerate."""
    match type_:
        case MapType(_, value):
            return cardinality(value) == SATURATION_LIMIT
        case SetType(element):
            return _has_infinite_map(element)
        case RecordType(name, fields) if is_tuple(name):
            return any(_has_infinite_map(each) for _, each in fields)
        case _:
            return False


def _constraints_by_part(value: Term, type_: Type, scope: Scope) -> list[Term]:
    """Return the constraints on each member of a set, or on each item of a tuple."""
    if isinstance(type_, SetType):
        name, scope = scope.fresh_name("e")
        members = value.parenthesized_for(Precedence.MERGE)
        inner = junction("/\\", type_constraints(Term(name), type_.element, 0, scope))
        return [binder(concat(rf"\A {name} \in ", members, " :"), inner)]
    return [
        constraint
        for index, item in enumerate(item_types(type_) or (), start=1)
        for constraint in type_constraints(apply_function(value, Term(str(index))), item, 0, scope)
    ]


def _total_type_set(type_: Type, total_depth: int, scope: Scope) -> Term:
    """Return the set of all values of a type, with `total_depth` levels of total dicts."""
    if isinstance(type_, MapType) and total_depth:
        inner = _total_type_set(type_.value, total_depth - 1, scope)
        return Term(concat("[", scope.values.type_set(type_.key).text, " -> ", inner.text, "]"))
    return scope.values.type_set(type_)


def _is_simple_type_set(type_: Type, total_depth: int) -> bool:
    """Return whether the type's set of values has a concise TLA+ expression."""
    match type_:
        case MapType(_, value):
            return total_depth > 0 and _is_simple_type_set(value, total_depth - 1)
        case ListType() | BagType():
            return False
        case UnionType(options):
            return all(_is_simple_type_set(each, 0) for each in options)
        case _:
            return True


def _key_variable_name(key: Type, scope: Scope) -> tuple[str, Scope]:
    """Return a bound variable named after the initial of `key`, and the scope that has it."""
    first = getattr(key, "name", "k")[:1].lower()
    return scope.fresh_name(first if first.isalpha() else "k")
