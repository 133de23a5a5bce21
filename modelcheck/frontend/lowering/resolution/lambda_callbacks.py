"""Lambda lifting for callbacks: `is_correct=lambda p: p in self.up` becomes a method."""

from __future__ import annotations

import ast
from copy import copy, deepcopy
from types import FunctionType
from typing import Any

from modelcheck.frontend.errors.statements import NestedDefinition
from modelcheck.frontend.lowering.core.assigned_names import function_locals
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.resolution.source_lookup import GENERATED_DEFINITION
from modelcheck.frontend.syntax.canonical_iteration import canonicalise_iteration
from modelcheck.frontend.syntax.guards.leading_guards import names_in


def lift_lambda(
    node: ast.Lambda, name: str, enclosing: ast.FunctionDef, scope: Scope, *, has_result: bool
) -> FunctionType:
    """Return a function of `self` and the lambda's parameters, for CPython and for lowering.

    Raises: `LoweringError` if the lambda captures anything but `self`, or has special parameters.
    """
    own = node.args
    self_parameter, *others = enclosing.args.args
    free = names_in(node.body) - {each.arg for each in own.args}
    captured = free & {*function_locals(enclosing), *(each.arg for each in others), "super"}
    special = (own.vararg, own.kwarg, *own.kwonlyargs, *own.posonlyargs, *own.defaults)
    if captured or any(special) or any(each.arg == self_parameter.arg for each in own.args):
        raise LoweringError(NestedDefinition("lambda", span=scope.span(node)))
    parameters = copy(own)
    parameters.args = [ast.copy_location(ast.arg(self_parameter.arg), node), *own.args]
    statement = ast.Return(node.body) if has_result else ast.Expr(node.body)
    body = [ast.copy_location(statement, node.body)]
    fields: dict[str, Any] = {"name": name, "args": parameters, "body": body}
    definition = ast.copy_location(ast.FunctionDef(**fields, decorator_list=[], returns=None), node)
    tree = ast.fix_missing_locations(canonicalise_iteration(ast.Module([deepcopy(definition)], [])))
    namespace, defined = dict(scope.unit.namespace), dict[str, FunctionType]()
    code = compile(tree, str(namespace.get("__file__")), "exec")
    exec(code, namespace, defined)  # noqa: S102  # the user's own expression
    setattr(defined[name], GENERATED_DEFINITION, definition)
    return defined[name]
