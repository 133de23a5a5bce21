r"""Translate collection updates to `EXCEPT`, `@@` and set difference.

latest[r] += 1              [latest EXCEPT ![r] = @ + 1]
queue[r][m] = entry         [queue EXCEPT ![r] = (m :> entry) @@ @]
network.remove(m)           network \ {m}
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.expressions.comprehensions import (
    bind_generator,
    function_constructor,
    one_based_index,
)
from modelcheck.export.tla.syntax.pretty_printer import Doc, bracketed_list, concat, hanging_indent
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    apply_function,
    apply_operator,
    braces,
    if_then_else,
    infix_operation,
    junction,
    prefix_operation,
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
        return apply_operator("WithCount", scope(expr.operand), key, value)
    if isinstance(expr.type, MapType) and not total_depth(expr.operand, scope.total_depths):
        inner = scope.with_old_value(None)
        singleton = infix_operation(inner(expr.key), ":>", inner(expr.value), Precedence.SET)
        return infix_operation(
            Term(concat("(", singleton.text, ")")), "@@", scope(expr.operand), Precedence.MERGE
        )
    base, clauses = _except_clauses(expr, scope)
    head = concat(scope(base).parenthesized_for(Precedence.MERGE), " EXCEPT")
    return Term(concat("[", hanging_indent(head, bracketed_list("", clauses, ""), indent=1), "]"))


def _except_clauses(expr: Store, scope: Scope) -> tuple[Expr, list[Doc]]:
    """Return the base value and the `EXCEPT` clauses of a chain of stores, in order."""
    base, before = expr.operand, list[Doc]()
    if isinstance(base, Store) and _can_use_except(base, scope):
        base, before = _except_clauses(base, scope)
    path, previous, value = (
        [_except_selector(expr.key, expr, scope)],
        _previous_entry(expr),
        expr.value,
    )
    while isinstance(value, Store) and value.operand == previous and _can_use_except(value, scope):
        path.append(_except_selector(value.key, value, scope))
        previous, value = _previous_entry(value), value.value
    term = scope.with_old_value(previous)(value)
    return base, [*before, hanging_indent(concat("!", *path, " ="), term.text)]


def _can_use_except(expr: Store, scope: Scope) -> bool:
    match expr.type:
        case MapType():
            return total_depth(expr.operand, scope.total_depths) > 0
        case ListType():
            return True
        case _:
            return False


def _previous_entry(expr: Store) -> Expr:
    kind = Index if isinstance(expr.type, ListType) else Lookup
    type_ = expr.type.value if isinstance(expr.type, MapType) else expr.type.element
    return kind(expr.operand, expr.key, type_)


def _except_selector(key: Expr, expr: Store, scope: Scope) -> Doc:
    outer_scope = scope.with_old_value(None)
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
            total_depth(expr.left, scope.total_depths) and (key,) == generator.targets
        ):
            keys = scope.values.type_set(expr.type.key)
            variable = bind_generator(generator, scope)
            tests = list(map(variable.scope, variable.conditions))
            if not (
                isinstance(generator.iterable, Domain) and generator.iterable.of == expr.type.key
            ):
                tests.insert(
                    0,
                    infix_operation(
                        Term(variable.name), r"\in", variable.domain, Precedence.COMPARE
                    ),
                )
            old = apply_function(scope.fresh_name(key)[1](expr.left), Term(variable.name))
            new = variable.scope.assuming(*variable.conditions)(value)
            body = if_then_else(junction("/\\", tests), new, old) if tests else new
            return function_constructor(concat(rf"{variable.name} \in ", keys.text), body)
        case _:
            return infix_operation(
                scope(expr.right), "@@", scope(expr.left), Precedence.MERGE, chains=True
            )


def translate_removal(expr: Removed, scope: Scope) -> Term:
    """Translate the removal of an element or key that must be present."""
    match expr.type:
        case ListType():
            if expr.key == Literal(0, expr.key.type):
                return apply_operator("Tail", scope(expr.operand))
            return apply_operator(
                "RemoveAt", scope(expr.operand), one_based_index(expr.operand, expr.key, scope)
            )
        case MapType():
            return apply_operator("Without", scope(expr.operand), _assert_present(expr, scope))
        case _:
            removed = braces(_assert_present(expr, scope).text)
            return infix_operation(scope(expr.operand), "\\", removed, Precedence.SET)


def _assert_present(expr: Removed, scope: Scope) -> Term:
    """Translate the removed element, asserting its presence unless that is known."""
    outer_scope = scope.with_old_value(None)
    key = outer_scope(expr.key)
    if is_known_member(expr.key, expr.operand, scope):
        return key
    container = outer_scope(expr.operand)
    if isinstance(expr.type, MapType):
        container = prefix_operation("DOMAIN ", container, Precedence.APPLIED)
    return apply_operator("Present", key, container)


def is_known_member(element: Expr, container: Expr, scope: Scope) -> bool:
    """Return whether the scope's facts imply that `element` is in `container`."""
    target = _underlying_container(container)
    for fact in scope.facts:
        match fact:
            case Membership(other, collection) if other == element:
                if (
                    _underlying_container(collection) == target
                    or Compare(Relation.LE, _underlying_container(collection), target)
                    in scope.facts
                ):
                    return True
            case Compare(Relation.EQ, GetOr(collection, key, Literal(None)), value) if (
                key == element
            ):
                if _underlying_container(collection) == target and value != Literal(None, NONE):
                    return True
            case IsInstance(GetOr(collection, key, Literal(None)), options) if key == element:
                if _underlying_container(collection) == target and NONE not in options:
                    return True
            case _:
                pass
    return isinstance(container.type, MapType) and total_depth(container, scope.total_depths) > 0


def _underlying_container(expr: Expr) -> Expr:
    while isinstance(expr, Narrow | Keys):
        expr = expr.operand
    return expr
