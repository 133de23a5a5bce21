"""Desugar mutating method calls to assignments: `xs.append(x)` to `xs = xs + [x]`."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.errors.statements import InvalidAssignmentTarget
from modelcheck.frontend.lowering.calls.method_calls import (
    lower_mutating_method,
    mutating_methods,
    unknown_method,
)
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import is_nondeterministic
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.tuple_constants import reject_tuple_constant
from modelcheck.frontend.lowering.expressions.lvalues import (
    fresh,
    hoist_choices,
    lower_place,
    place_type,
    read_of,
)
from modelcheck.frontend.lowering.primitives.lists import pop_index
from modelcheck.ir.expr import (
    Constant,
    Expr,
    FieldRead,
    GetOr,
    Index,
    Let,
    Literal,
    Local,
    Lookup,
    Removed,
    Store,
)
from modelcheck.ir.stmt import Assign, KeyPlace, LocalPlace, Place, Stmt
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import INT, BagType, IntType, ListType, MapType


def lower_mutation(node: ast.Call, function: ast.Attribute, scope: Scope) -> tuple[Stmt, ...]:
    """Give the statements of `place.method(...)`.

    Raises: `LoweringError` when the place has no such method, or cannot be changed.
    """
    if function.attr == "pop" and len(node.args) > 1:
        return _lower_discarded_pop(node, function, scope)
    before, place = hoist_choices(lower_place(function.value, scope, "changed in place"), scope)
    now = dispatch.apply_narrowing(read_of(place), scope)
    first, node = _hoist_call_choices(node, function, place, now, scope)
    after = lower_mutating_method(function.attr, now, node, scope)
    if after is None:
        raise unknown_method(now.type, function, scope)
    if isinstance(place, KeyPlace) and now not in walk(after):
        # What is cleared is read all the same: it may not be there.
        after = Let(fresh("cleared", scope), now, after, after.type, span=after.span)
    return (*before, *first, Assign(place, after, in_place=True, span=scope.span(node)))


def _lower_discarded_pop(node: ast.Call, function: ast.Attribute, scope: Scope) -> tuple[Stmt, ...]:
    """Give `d.pop(key, default)` as a statement: the default is evaluated, and dropped."""
    before, found, removed = lower_pop(node, function, scope)
    if isinstance(found, GetOr) and isinstance(
        found.default, Literal | Constant | Local | FieldRead
    ):
        return (*before, removed)
    return (*before, _store_temporary(fresh("popped", scope), found, scope), removed)


def _store_temporary(name: str, value: Expr, scope: Scope) -> Assign:
    """Give the value to a local that the author did not write."""
    type_ = erase_bounds(value.type)
    scope.declare(name, type_)
    return Assign(LocalPlace(name, type_, span=value.span), value, span=value.span)


_FIRST_USED_TWICE: Final = ("pop", "setdefault", "insert")


def _hoist_call_choices(
    node: ast.Call, function: ast.Attribute, place: Place, now: Expr, scope: Scope
) -> tuple[list[Stmt], ast.Call]:
    """Give statements that make the choices in a key or index, and the call without them.

    What a method reads and then writes under a key names the key twice: a choice is made once,
    after the place was read.
    """
    if function.attr not in _FIRST_USED_TWICE or not node.args:
        return [], node
    kind = now.type.key if isinstance(now.type, MapType) else INT
    key = dispatch.lower_expr(node.args[0], scope, kind)
    if not is_nondeterministic(key):
        return [], node
    before: list[Stmt] = []
    if isinstance(place, KeyPlace):
        before.append(_store_temporary(fresh("held", scope), now, scope))
    name = fresh("chosen", scope)
    before.append(_store_temporary(name, key, scope))
    chosen = ast.copy_location(ast.Name(name, ast.Load()), node.args[0])
    call = ast.Call(function, [chosen, *node.args[1:]], node.keywords)
    return before, ast.copy_location(call, node)


def is_mutating_call(node: ast.Call, scope: Scope) -> bool:
    """Tell whether the call is of a method that changes a place of the spec in place."""
    if not isinstance(node.func, ast.Attribute):
        return False
    try:
        place = lower_place(node.func.value, scope)
    except LoweringError:
        return False
    return node.func.attr in mutating_methods(place_type(place, scope))


def lower_pop(
    node: ast.Call, function: ast.Attribute, scope: Scope
) -> tuple[list[Stmt], Expr, Assign]:
    """Give `place.pop(...)`: statements before, the value that it gives, and the removal.

    Raises: `LoweringError` when the place has no `pop`.
    """
    before, place = hoist_choices(lower_place(function.value, scope, "changed in place"), scope)
    now = dispatch.apply_narrowing(read_of(place), scope)
    first, node = _hoist_call_choices(node, function, place, now, scope)
    span = scope.span(node)
    found: Expr
    match now.type:
        case MapType(key=key_type, value=value):
            given, _ = match_arguments(node, scope, "d.pop(key, default)", least=1, most=2)
            key = dispatch.lower_as(given[0], scope, key_type)
            if len(given) > 1:
                default = reject_tuple_constant(dispatch.lower_expr(given[1], scope, value))
                found = GetOr(now, key, default, assignable_join(value, default.type), span=span)
            else:
                found = Lookup(now, key, value, span=span)
        case ListType(element=element):
            given, _ = match_arguments(node, scope, "items.pop(index)", least=0, most=1)
            found = Index(now, pop_index(node, scope), element, span=span)
        case _:
            raise unknown_method(now.type, function, scope)
    after = lower_mutating_method("pop", now, node, scope)
    if after is None:
        raise unknown_method(now.type, function, scope)
    return [*before, *first], found, Assign(place, after, in_place=True, span=span)


def lower_delete(place: Place, scope: Scope, node: ast.stmt) -> tuple[Stmt, ...]:
    """Give `del base[key]`.

    Raises: `LoweringError` when the place is not a key of a dict, list or Counter.
    """
    before, settled_place = hoist_choices(place, scope)
    if not isinstance(settled_place, KeyPlace):
        instead = "leave it out: a field always has a value, and locals end with the body"
        raise LoweringError(InvalidAssignmentTarget("deleted", instead, span=place.span))
    base, key = settled_place.base, settled_place.key
    span = scope.span(node)
    now = dispatch.apply_narrowing(read_of(base), scope)
    after: Expr
    match now.type:
        case BagType():
            zero = Literal(0, IntType(0, 0), span=span)
            after = Store(now, key, zero, now.type, span=span)
        case MapType() | ListType():
            after = Removed(now, key, now.type, span=span)
        case _:
            raise LoweringError(InvalidAssignmentTarget("deleted", span=place.span))
    return (*before, Assign(base, after, in_place=True, span=span))
