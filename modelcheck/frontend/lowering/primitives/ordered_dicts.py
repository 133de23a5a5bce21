"""Lower the methods that `OrderedDict` adds to `dict`; see `rewrites.association_lists`."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.builders import as_list, integer, item_at, make_tuple
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.primitives import dicts
from modelcheck.frontend.lowering.primitives.collections import MethodTable
from modelcheck.ir.expr import Expr, Keys, Literal, Lookup, MapLiteral, Merge, Removed, Store
from modelcheck.ir.types import IterableType, MapType


def _match_end(node: ast.Call, scope: Scope, usage: str, count: int) -> tuple[list[ast.expr], bool]:
    """Return the first `count` arguments, and the value of the argument `last` after them."""
    arguments, keywords = match_arguments(
        node, scope, usage, min_args=count, max_args=count + 1, keywords=("last",)
    )
    match [dispatch.lower_expr(each, scope) for each in (*arguments[count:], *keywords.values())]:
        case []:
            return arguments, True
        case [Literal(bool(is_last))]:
            return arguments[:count], is_last
        case _:
            raise signature_error(node, scope, usage)


def _lower_move_to_end(table: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), is_last = _match_end(node, scope, "d.move_to_end(key, last=False)", 1)
    key = require_deterministic(dispatch.lower_as(argument, scope, type_.key), node, scope)
    span = scope.span(node)
    value, rest = Lookup(table, key, type_.value, span=span), Removed(table, key, type_, span=span)
    if is_last:
        return Store(rest, key, value, type_, span=span)
    return Merge(MapLiteral(((key, value),), type_, span=span), rest, type_, span=span)


def _end_key(table: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    _, is_last = _match_end(node, scope, "d.popitem(last=False)", 0)
    span = scope.span(node)
    keys = Keys(table, IterableType(type_.key, ordered=False), span=span)
    return item_at(as_list(keys), integer(-1 if is_last else 0, span))


def _lower_popitem(table: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    return Removed(table, _end_key(table, type_, node, scope), type_, span=scope.span(node))


def lower_popped_pair(table: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    """Lower the result of `popitem`, to be evaluated before the removal."""
    key, span = _end_key(table, type_, node, scope), scope.span(node)
    return make_tuple((key, Lookup(table, key, type_.value, span=span)), span)


MUTATING_METHODS: Final[MethodTable[MapType]] = {
    **dicts.MUTATING_METHODS,
    "move_to_end": _lower_move_to_end,
    "popitem": _lower_popitem,
}
