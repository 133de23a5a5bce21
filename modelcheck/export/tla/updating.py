r"""Collections with one thing changed: `EXCEPT`, a new key, a removed element.

latest[r] += 1              [latest EXCEPT ![r] = @ + 1]
queue[r][m] = entry         [queue EXCEPT ![r] = (m :> entry) @@ @]
network.remove(m)           network \ {m}
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.layout import Text, beside, hung, listed
from modelcheck.export.tla.pieces import (
    Level,
    Piece,
    applied,
    braces,
    choice,
    indexed,
    infix,
    junction,
    prefixed,
)
from modelcheck.export.tla.rounds import function, place, round_of
from modelcheck.export.tla.whole import levels
from modelcheck.ir.expr import (
    At,
    Compare,
    Domain,
    Expr,
    GetOr,
    IsInstance,
    Keys,
    Literal,
    Local,
    Lookup,
    MapOf,
    Membership,
    Merge,
    Narrow,
    Relation,
    Removed,
    Updated,
)
from modelcheck.ir.types import NONE, BagType, ListType, MapType

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def updated(expr: Updated, scope: Scope) -> Piece:
    """Give a function or sequence with another value in one place."""
    if isinstance(expr.type, BagType):
        value, key = scope(expr.value), scope(expr.key)
        return applied("WithCount", scope(expr.operand), key, value)
    if isinstance(expr.type, MapType) and not levels(expr.operand, scope.levels):
        inner = scope.holding(None)
        one = infix(inner(expr.key), ":>", inner(expr.value), Level.SET)
        return infix(Piece(beside("(", one.text, ")")), "@@", scope(expr.operand), Level.MERGE)
    base, changes = _changes(expr, scope)
    head = beside(scope(base).at(Level.MERGE), " EXCEPT")
    return Piece(beside("[", hung(head, listed("", changes, ""), by=1), "]"))


def _changes(expr: Updated, scope: Scope) -> tuple[Expr, list[Text]]:
    """Give what is changed, and each change in the order in which they are made."""
    base, before = expr.operand, list[Text]()
    if isinstance(base, Updated) and _has_place(base, scope):
        base, before = _changes(base, scope)
    path, held, value = [_place(expr.key, expr, scope)], _at(expr), expr.value
    while isinstance(value, Updated) and value.operand == held and _has_place(value, scope):
        path.append(_place(value.key, value, scope))
        held, value = _at(value), value.value
    written = scope.holding(held)(value)
    return base, [*before, hung(beside("!", *path, " ="), written.text)]


def _has_place(expr: Updated, scope: Scope) -> bool:
    match expr.type:
        case MapType():
            return levels(expr.operand, scope.levels) > 0
        case ListType():
            return True
        case _:
            return False


def _at(expr: Updated) -> Expr:
    kind = At if isinstance(expr.type, ListType) else Lookup
    type_ = expr.type.value if isinstance(expr.type, MapType) else expr.type.element
    return kind(expr.operand, expr.key, type_)


def _place(key: Expr, expr: Updated, scope: Scope) -> Text:
    plain = scope.holding(None)
    at = place(expr.operand, key, plain) if isinstance(expr.type, ListType) else plain(key)
    return beside("[", at.text, "]")


def merged(expr: Merge, scope: Scope) -> Piece:
    """Give two functions as one, in which the values of the right one count."""
    match expr.right:
        case MapOf(Local(key), value, (generator,)) if (
            levels(expr.left, scope.levels) and (key,) == generator.targets
        ):
            every = scope.world.set_of(expr.type.key)
            one = round_of(generator, scope)
            tests = list(map(one.scope, one.conditions))
            if not (
                isinstance(generator.iterable, Domain) and generator.iterable.of == expr.type.key
            ):
                tests.insert(0, infix(Piece(one.name), r"\in", one.of, Level.COMPARE))
            old = indexed(scope.free(key)[1](expr.left), Piece(one.name))
            new = one.scope.given(*one.conditions)(value)
            body = choice(junction("/\\", tests), new, old) if tests else new
            return function(beside(rf"{one.name} \in ", every.text), body)
        case _:
            return infix(scope(expr.right), "@@", scope(expr.left), Level.MERGE, chains=True)


def removed(expr: Removed, scope: Scope) -> Piece:
    """Give a collection without something that must be in it."""
    match expr.type:
        case ListType():
            if expr.key == Literal(0, expr.key.type):
                return applied("Tail", scope(expr.operand))
            return applied("RemoveAt", scope(expr.operand), place(expr.operand, expr.key, scope))
        case MapType():
            return applied("Without", scope(expr.operand), _present(expr, scope))
        case _:
            gone = braces(_present(expr, scope).text)
            return infix(scope(expr.operand), "\\", gone, Level.SET)


def _present(expr: Removed, scope: Scope) -> Piece:
    """Give what is removed; where it may not be there, it is looked for first."""
    plain = scope.holding(None)
    key = plain(expr.key)
    if is_there(expr.key, expr.operand, scope):
        return key
    held = plain(expr.operand)
    if isinstance(expr.type, MapType):
        held = prefixed("DOMAIN ", held, Level.APPLIED)
    return applied("Present", key, held)


def is_there(element: Expr, container: Expr, scope: Scope) -> bool:
    """Tell whether the element is known to be in the container."""
    held = _plain(container)
    for known in scope.known:
        match known:
            case Membership(other, of) if other == element:
                if _plain(of) == held or Compare(Relation.LE, _plain(of), held) in scope.known:
                    return True
            case Compare(Relation.EQ, GetOr(of, key, Literal(None)), value) if key == element:
                if _plain(of) == held and value != Literal(None, NONE):
                    return True
            case IsInstance(GetOr(of, key, Literal(None)), options) if key == element:
                if _plain(of) == held and NONE not in options:
                    return True
            case _:
                pass
    return isinstance(container.type, MapType) and levels(container, scope.levels) > 0


def _plain(expr: Expr) -> Expr:
    while isinstance(expr, Narrow | Keys):
        expr = expr.operand
    return expr
