"""Lower the numeric builtins: `abs`, `divmod`, `int`, `pow` and `sum`."""

from __future__ import annotations

import ast
from dataclasses import replace

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments, signature_error
from modelcheck.frontend.lowering.core.builders import (
    arith,
    as_int,
    bind,
    compare,
    integer,
    iterator,
    make_tuple,
)
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.operator_methods import has_method
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.special_methods import method_call
from modelcheck.frontend.lowering.core.types.type_error_messages import type_mismatch_error
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.expressions.integers import once, once_each
from modelcheck.frontend.lowering.expressions.operators import build_binary_op
from modelcheck.ir.expr import Conditional, Expr, ListComprehension, Negate, Sum
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.types import INT, BoolType, IntType, ListKind, ListType, Type


def lower_abs(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    (operand,), _ = match_arguments(node, scope, "abs(n)", min_args=1)
    span = scope.span(node)
    return once(
        dispatch.lower_int(operand, scope),
        "the number",
        lambda n: Conditional(compare(n, "<", 0), Negate(n, span=span), n, INT, span=span),
    )


def lower_divmod(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    operands, _ = match_arguments(node, scope, "divmod(a, b)", min_args=2)
    left, right = (dispatch.lower_int(each, scope) for each in operands)
    span = scope.span(node)
    return once_each(
        left, right, lambda a, b: make_tuple((arith(a, "//", b), arith(a, "%", b)), span)
    )


def lower_int_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    operands, _ = match_arguments(node, scope, "int(condition)", min_args=0, max_args=1)
    if not operands:
        return integer(0, scope.span(node))
    if has_method(operands[0], "__int__", scope):
        return dispatch.lower_as(method_call(node, operands[0], "__int__"), scope, INT)
    return dispatch.lower_int(operands[0], scope)


def lower_pow(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    del expected
    operands, _ = match_arguments(node, scope, "pow(base, exponent)", min_args=2)
    base, exponent = (dispatch.lower_int(each, scope) for each in operands)
    return build_binary_op(base, ast.Pow(), exponent, node, scope)


def lower_sum(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower a sum of integers or conditions, or `sum(lists, [])`."""
    del expected
    usage = "sum(n for x in xs) or sum(numbers, start) or sum(lists, [])"
    (operand, *starts), keywords = match_arguments(
        node, scope, usage, min_args=1, max_args=2, keywords=("start",)
    )
    starts += keywords.values()
    span, items = scope.span(node), lower_iterable(operand, scope)
    element = element_type(items.type)
    match starts, element:
        case [ast.List(elts=[])], ListType(kind=ListKind.LIST):
            row, outer = bind("the row", items)
            item, inner = bind("the item", row)
            return ListComprehension(item, (outer, inner), ListType(item.type), span=span)
        case _, BoolType():
            items = _count_true(items)
        case _ if not is_assignable(element, INT):
            raise LoweringError(type_mismatch_error(INT, element, items.span))
        case _:
            pass
    total = Sum(items, span=span)
    if len(starts) > 1:
        raise signature_error(node, scope, usage)
    # A `bool` is no start: CPython returns it unchanged if there are no items.
    return arith(total, "+", dispatch.lower_as(starts[0], scope, INT)) if starts else total


def _count_true(conditions: Expr) -> Expr:
    if isinstance(conditions, ListComprehension):
        type_ = replace(conditions.type, element=IntType(0, 1))
        return replace(conditions, element=as_int(conditions.element), type=type_)
    condition, generator = bind("the item", conditions)
    return iterator(as_int(condition), [generator], conditions.span)
