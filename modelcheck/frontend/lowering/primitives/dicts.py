"""Lower the methods of `dict` and `Map`."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments, signature_error
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.collection_literals import expected_map_type
from modelcheck.frontend.lowering.expressions.tuple_unions import pairs_as_dict
from modelcheck.frontend.lowering.primitives.collections import (
    MethodTable,
    clear_lowering,
    lower_copy,
)
from modelcheck.frontend.lowering.resolution.container_options import OptionReader, factory_result
from modelcheck.ir.expr import (
    Conditional,
    Expr,
    GetOr,
    Items,
    Keys,
    Literal,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    Removed,
    Store,
)
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import NEVER, NONE, IterableType, MapType, TupleType, Type


def lower_defaultdict_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower `defaultdict(factory)`; the factory becomes part of the type."""
    usage = "defaultdict(list) or defaultdict(lambda: 0), with a constant default"
    (function,), _ = match_arguments(node, scope, usage, min_args=1)
    hint, reader = expected_map_type(expected), OptionReader.in_scope(scope)
    result = factory_result(function)
    item = hint.value if hint and hint.value != NEVER else None
    default = dispatch.lower_expr(result, scope, item)
    if item is None or not is_assignable(default.type, item):
        item = erase_bounds(default.type)
    factory = reader.factory(function, item)
    if factory is None:
        raise signature_error(node, scope, usage)
    scope.context.has_defaultdicts = True
    return MapLiteral(
        (), MapType(hint.key if hint else NEVER, item, default=factory), span=scope.span(node)
    )


def _lower_get(operand: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    arguments, _ = match_arguments(node, scope, "d.get(key, default)", min_args=1, max_args=2)
    span = scope.span(node)
    key = dispatch.lower_as(arguments[0], scope, type_.key)
    if len(arguments) > 1:
        default = dispatch.lower_expr(arguments[1], scope, type_.value)
    else:
        default = Literal(None, NONE, span=span)
    return GetOr(operand, key, default, assignable_join(type_.value, default.type), span=span)


def _lower_keys(operand: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "d.keys()", min_args=0)
    return Keys(operand, IterableType(type_.key, ordered=False), span=scope.span(node))


def _lower_values(operand: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "d.values()", min_args=0)
    return MapValues(operand, IterableType(type_.value, ordered=False), span=scope.span(node))


def _lower_items(operand: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "d.items()", min_args=0)
    pair = TupleType((type_.key, type_.value))
    return Items(operand, IterableType(pair, ordered=False), span=scope.span(node))


def _lower_pop(receiver: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    arguments, _ = match_arguments(node, scope, "d.pop(key, default)", min_args=1, max_args=2)
    key = dispatch.lower_as(arguments[0], scope, type_.key)
    span = scope.span(node)
    removed = Removed(receiver, key, type_, span=span)
    if len(arguments) == 1:
        return removed
    return Conditional(Membership(key, receiver, span=span), removed, receiver, type_, span=span)


def _lower_update(receiver: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "d.update(other)", min_args=1)
    other = pairs_as_dict(dispatch.lower_expr(argument, scope, type_), scope)
    frozen = isinstance(other.type, MapType) and other.type.frozen
    default = other.type.default if isinstance(other.type, MapType) else None
    dispatch.check_type(other, MapType(type_.key, type_.value, frozen=frozen, default=default))
    return Merge(receiver, other, type_, span=scope.span(node))


def _lower_setdefault(receiver: Expr, type_: MapType, node: ast.Call, scope: Scope) -> Expr:
    (key_node, default), _ = match_arguments(node, scope, "d.setdefault(key, value)", min_args=2)
    key = dispatch.lower_as(key_node, scope, type_.key)
    value = dispatch.lower_as(default, scope, type_.value)
    span = scope.span(node)
    stored = GetOr(receiver, key, value, type_.value, span=span)
    return Store(receiver, key, stored, type_, span=span)


PURE_METHODS: Final[MethodTable[MapType]] = {
    "get": _lower_get,
    "keys": _lower_keys,
    "values": _lower_values,
    "items": _lower_items,
    "copy": lower_copy,
}

MUTATING_METHODS: Final[MethodTable[MapType]] = {
    "pop": _lower_pop,
    "clear": clear_lowering(lambda type_, span: MapLiteral((), type_, span=span)),
    "update": _lower_update,
    "setdefault": _lower_setdefault,
}
"""Methods that mutate in place; allowed only as statements."""
