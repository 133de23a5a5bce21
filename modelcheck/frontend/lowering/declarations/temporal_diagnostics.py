"""Diagnose expressions misused as temporal formulas or state predicates."""

from __future__ import annotations

import ast
from collections.abc import Callable
from inspect import signature
from typing import Final

from modelcheck.frontend.errors.temporal import BooleanOperatorOnFormula, NotAFormula
from modelcheck.frontend.lowering.calls import helper_calls
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.resolution.annotation_evaluation import returns_formula
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.lang import all_of, always, any_of, eventually, implies, leads_to
from modelcheck.lang.marks import MARK, Mark, Role

_WORDS: Final = (all_of, always, any_of, eventually, implies, leads_to)
_JOINED: Final = ((all, "all_of"), (any, "any_of"))


def is_formula(node: ast.expr, scope: Scope) -> bool:
    """Tell whether an expression calls a word, or a helper, that gives a formula."""
    if not isinstance(node, ast.Call):
        return False
    if any(lookup_qualified(node.func, scope) is each for each in _WORDS):
        return True
    helper = helper_calls.resolve_helper(node, scope)
    return helper is not None and returns_formula(helper.function, scope.context)


def is_predicate(node: ast.expr, scope: Scope) -> bool:
    """Tell whether an expression is a lambda, or a method that is not called."""
    return isinstance(node, ast.Lambda) or method_of(node, scope) is not None


def method_of(node: ast.expr, scope: Scope) -> Callable[..., object] | None:
    """Give the method that an expression as `self.name` names."""
    if not isinstance(node, ast.Attribute):
        return None
    part = scope.instance_of(node.value)
    method: object = None if part is None else getattr(part.cls, node.attr, None)
    return method if callable(method) else None


def boolean_operator_error(
    node: ast.BoolOp | ast.UnaryOp, scope: Scope
) -> BooleanOperatorOnFormula:
    """Say what to write for `and`, `or` or `not` of formulas, or of conditions."""
    span = scope.span(node)
    if isinstance(node, ast.UnaryOp):
        if is_formula(node.operand, scope):
            instead = f"implies({ast.unparse(node.operand)}, lambda: False)"
        else:
            instead = f"lambda: not {_predicate_call_text(node.operand, scope)}"
        return BooleanOperatorOnFormula("not", instead, span=span)
    operator, word = ("and", "all_of") if isinstance(node.op, ast.And) else ("or", "any_of")
    parts = ", ".join(_as_claim(each, scope) for each in node.values)
    return BooleanOperatorOnFormula(operator, f"{word}({parts})", span=span)


def predicate_expected_error(node: ast.Attribute, scope: Scope) -> NotAFormula | None:
    """Say why a method that is not called cannot be a condition, if it cannot."""
    method = method_of(node, scope)
    if method is None:
        return None
    text = ast.unparse(node)
    mark = getattr(method, MARK, None)
    names = ", ".join([*signature(method).parameters][1:])
    if isinstance(mark, Mark) and mark.role is Role.ACTION:
        problem, instead = "is an action, not a condition", f"lambda: happened({text})"
    elif returns_formula(method, scope.context):
        problem, instead = "returns a formula only if it is called", f"{text}({names})"
    elif names:
        problem, instead = "has parameters, and is given none", f"lambda: {text}({names})"
    else:
        return None
    return NotAFormula(text, problem, f"write `{instead}`", span=scope.span(node))


def formula_expected_error(node: ast.expr, scope: Scope) -> NotAFormula:
    """Say why an expression is neither a formula nor a condition.

    Raises: `Found` when something in it is wrong by itself.
    """
    text, span = ast.unparse(node), scope.span(node)
    match node:
        case ast.GeneratorExp() | ast.ListComp() | ast.List() | ast.Tuple():
            problem = "is a collection, not a formula"
            return NotAFormula(text, problem, f"write `all_of(*{text})`", span=span)
        case ast.Call(func=function, args=[ast.GeneratorExp(elt=each) | ast.ListComp(elt=each)]):
            for builtin, word in _JOINED:
                if lookup_qualified(function, scope) is builtin and is_formula(each, scope):
                    problem = "joins conditions, and these are formulas"
                    instead = f"write `{word}(*{ast.unparse(node.args[0])})`"
                    return NotAFormula(text, problem, instead, span=span)
        case _:
            pass
    dispatch.lower_expr(node, scope)
    instead = f"write `lambda: {text}`"
    if isinstance(node, ast.Call) and not node.args and method_of(node.func, scope):
        instead = f"leave out the call, as `{ast.unparse(node.func)}`, or write `lambda: {text}`"
    problem = "is evaluated at once, before there is a moment"
    return NotAFormula(text, problem, instead, span=span)


def _as_claim(node: ast.expr, scope: Scope) -> str:
    text = ast.unparse(node)
    claims = is_formula(node, scope) or is_predicate(node, scope)
    return text if claims else f"lambda: {text}"


def _predicate_call_text(node: ast.expr, scope: Scope) -> str:
    """Give the text of a condition where it is asked."""
    if isinstance(node, ast.Lambda):
        return f"({ast.unparse(node.body)})"
    return f"{ast.unparse(node)}()" if method_of(node, scope) else ast.unparse(node)
