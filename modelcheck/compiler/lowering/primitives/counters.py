"""Lower the methods of `Counter`."""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import Final

from modelcheck.compiler.lowering.core import builders, dispatch
from modelcheck.compiler.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions.comprehensions import lower_iterable
from modelcheck.compiler.lowering.expressions.sequences import RANKED_PAIR
from modelcheck.compiler.lowering.primitives import collections
from modelcheck.compiler.lowering.primitives.key_functions import KeyedItems, sorted_by
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.type_relations import element_type
from modelcheck.ir.types import INT, BagType, IterableType, ListType, MapType, TupleType
from modelcheck.source.span import Span

_ELEMENT_VARIABLE: Final = "the element"
"""A generated loop variable; the space prevents clashes with user names."""


def _lower_total(operand: Expr, _type: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.total()", min_args=0)
    return ex.Total(operand, span=scope.span(node))


def _bag_as_dict(operand: Expr, type_: BagType, span: Span) -> Expr:
    """Convert a bag to a dict from elements to counts."""
    element = ex.Local(_ELEMENT_VARIABLE, type_.element, span=span)
    count = ex.CountOf(operand, element, span=span)
    generator = ex.Generator((_ELEMENT_VARIABLE,), False, operand, (), span=span)
    return ex.MapComprehension(element, count, (generator,), MapType(type_.element, INT), span=span)


def as_live_view(iterable: Expr) -> Expr:
    """Return `items()`, `values()` or `keys()` of a bag as a view of the bag, and not of a copy.

    The result is only for the alias analysis.  Any other iterable is returned as it is.
    """
    match iterable:
        case ex.Items(table) | ex.MapValues(table) | ex.Keys(table):
            pass
        case _:
            return iterable
    match table:
        case ex.MapComprehension(value=ex.CountOf(bag)) if isinstance(
            bag.type, BagType
        ) and table == _bag_as_dict(bag, bag.type, table.span):
            return replace(iterable, operand=bag)
        case _:
            return iterable


def _lower_items(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.items()", min_args=0)
    counts = _bag_as_dict(operand, type_, scope.span(node))
    pair = TupleType((type_.element, INT))
    return ex.Items(counts, IterableType(pair, ordered=False), span=scope.span(node))


def _lower_values(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.values()", min_args=0)
    counts = _bag_as_dict(operand, type_, scope.span(node))
    return ex.MapValues(counts, IterableType(INT, ordered=False), span=scope.span(node))


def _lower_keys(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.keys()", min_args=0)
    counts = _bag_as_dict(operand, type_, scope.span(node))
    return ex.Keys(counts, IterableType(type_.element, ordered=False), span=scope.span(node))


def _lower_elements(operand: Expr, _type: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.elements()", min_args=0)
    span = scope.span(node)
    element, outer = builders.bind(_ELEMENT_VARIABLE, require_deterministic(operand, node, scope))
    _, inner = builders.bind("the copy", builders.indexes(ex.CountOf(operand, element, span=span)))
    return builders.iterator(element, [outer, inner], span)


def _lower_most_common(operand: Expr, _type: BagType, node: ast.Call, scope: Scope) -> Expr:
    """Lower `most_common`.  Ties go by insertion order, which only `Counter(xs)` itself shows."""
    arguments, _ = match_arguments(node, scope, "bag.most_common(n)", min_args=0, max_args=1)
    span, bag = scope.span(node), require_deterministic(operand, node, scope)
    element, generator = builders.bind(_ELEMENT_VARIABLE, bag)
    if isinstance(bag, ex.Convert) and has_defined_order(bag.operand):
        items = builders.as_list(bag.operand)
        index, generator = builders.bind_index(items)
        element = builders.item_at(items, index)
        is_first = builders.compare(ex.IndexOf(items, element, span=span), "==", index)
        generator = replace(generator, conditions=(is_first,))
    pair = builders.make_tuple((element, ex.CountOf(bag, element, span=span)), span)
    pairs = builders.iterator(pair, [generator], span)
    count = ex.Attribute(ex.Local(RANKED_PAIR, pairs.element.type, span=span), "1", INT, span=span)
    keyed = KeyedItems(pairs, RANKED_PAIR, count, is_ordered=True)
    ranking = sorted_by(keyed, span, descending=True)
    if not arguments:
        return ranking
    limit = require_deterministic(dispatch.lower_int(arguments[0], scope), node, scope)
    return builders.first_items(ranking, limit, span)


def _lower_update(receiver: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "bag.update(xs)", min_args=1)
    items = dispatch.lower_expr(argument, scope)
    if isinstance(items.type, MapType):
        raise signature_error(node, scope, "bag.update(xs), with an iterable of elements")
    if not isinstance(items.type, BagType):
        items = lower_iterable(argument, scope)
        items = ex.Convert(
            items, BagType(element_type(items.type)), span=items.span, is_implicit=True
        )
    dispatch.check_type(items, BagType(type_.element))
    return ex.BagBinary(ex.BagOp.UPDATE, receiver, items, type_, span=scope.span(node))


def _empty_bag(type_: BagType, span: Span) -> Expr:
    return ex.Convert(ex.ListLiteral((), ListType(type_.element), span=span), type_, span=span)


PURE_METHODS: Final[collections.MethodTable[BagType]] = {
    "total": _lower_total,
    "items": _lower_items,
    "values": _lower_values,
    "keys": _lower_keys,
    "elements": _lower_elements,
    "most_common": _lower_most_common,
    "copy": collections.lower_copy,
}

MUTATING_METHODS: Final[collections.MethodTable[BagType]] = {
    "update": _lower_update,
    "clear": collections.clear_lowering(_empty_bag),
}
"""Methods that mutate in place; allowed only as statements."""
