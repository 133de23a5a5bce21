"""Generate the `TypeOK` conjuncts for a variable from its type and bounds."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.syntax.pretty_printer import concat
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    applied,
    binder,
    indexed,
    infix,
    junction,
    prefixed,
)
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type, UnionType

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def type_constraints(value: Term, type_: Type, levels: int, scope: Scope) -> list[Term]:
    """Give the conditions for a value to be of a type; `levels` of its dicts have every key."""
    world = scope.world
    if isinstance(type_, MapType):
        keys = world.set_of(type_.key)
        if levels and _is_simple_type_set(type_.value, levels - 1):
            of = concat("[", keys.text, " -> ", _set_of(type_.value, levels - 1, scope).text, "]")
            return [infix(value, r"\in", Term(of), Precedence.COMPARE)]
        domain = prefixed("DOMAIN ", value, Precedence.APPLIED)
        name, scope = _key_variable_name(type_.key, scope)
        inner = type_constraints(indexed(value, Term(name)), type_.value, max(levels - 1, 0), scope)
        of = keys if levels else domain
        every = binder(
            concat(rf"\A {name} \in ", of.at(Precedence.MERGE), " :"), junction("/\\", inner)
        )
        return [infix(domain, "=" if levels else r"\subseteq", keys, Precedence.COMPARE), every]
    if isinstance(type_, SetType):
        return [infix(value, r"\subseteq", world.set_of(type_.element), Precedence.COMPARE)]
    if isinstance(type_, ListType):
        elements = applied("Seq", world.set_of(type_.element))
        found = [infix(value, r"\in", elements, Precedence.COMPARE)]
        if type_.max_length is not None:
            most = Term(str(type_.max_length))
            found.append(infix(applied("Len", value), "<=", most, Precedence.COMPARE))
        return found
    if isinstance(type_, BagType):
        domain = prefixed("DOMAIN ", value, Precedence.APPLIED)
        found = [infix(domain, r"\subseteq", world.set_of(type_.element), Precedence.COMPARE)]
        if type_.max_count is not None:
            name, _ = _key_variable_name(type_.element, scope)
            most = infix(
                indexed(value, Term(name)), "<=", Term(str(type_.max_count)), Precedence.COMPARE
            )
            found.append(binder(concat(rf"\A {name} \in ", domain.text, " :"), most))
        return found
    return [infix(value, r"\in", world.set_of(type_), Precedence.COMPARE)]


def _set_of(type_: Type, levels: int, scope: Scope) -> Term:
    """Give the set of all values of a type whose dicts have every key."""
    if isinstance(type_, MapType) and levels:
        inner = _set_of(type_.value, levels - 1, scope)
        return Term(concat("[", scope.world.set_of(type_.key).text, " -> ", inner.text, "]"))
    return scope.world.set_of(type_)


def _is_simple_type_set(type_: Type, levels: int) -> bool:
    """Tell whether the set of all values of the type can be written out in short."""
    match type_:
        case MapType(_, value):
            return levels > 0 and _is_simple_type_set(value, levels - 1)
        case ListType() | BagType():
            return False
        case UnionType(options):
            return all(_is_simple_type_set(each, 0) for each in options)
        case _:
            return True


def _key_variable_name(key: Type, scope: Scope) -> tuple[str, Scope]:
    """Return a bound variable named after the initial of `key`, and the scope that has it."""
    first = getattr(key, "name", "k")[:1].lower()
    return scope.free(first if first.isalpha() else "k")
