"""Fold the conditions that a component's arguments decide, if it selects its claims or fields."""

from __future__ import annotations

import ast

from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.syntax.component_arguments import is_selected, selects_claims
from modelcheck.ir.types import SortType


def fold_condition(test: ast.expr, scope: Scope) -> bool | ast.expr:
    """Return the truth of a condition if it is constant, or else what is left to evaluate."""
    wiring = scope.instance.wiring
    match test:
        case ast.Call(
            func=ast.Attribute(value=receiver, attr="has_claim" | "has_field" as selector),
            args=[ast.Constant(value=str(name))],
            keywords=[],
        ) if wiring is not None and scope.is_self(receiver):
            answer = is_selected(wiring.cls, wiring.things, selector, name, scope.span(test))
            return answer is True  # a diagnostic was reported with the component's members
        case ast.Compare(
            ast.Name(id=name), [ast.NotIn()], [ast.Attribute(value=receiver, attr=argument)]
        ) if selects_claims(scope.instance.cls) and scope.is_self(receiver):
            type_, elements = scope.locals.get(name), scope.instance.arguments.get(argument)
            is_element = (
                isinstance(type_, SortType) and elements is scope.context.classes[type_.name]
            )
            return False if is_element else test
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            folded = fold_condition(operand, scope)
            return not folded if isinstance(folded, bool) else test
        case ast.BoolOp(op=op, values=[first, *others]):
            folded = fold_condition(first, scope)
            if not isinstance(folded, bool):
                return test
            if folded is isinstance(op, ast.Or):
                return folded
            rest = ast.copy_location(ast.BoolOp(op, others), test) if others[1:] else others[0]
            return fold_condition(rest, scope)
        case _:
            return test
