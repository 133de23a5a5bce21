"""Specialise `functools.reduce` and higher-order helpers for the functions that they are given."""

from __future__ import annotations

import ast
from copy import deepcopy
from types import BuiltinFunctionType, FunctionType
from typing import Final, cast

from modelcheck.frontend.lowering.calls.closures import lower_closure_call
from modelcheck.frontend.lowering.calls.helper_calls import Helper
from modelcheck.frontend.lowering.core.arguments import match_arguments, signature_error
from modelcheck.frontend.lowering.core.effects import has_effect
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.primitives.higher_order import inline_function, located
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.frontend.lowering.resolution.source_lookup import find_definition
from modelcheck.frontend.syntax.guards.leading_guards import names_in
from modelcheck.ir.expr import Expr

_REDUCE: Final = """\
def reduce(ITEMS):
    TOTAL = ITEMS[0]
    for ITEM in ITEMS[1:]:
        TOTAL = STEP
    return TOTAL
"""
_REDUCE_WITH_START: Final = """\
def reduce(ITEMS, START):
    TOTAL = START
    for ITEM in ITEMS:
        TOTAL = STEP
    return TOTAL
"""


def lower_reduce(node: ast.Call, scope: Scope) -> Expr:
    """Lower `reduce(f, xs)` to a generated nested function with a loop.

    Raises: `LoweringError` if `f` has a side effect.
    """
    usage = "reduce(lambda total, x: ..., xs, start)"
    (function, source, *start), _ = match_arguments(node, scope, usage, min_args=2, max_args=3)
    (total, item), step = inline_function(function, 2, node, scope)
    template = ast.parse(_REDUCE_WITH_START if start else _REDUCE).body[0]
    names = {"ITEMS": "the items", "START": "the start", "TOTAL": total, "ITEM": item}
    for each in ast.walk(template):
        ast.copy_location(each, node)
        if isinstance(each, ast.Name):
            each.id = names.get(each.id, each.id)
        elif isinstance(each, ast.arg):
            each.arg = names[each.arg]
    definition = cast("ast.FunctionDef", _Substituter({"STEP": step}).visit(template))
    items = ast.List([ast.Starred(source, ast.Load())], ast.Load())
    call = located(ast.Call(node.func, [items, *start], []), node)
    result = lower_closure_call(definition, call, scope)
    if has_effect(result.function):
        raise signature_error(node, scope, usage)
    return result


def lower_specialised_call(helper: Helper, node: ast.Call, scope: Scope) -> Expr | None:
    """Lower a call of a module-level function that is given global functions; else `None`."""
    passed = {n: each for n, each in enumerate(node.args) if _is_global_function(each, scope)}
    if not passed or helper.owner is not None or node.keywords:
        return None
    unit, original = find_definition(helper.function, scope.context, scope.span(node), "")
    signature = original.args
    others = signature.posonlyargs, signature.kwonlyargs, signature.vararg, signature.kwarg
    if unit.tree is not scope.unit.tree or any(others) or len(signature.args) != len(node.args):
        return None
    functions = {signature.args[n].arg: each for n, each in passed.items()}
    inner = [each for statement in original.body for each in ast.walk(statement)]
    bound = {name for each in inner if (name := _bound_name(each))}
    local = bound | {each.arg for each in signature.args}
    free = {each.id for each in inner if isinstance(each, ast.Name)} - local
    # The copy is lowered as a nested function of the caller, so neither may hide the other's names.
    callers = {*scope.locals, *scope.local_names, *scope.parameters, scope.self_name}
    is_hidden = any(names_in(each) & local for each in passed.values())
    if is_hidden or bound & functions.keys() or free & callers:
        return None
    definition = deepcopy(original)
    definition.name = "_".join([original.name, *map(ast.unparse, passed.values())])
    definition.name = definition.name.replace(".", "_")
    definition.args.args = [each for each in definition.args.args if each.arg not in functions]
    definition.args.defaults = []
    definition.body = [_Substituter(functions).visit(each) for each in definition.body]
    arguments = [each for n, each in enumerate(node.args) if n not in passed]
    return lower_closure_call(definition, located(ast.Call(node.func, arguments, []), node), scope)


def _is_global_function(node: ast.expr, scope: Scope) -> bool:
    root = node.value if isinstance(node, ast.Attribute) else node
    is_global = isinstance(root, ast.Name) and root.id not in {*scope.local_names, scope.self_name}
    return is_global and isinstance(
        lookup_qualified(node, scope), FunctionType | BuiltinFunctionType
    )


def _bound_name(node: ast.AST) -> str | None:
    if isinstance(node, ast.Name):
        return None if isinstance(node.ctx, ast.Load) else node.id
    return node.arg if isinstance(node, ast.arg) else getattr(node, "name", None)


class _Substituter(ast.NodeTransformer):
    def __init__(self, values: dict[str, ast.expr]) -> None:
        self.values = values

    def visit_Name(self, node: ast.Name) -> ast.expr:
        return deepcopy(self.values.get(node.id, node))
