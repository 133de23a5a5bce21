"""Lower the methods of `set` and `frozenset`."""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import Final

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.arguments import match_arguments
from modelcheck.compiler.lowering.core.builders import as_list, integer, item_at
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions.collection_literals import check_hashable
from modelcheck.compiler.lowering.expressions.comprehensions import lower_iterable
from modelcheck.compiler.lowering.primitives import collections
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import assignable_join, element_type
from modelcheck.ir.types import SetType, Type
from modelcheck.loader.errors.checks import hidden_search
from modelcheck.passes.fallible_searches import fallible_loops

_STOPPING_EARLY: Final = ("isdisjoint", "issubset", "issuperset", "intersection")
"""The methods for which CPython need not exhaust an iterator."""


def _lower_as_set(
    call: ast.Call, node: ast.expr, scope: Scope, element: Type
) -> tuple[Expr, SetType]:
    """Lower an iterable argument as a set, and return it with its type.

    Raises: `LoweringError` if it is not iterable, or if its order decides whether it raises.
    """
    other = dispatch.lower_expr(node, scope, SetType(element))
    if isinstance(other.type, SetType):
        return other, other.type
    items = lower_iterable(node, scope)
    stops_early = _method_name(call).startswith(_STOPPING_EARLY)
    if stops_early and fallible_loops(ex.Membership(items, items)):
        raise LoweringError(hidden_search(items.span))
    type_ = SetType(element_type(items.type))
    check_hashable(type_.element, "a member of a set", items)
    members = ex.Convert(
        items, type_, span=items.span, is_implicit=True, exhausts_operand=not stops_early
    )
    return members, type_


def _method_name(node: ast.Call) -> str:
    return node.func.attr if isinstance(node.func, ast.Attribute) else ast.unparse(node.func)


def _set_operation_lowering(
    op: ex.SetOp, *, in_place: bool = False
) -> collections.MethodLowering[SetType]:
    def lower(operand: Expr, type_: SetType, node: ast.Call, scope: Scope) -> Expr:
        usage = f"s.{_method_name(node)}({'xs' if in_place else 'other'}, ...)"
        others, _ = match_arguments(node, scope, usage, min_args=1, max_args=9)
        result = operand
        for other in others:
            right, other_type = _lower_as_set(node, other, scope, type_.element)
            if in_place:  # the receiver keeps its type
                dispatch.check_type(right, replace(other_type, element=type_.element))
            elif op in {ex.SetOp.UNION, ex.SetOp.SYMMETRIC}:
                type_ = replace(type_, element=assignable_join(type_.element, other_type.element))
            result = ex.SetBinary(op, result, right, type_, span=scope.span(node))
        return result

    return lower


def _subset_test_lowering(relation: ex.Relation) -> collections.MethodLowering[SetType]:
    def lower(operand: Expr, type_: SetType, node: ast.Call, scope: Scope) -> Expr:
        (other,), _ = match_arguments(node, scope, f"s.{_method_name(node)}(other)", min_args=1)
        right, _ = _lower_as_set(node, other, scope, type_.element)
        return ex.Compare(relation, operand, right, span=scope.span(node))

    return lower


def _lower_isdisjoint(operand: Expr, type_: SetType, node: ast.Call, scope: Scope) -> Expr:
    (other,), _ = match_arguments(node, scope, "s.isdisjoint(other)", min_args=1)
    span = scope.span(node)
    right, _ = _lower_as_set(node, other, scope, type_.element)
    common = ex.SetBinary(ex.SetOp.INTERSECTION, operand, right, type_, span=span)
    return ex.Compare(ex.Relation.EQ, common, ex.SetLiteral((), type_, span=span), span=span)


def _element_update_lowering(op: ex.SetOp) -> collections.MethodLowering[SetType]:
    def lower(receiver: Expr, type_: SetType, node: ast.Call, scope: Scope) -> Expr:
        (argument,), _ = match_arguments(node, scope, f"s.{_method_name(node)}(x)", min_args=1)
        element, members = dispatch.lower_expr(argument, scope, type_.element), type_
        if op is ex.SetOp.DIFFERENCE and dispatch.may_be_none(element, type_.element, scope):
            members = SetType(element.type)
        element = dispatch.presume_not_none(element, members.element, scope)
        dispatch.check_type(element, members.element)
        single = ex.SetLiteral((element,), members, span=element.span)
        return ex.SetBinary(op, receiver, single, type_, span=scope.span(node))

    return lower


def _lower_remove(receiver: Expr, type_: SetType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "s.remove(x)", min_args=1)
    element = dispatch.lower_sought(argument, scope, type_.element)
    return ex.Removed(receiver, element, type_, span=scope.span(node))


def arbitrary_member(members: Expr) -> Expr:
    """Build `list(members)[0]`, which the order analysis accepts for a singleton."""
    return item_at(as_list(members), integer(0, members.span))


def _lower_pop(receiver: Expr, type_: SetType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "s.pop()", min_args=0)
    return ex.Removed(receiver, arbitrary_member(receiver), type_, span=scope.span(node))


PURE_METHODS: Final[collections.MethodTable[SetType]] = {
    "union": _set_operation_lowering(ex.SetOp.UNION),
    "intersection": _set_operation_lowering(ex.SetOp.INTERSECTION),
    "difference": _set_operation_lowering(ex.SetOp.DIFFERENCE),
    "symmetric_difference": _set_operation_lowering(ex.SetOp.SYMMETRIC),
    "issubset": _subset_test_lowering(ex.Relation.LE),
    "issuperset": _subset_test_lowering(ex.Relation.GE),
    "isdisjoint": _lower_isdisjoint,
    "copy": collections.lower_copy,
}

MUTATING_METHODS: Final[collections.MethodTable[SetType]] = {
    "add": _element_update_lowering(ex.SetOp.UNION),
    "discard": _element_update_lowering(ex.SetOp.DIFFERENCE),
    "remove": _lower_remove,
    "pop": _lower_pop,
    "clear": collections.clear_lowering(lambda type_, span: ex.SetLiteral((), type_, span=span)),
    "update": _set_operation_lowering(ex.SetOp.UNION, in_place=True),
    "difference_update": _set_operation_lowering(ex.SetOp.DIFFERENCE, in_place=True),
    "intersection_update": _set_operation_lowering(ex.SetOp.INTERSECTION, in_place=True),
    "symmetric_difference_update": _set_operation_lowering(ex.SetOp.SYMMETRIC, in_place=True),
}
"""Methods that mutate in place; allowed only as statements."""
