"""What `TypeOK` says of a variable: its type, with the bounds of numbers and lists."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.layout import beside
from modelcheck.export.tla.pieces import (
    Level,
    Piece,
    applied,
    bound,
    indexed,
    infix,
    junction,
    prefixed,
)
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type, UnionType

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def belongs(value: Piece, type_: Type, levels: int, scope: Scope) -> list[Piece]:
    """Give the conditions for a value to be of a type; `levels` of its dicts have every key."""
    world = scope.world
    if isinstance(type_, MapType):
        keys = world.set_of(type_.key)
        if levels and _is_plain(type_.value, levels - 1):
            of = beside("[", keys.text, " -> ", _set_of(type_.value, levels - 1, scope).text, "]")
            return [infix(value, r"\in", Piece(of), Level.COMPARE)]
        domain = prefixed("DOMAIN ", value, Level.APPLIED)
        name, scope = _variable(type_.key, scope)
        inner = belongs(indexed(value, Piece(name)), type_.value, max(levels - 1, 0), scope)
        of = keys if levels else domain
        every = bound(beside(rf"\A {name} \in ", of.at(Level.MERGE), " :"), junction("/\\", inner))
        return [infix(domain, "=" if levels else r"\subseteq", keys, Level.COMPARE), every]
    if isinstance(type_, SetType):
        return [infix(value, r"\subseteq", world.set_of(type_.element), Level.COMPARE)]
    if isinstance(type_, ListType):
        elements = applied("Seq", world.set_of(type_.element))
        found = [infix(value, r"\in", elements, Level.COMPARE)]
        if type_.max_length is not None:
            most = Piece(str(type_.max_length))
            found.append(infix(applied("Len", value), "<=", most, Level.COMPARE))
        return found
    if isinstance(type_, BagType):
        domain = prefixed("DOMAIN ", value, Level.APPLIED)
        found = [infix(domain, r"\subseteq", world.set_of(type_.element), Level.COMPARE)]
        if type_.max_count is not None:
            name, _ = _variable(type_.element, scope)
            most = infix(
                indexed(value, Piece(name)), "<=", Piece(str(type_.max_count)), Level.COMPARE
            )
            found.append(bound(beside(rf"\A {name} \in ", domain.text, " :"), most))
        return found
    return [infix(value, r"\in", world.set_of(type_), Level.COMPARE)]


def _set_of(type_: Type, levels: int, scope: Scope) -> Piece:
    """Give the set of all values of a type whose dicts have every key."""
    if isinstance(type_, MapType) and levels:
        inner = _set_of(type_.value, levels - 1, scope)
        return Piece(beside("[", scope.world.set_of(type_.key).text, " -> ", inner.text, "]"))
    return scope.world.set_of(type_)


def _is_plain(type_: Type, levels: int) -> bool:
    """Tell whether the set of all values of the type can be written out in short."""
    match type_:
        case MapType(_, value):
            return levels > 0 and _is_plain(value, levels - 1)
        case ListType() | BagType():
            return False
        case UnionType(options):
            return all(_is_plain(each, 0) for each in options)
        case _:
            return True


def _variable(key: Type, scope: Scope) -> tuple[str, Scope]:
    """Return a bound variable named after the initial of `key`, and the scope that has it."""
    first = getattr(key, "name", "k")[:1].lower()
    return scope.free(first if first.isalpha() else "k")
