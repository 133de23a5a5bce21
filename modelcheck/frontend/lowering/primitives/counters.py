"""Lower the methods of `Counter`."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.primitives.collections import (
    MethodLowering,
    MethodTable,
    clear_lowering,
    lower_copy,
)
from modelcheck.ir.expr import (
    BagBinary,
    BagOp,
    Convert,
    CountOf,
    Expr,
    Generator,
    Items,
    ListLiteral,
    Local,
    MapComprehension,
    MapValues,
    Total,
)
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import INT, BagType, IterableType, ListType, MapType, TupleType
from modelcheck.source.span import Span

_ELEMENT_VARIABLE: Final = "the element"
"""A generated loop variable; the space prevents clashes with user names."""


def _lower_total(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    del type_
    match_arguments(node, scope, "bag.total()", min_args=0)
    return Total(operand, span=scope.span(node))


def _bag_as_dict(operand: Expr, type_: BagType, span: Span) -> tuple[Expr, MapType]:
    """Convert a bag to a dict from elements to counts."""
    element = Local(_ELEMENT_VARIABLE, type_.element, span=span)
    count = CountOf(operand, element, span=span)
    generator = Generator((_ELEMENT_VARIABLE,), False, operand, (), span=span)  # `unpack`
    map_type = MapType(type_.element, INT)
    return MapComprehension(element, count, (generator,), map_type, span=span), map_type


def _lower_items(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.items()", min_args=0)
    counts, map_type = _bag_as_dict(operand, type_, scope.span(node))
    pair = TupleType((map_type.key, map_type.value))
    return Items(counts, IterableType(pair, ordered=False), span=scope.span(node))


def _lower_values(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.values()", min_args=0)
    counts, map_type = _bag_as_dict(operand, type_, scope.span(node))
    return MapValues(counts, IterableType(map_type.value, ordered=False), span=scope.span(node))


def _bag_update_lowering(op: BagOp) -> MethodLowering[BagType]:
    def lower(receiver: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
        (argument,), _ = match_arguments(node, scope, "bag.update(xs)", min_args=1)
        items = dispatch.lower_expr(argument, scope)
        if not isinstance(items.type, BagType):
            items = lower_iterable(argument, scope)
            items = Convert(items, BagType(element_type(items.type)), span=items.span)
        dispatch.check_type(items, BagType(type_.element))
        return BagBinary(op, receiver, items, type_, span=scope.span(node))

    return lower


def _empty_bag(type_: BagType, span: Span) -> Expr:
    return Convert(ListLiteral((), ListType(type_.element), span=span), type_, span=span)


PURE_METHODS: Final[MethodTable[BagType]] = {
    "total": _lower_total,
    "items": _lower_items,
    "values": _lower_values,
    "copy": lower_copy,
}

MUTATING_METHODS: Final[MethodTable[BagType]] = {
    "update": _bag_update_lowering(BagOp.UPDATE),
    "clear": clear_lowering(_empty_bag),
}
"""Methods that mutate in place; allowed only as statements."""
