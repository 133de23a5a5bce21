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
    clear_method,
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

_ELEMENT: Final = "the element"
"""The name of a round: no author's name has a blank in it."""


def _total(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    del type_
    match_arguments(node, scope, "bag.total()", least=0)
    return Total(operand, span=scope.span(node))


def _counts(operand: Expr, type_: BagType, span: Span) -> tuple[Expr, MapType]:
    """Give the bag as a dict: each of its elements with its count."""
    element = Local(_ELEMENT, type_.element, span=span)
    count = CountOf(operand, element, span=span)
    each = Generator((_ELEMENT,), False, operand, (), span=span)  # `unpack`
    counts = MapType(type_.element, INT)
    return MapComprehension(element, count, (each,), counts, span=span), counts


def _items(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.items()", least=0)
    counts, known = _counts(operand, type_, scope.span(node))
    pair = TupleType((known.key, known.value))
    return Items(counts, IterableType(pair, ordered=False), span=scope.span(node))


def _values(operand: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "bag.values()", least=0)
    counts, known = _counts(operand, type_, scope.span(node))
    return MapValues(counts, IterableType(known.value, ordered=False), span=scope.span(node))


def _bag(op: BagOp) -> MethodLowering[BagType]:
    def change(now: Expr, type_: BagType, node: ast.Call, scope: Scope) -> Expr:
        (given,), _ = match_arguments(node, scope, "bag.update(xs)", least=1)
        items = dispatch.lower_expr(given, scope)
        if not isinstance(items.type, BagType):
            items = lower_iterable(given, scope)
            items = Convert(items, BagType(element_type(items.type)), span=items.span)
        dispatch.check_type(items, BagType(type_.element))
        return BagBinary(op, now, items, type_, span=scope.span(node))

    return change


def _no_bag(type_: BagType, span: Span) -> Expr:
    return Convert(ListLiteral((), ListType(type_.element), span=span), type_, span=span)


PURE_METHODS: Final[MethodTable[BagType]] = {
    "total": _total,
    "items": _items,
    "values": _values,
    "copy": lower_copy,
}
"""The methods that give a value."""

MUTATING_METHODS: Final[MethodTable[BagType]] = {
    "update": _bag(BagOp.UPDATE),
    "clear": clear_method(_no_bag),
}
"""The methods that change a value in place: statements, not expressions."""
