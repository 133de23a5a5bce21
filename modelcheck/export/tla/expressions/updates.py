r"""Translate collection updates to `EXCEPT`, `@@` and set difference.

latest[r] += 1              [latest EXCEPT ![r] = @ + 1]
queue[r][m] = entry         [queue EXCEPT ![r] = (m :> entry) @@ @]
network.remove(m)           network \ {m}
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.expressions.comprehensions import (
    bind_generator,
    function,
    one_based_index,
)
from modelcheck.export.tla.syntax.pretty_printer import Doc, concat, hung, listed
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    applied,
    braces,
    if_then_else,
    indexed,
    infix,
    junction,
    prefixed,
)
from modelcheck.export.tla.total_maps import total_depth
from modelcheck.ir.expr import (
    Compare,
    Domain,
    Expr,
    GetOr,
    Index,
    IsInstance,
    Keys,
    Literal,
    Local,
    Lookup,
    MapComprehension,
    Membership,
    Merge,
    Narrow,
    Relation,
    Removed,
    Store,
)
from modelcheck.ir.types import NONE, BagType, ListType, MapType

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def translate_update(expr: Store, scope: Scope) -> Term:
    """Give a function or sequence with another value in one place."""
    if isinstance(expr.type, BagType):
        value, key = scope(expr.value), scope(expr.key)
        return applied("WithCount", scope(expr.operand), key, value)
    if isinstance(expr.type, MapType) and not total_depth(expr.operand, scope.levels):
        inner = scope.holding(None)
        one = infix(inner(expr.key), ":>", inner(expr.value), Precedence.SET)
        return infix(Term(concat("(", one.text, ")")), "@@", scope(expr.operand), Precedence.MERGE)
    base, changes = _changes(expr, scope)
    head = concat(scope(base).at(Precedence.MERGE), " EXCEPT")
    return Term(concat("[", hung(head, listed("", changes, ""), by=1), "]"))


def _changes(expr: Store, scope: Scope) -> tuple[Expr, list[Doc]]:
    """Give what is changed, and each change in the order in which they are made."""
    base, before = expr.operand, list[Doc]()
    if isinstance(base, Store) and _has_place(base, scope):
        base, before = _changes(base, scope)
    path, held, value = [_place(expr.key, expr, scope)], _at(expr), expr.value
    while isinstance(value, Store) and value.operand == held and _has_place(value, scope):
        path.append(_place(value.key, value, scope))
        held, value = _at(value), value.value
    written = scope.holding(held)(value)
    return base, [*before, hung(concat("!", *path, " ="), written.text)]


def _has_place(expr: Store, scope: Scope) -> bool:
    match expr.type:
        case MapType():
            return total_depth(expr.operand, scope.levels) > 0
        case ListType():
            return True
        case _:
            return False


def _at(expr: Store) -> Expr:
    kind = Index if isinstance(expr.type, ListType) else Lookup
    type_ = expr.type.value if isinstance(expr.type, MapType) else expr.type.element
    return kind(expr.operand, expr.key, type_)


def _place(key: Expr, expr: Store, scope: Scope) -> Doc:
    plain = scope.holding(None)
    at = (
        one_based_index(expr.operand, key, plain) if isinstance(expr.type, ListType) else plain(key)
    )
    return concat("[", at.text, "]")


def translate_merge(expr: Merge, scope: Scope) -> Term:
    """Give two functions as one, in which the values of the right one count."""
    match expr.right:
        case MapComprehension(Local(key), value, (generator,)) if (
            total_depth(expr.left, scope.levels) and (key,) == generator.targets
        ):
            every = scope.world.set_of(expr.type.key)
            one = bind_generator(generator, scope)
            tests = list(map(one.scope, one.conditions))
            if not (
                isinstance(generator.iterable, Domain) and generator.iterable.of == expr.type.key
            ):
                tests.insert(0, infix(Term(one.name), r"\in", one.of, Precedence.COMPARE))
            old = indexed(scope.free(key)[1](expr.left), Term(one.name))
            new = one.scope.given(*one.conditions)(value)
            body = if_then_else(junction("/\\", tests), new, old) if tests else new
            return function(concat(rf"{one.name} \in ", every.text), body)
        case _:
            return infix(scope(expr.right), "@@", scope(expr.left), Precedence.MERGE, chains=True)


def translate_removal(expr: Removed, scope: Scope) -> Term:
    """Give a collection without something that must be in it."""
    match expr.type:
        case ListType():
            if expr.key == Literal(0, expr.key.type):
                return applied("Tail", scope(expr.operand))
            return applied(
                "RemoveAt", scope(expr.operand), one_based_index(expr.operand, expr.key, scope)
            )
        case MapType():
            return applied("Without", scope(expr.operand), _present(expr, scope))
        case _:
            gone = braces(_present(expr, scope).text)
            return infix(scope(expr.operand), "\\", gone, Precedence.SET)


def _present(expr: Removed, scope: Scope) -> Term:
    """Give what is removed; where it may not be there, it is looked for first."""
    plain = scope.holding(None)
    key = plain(expr.key)
    if is_known_member(expr.key, expr.operand, scope):
        return key
    held = plain(expr.operand)
    if isinstance(expr.type, MapType):
        held = prefixed("DOMAIN ", held, Precedence.APPLIED)
    return applied("Present", key, held)


def is_known_member(element: Expr, container: Expr, scope: Scope) -> bool:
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
    return isinstance(container.type, MapType) and total_depth(container, scope.levels) > 0


def _plain(expr: Expr) -> Expr:
    while isinstance(expr, Narrow | Keys):
        expr = expr.operand
    return expr
