"""Desugar `zip`, `enumerate`, `next` and keyed extrema to comprehensions."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from dataclasses import replace
from itertools import dropwhile
from types import FunctionType

from modelcheck.compiler.lowering.core import arguments, builders, dispatch
from modelcheck.compiler.lowering.core.builders import type_with_default
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions import collection_literals
from modelcheck.compiler.lowering.expressions.comprehensions import lower_iterable
from modelcheck.compiler.lowering.primitives import key_functions
from modelcheck.compiler.lowering.primitives.higher_order import as_generator_expression
from modelcheck.compiler.lowering.resolution.name_resolution import MISSING, lookup_qualified
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import assignable_join, element_type
from modelcheck.ir.types import INT, IterableType, ListType, MapType, Type, is_mutable
from modelcheck.loader.syntax.traversal import located
from modelcheck.passes.expr_properties import is_generator_expression, is_total
from modelcheck.source.span import Span

INDEX_VARIABLE = "the place"
_BEST_KEY_VARIABLE = "the best"
"""Generated loop variables; the space prevents clashes with user names."""


def lower_enumerate(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    """Lower `enumerate` to a comprehension of (index, item) pairs."""
    usage = "enumerate(items, start)"
    operands, keywords = arguments.match_arguments(
        node, scope, usage, min_args=1, max_args=2, keywords=("start",)
    )
    if len(operands) + len(keywords) > 2:  # noqa: PLR2004  # the start is given twice
        raise arguments.signature_error(node, scope, usage)
    span = scope.span(node)
    items = builders.as_list(key_functions.lower_repeatable(operands[0], node, scope))
    index: Expr = ex.Local(INDEX_VARIABLE, INT, span=span)
    item = ex.Index(items, index, element_type(items.type), span=span)
    start = [*operands[1:], *keywords.values()]
    count: Expr = ex.Size(items, span=span)
    if start:
        first = arguments.require_deterministic(dispatch.lower_int(start[0], scope), node, scope)
        index = ex.Arith(ex.ArithOp.ADD, first, index, span=span)
        if not is_total(first):  # CPython evaluates it even if there are no items
            both = ex.ListLiteral((count, first), ListType(INT), span=span)
            count = builders.item_at(both, builders.integer(0, span))
    return _zip_by_index((index, item), count, span)


def lower_zip(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    """Lower `zip`, stopping at the shortest operand.

    With `strict=True` it runs to the longest, so unequal lengths give an index error.
    """
    usage = "zip(xs, ys, strict=False)"
    operands, keywords = arguments.match_arguments(
        node, scope, usage, min_args=1, max_args=99, keywords=("strict",)
    )
    strict = keywords.get("strict", ast.Constant(value=False))
    if not (isinstance(strict, ast.Constant) and isinstance(strict.value, bool)):
        raise arguments.signature_error(node, scope, usage)
    length_rule = ex.Extremum.MAX if strict.value else ex.Extremum.MIN
    span = scope.span(node)
    lists = [
        builders.as_list(
            arguments.require_deterministic(lower_iterable(operand, scope), node, scope)
        )
        for operand in operands
    ]
    index = ex.Local(INDEX_VARIABLE, INT, span=span)
    items = tuple(ex.Index(list_, index, element_type(list_.type), span=span) for list_ in lists)
    lengths = tuple(ex.Size(list_, span=span) for list_ in lists)
    sizes = ex.ListLiteral(lengths, ListType(INT), span=span)
    return _zip_by_index(items, ex.MinMax(length_rule, sizes, None, INT, span=span), span)


def _zip_by_index(items: tuple[Expr, ...], count: Expr, span: Span) -> Expr:
    """Build `(items for index in range(count))`.

    The tuple is a storable record if no item is mutable; otherwise it can only be unpacked.
    """
    _, generator = builders.bind(INDEX_VARIABLE, builders.indexes(count))
    return builders.iterator(
        builders.make_tuple(items, span), [generator], span, ex.OperandUse.BY_INDEX
    )


def lower_next(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower `next` to the first item of a generator, or the default if it is empty."""
    generator = "(x for x in xs if ...)"
    usage = f"next{generator}" if len(node.args) == 1 else f"next({generator}, default)"
    operands, _ = arguments.match_arguments(node, scope, usage, min_args=1, max_args=2)
    match as_generator_expression(operands[0], scope):
        case ast.GeneratorExp() as source:
            pass
        case ast.Call(func=func, args=[source], keywords=[]) if (
            lookup_qualified(func, scope) is iter
        ):
            pass
        case ast.Call(func) as source if lookup_qualified(func, scope) in (reversed, dropwhile):  # pyright: ignore[reportUnnecessaryContains]
            pass
        case ast.Call() as source if _calls_generator_helper(source, scope):
            pass
        case source:
            if isinstance(source, ast.Call) and lookup_qualified(source.func, scope) is MISSING:
                items, inline = f"iter(list({ast.unparse(source.func)}(...)))", f"`{usage}`"
                usage = f"next({items}, ...), with a generator that may run to its end, or {inline}"
            raise arguments.signature_error(node, scope, usage)
    iterable = lower_iterable(source, scope)
    is_lazy = isinstance(iterable.type, IterableType) and not is_total(iterable)
    # `next` stops at the first item, so an error in a later one must not be raised.
    if is_lazy and isinstance(iterable, ex.ListComprehension):
        iterable = replace(iterable, first_only=True)
    span, items = scope.span(node), builders.as_list(iterable)
    element, zero = element_type(items.type), builders.integer(0, span)
    if len(operands) == 1:
        return ex.Index(items, zero, element, span=span)
    default = dispatch.lower_expr(operands[1], scope, expected)
    type_ = assignable_join(element, default.type)
    fallback = ex.ListLiteral((default,), ListType(type_), span=span)
    return ex.Index(ex.Concat(items, fallback, ListType(type_), span=span), zero, type_, span=span)


def _calls_generator_helper(node: ast.Call, scope: Scope) -> bool:
    is_method = isinstance(node.func, ast.Attribute) and scope.resolve_instance(node.func.value)
    if not (is_method or isinstance(lookup_qualified(node.func, scope), FunctionType)):
        return False
    value = dispatch.lower_expr(node, scope)
    return is_generator_expression(value)


def lower_fromkeys(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower `dict.fromkeys`; the shared value must be immutable."""
    operands, _ = arguments.match_arguments(
        node, scope, "dict.fromkeys(keys, value)", min_args=1, max_args=2
    )
    span, (_, hint) = scope.span(node), collection_literals.expected_entry(expected)
    value_node = operands[1] if len(operands) > 1 else located(ast.Constant(None), node)
    keys = lower_iterable(operands[0], scope)
    value = arguments.require_deterministic(
        dispatch.lower_expr(value_node, scope, hint), node, scope
    )
    if is_mutable(value.type):
        usage = "{key: value for key in keys}, with a new value for each key"
        raise arguments.signature_error(node, scope, usage)
    key_type = element_type(keys.type)
    collection_literals.check_hashable(key_type, "a key", keys)
    generator = ex.Generator((INDEX_VARIABLE,), False, keys, (), span=span)
    generators = (*builders.eager_clauses(builders.singleton(value)), generator)
    key, type_ = ex.Local(INDEX_VARIABLE, key_type, span=span), MapType(key_type, value.type)
    return ex.MapComprehension(key, value, generators, type_, span=span)


def lower_min_max_by_key(
    extremum: ex.Extremum, keywords: Mapping[str, ast.expr], node: ast.Call, scope: Scope
) -> Expr:
    """Lower `min` or `max` with `key=` to the first item that has the extreme key."""
    span = scope.span(node)
    operand = (
        node.args[0] if len(node.args) == 1 else located(ast.List(node.args, ast.Load()), node)
    )
    items = lower_iterable(operand, scope)
    keyed = key_functions.lower_key_function(
        items, keywords["key"], node, scope, may_presume=scope.context.options.presumes_no_ties
    )
    key_type, element = keyed.key.type, keyed.item.type
    values = ex.ListComprehension(
        keyed.key, (keyed.generator(),), IterableType(key_type, ordered=True), span=span
    )
    best = ex.MinMax(extremum, values, None, key_type, span=span)
    best_keys: Expr = builders.singleton(best)
    zero = builders.integer(0, span)
    default: Expr | None = None
    if "default" in keywords:
        default = dispatch.lower_expr(keywords["default"], scope, element)
        is_empty = builders.compare(ex.Size(keyed.items, span=span), "==", zero)
        empty = ex.ListLiteral((), ListType(key_type), span=span)
        best_keys = ex.Conditional(is_empty, empty, best_keys, ListType(key_type), span=span)
    best_key, key_generator = builders.bind(_BEST_KEY_VARIABLE, best_keys)
    if keyed.is_presumed:
        key_generator = replace(key_generator, conditions=(keyed.presume_no_tie(best_key, span),))
    generators = (key_generator, keyed.generator_for_key(best_key))
    type_ = type_with_default(element, default)
    if not keyed.is_ordered:
        matches: Expr = ex.ListComprehension(
            keyed.item, generators, IterableType(element, ordered=False), span=span
        )
        return ex.UniqueElement(matches, default, type_, span=span)
    matches = ex.ListComprehension(keyed.item, generators, ListType(type_), span=span)
    if default is not None:
        fallback = ex.ListLiteral((default,), ListType(type_), span=span)
        matches = ex.Concat(matches, fallback, ListType(type_), span=span)
    return ex.Index(matches, zero, type_, span=span)
