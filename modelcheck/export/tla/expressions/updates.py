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
    """Translate a store into a function, sequence or bag."""
    if isinstance(expr.type, BagType):
        value, key = scope(expr.value), scope(expr.key)
        return applied("WithCount", scope(expr.operand), key, value)
    if isinstance(expr.type, MapType) and not total_depth(expr.operand, scope.levels):
        inner = scope.holding(None)
        singleton = infix(inner(expr.key), ":>", inner(expr.value), Precedence.SET)
        return infix(
            Term(concat("(", singleton.text, ")")), "@@", scope(expr.operand), Precedence.MERGE
        )
    base, clauses = _changes(expr, scope)
    head = concat(scope(base).at(Precedence.MERGE), " EXCEPT")
    return Term(concat("[", hung(head, listed("", clauses, ""), by=1), "]"))


def _changes(expr: Store, scope: Scope) -> tuple[Expr, list[Doc]]:
    """Return the base value and the `EXCEPT` clauses of a chain of stores, in order."""
    base, before = expr.operand, list[Doc]()
    if isinstance(base, Store) and _has_place(base, scope):
        base, before = _changes(base, scope)
    path, previous, value = [_place(expr.key, expr, scope)], _at(expr), expr.value
    while isinstance(value, Store) and value.operand == previous and _has_place(value, scope):
        path.append(_place(value.key, value, scope))
        previous, value = _at(value), value.value
    term = scope.holding(previous)(value)
    return base, [*before, hung(concat("!", *path, " ="), term.text)]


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
    outer_scope = scope.holding(None)
    index = (
        one_based_index(expr.operand, key, outer_scope)
        if isinstance(expr.type, ListType)
        else outer_scope(key)
    )
    return concat("[", index.text, "]")


def translate_merge(expr: Merge, scope: Scope) -> Term:
    """Translate a dict union, in which the right operand wins."""
    match expr.right:
        case MapComprehension(Local(key), value, (generator,)) if (
            total_depth(expr.left, scope.levels) and (key,) == generator.targets
        ):
            keys = scope.world.set_of(expr.type.key)
            variable = bind_generator(generator, scope)
            tests = list(map(variable.scope, variable.conditions))
            if not (
                isinstance(generator.iterable, Domain) and generator.iterable.of == expr.type.key
            ):
                tests.insert(0, infix(Term(variable.name), r"\in", variable.of, Precedence.COMPARE))
            old = indexed(scope.free(key)[1](expr.left), Term(variable.name))
            new = variable.scope.given(*variable.conditions)(value)
            body = if_then_else(junction("/\\", tests), new, old) if tests else new
            return function(concat(rf"{variable.name} \in ", keys.text), body)
        case _:
            return infix(scope(expr.right), "@@", scope(expr.left), Precedence.MERGE, chains=True)


def translate_removal(expr: Removed, scope: Scope) -> Term:
    """Translate the removal of an element or key that must be present."""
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
            removed = braces(_present(expr, scope).text)
            return infix(scope(expr.operand), "\\", removed, Precedence.SET)


def _present(expr: Removed, scope: Scope) -> Term:
    """Translate the removed element, asserting its presence unless that is known."""
    outer_scope = scope.holding(None)
    key = outer_scope(expr.key)
    if is_known_member(expr.key, expr.operand, scope):
        return key
    container = outer_scope(expr.operand)
    if isinstance(expr.type, MapType):
        container = prefixed("DOMAIN ", container, Precedence.APPLIED)
    return applied("Present", key, container)


def is_known_member(element: Expr, container: Expr, scope: Scope) -> bool:
    """Return whether the scope's facts imply that `element` is in `container`."""
    target = _plain(container)
    for fact in scope.known:
        match fact:
            case Membership(other, collection) if other == element:
                if (
                    _plain(collection) == target
                    or Compare(Relation.LE, _plain(collection), target) in scope.known
                ):
                    return True
            case Compare(Relation.EQ, GetOr(collection, key, Literal(None)), value) if (
                key == element
            ):
                if _plain(collection) == target and value != Literal(None, NONE):
                    return True
            case IsInstance(GetOr(collection, key, Literal(None)), options) if key == element:
                if _plain(collection) == target and NONE not in options:
                    return True
            case _:
                pass
    return isinstance(container.type, MapType) and total_depth(container, scope.levels) > 0


def _plain(expr: Expr) -> Expr:
    while isinstance(expr, Narrow | Keys):
        expr = expr.operand
    return expr
