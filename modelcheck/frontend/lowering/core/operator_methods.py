"""Rewrite arithmetic on a record to calls of its special methods: `a | b` to `a.__or__(b)`."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from copy import copy
from types import FunctionType
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.effects import NeedsStatement
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.special_methods import method_call
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.ir.types import RecordType

_OPERATOR_NAMES: Final[Mapping[type[ast.operator], str]] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.BitOr: "or",
    ast.BitAnd: "and",
    ast.BitXor: "xor",
}


def has_method(operand: ast.expr, method: str, scope: Scope) -> bool:
    """Return whether `operand` is a record whose class defines `method` in Python."""
    classes = _defining_classes(method, scope)
    if not classes:  # the operand is not lowered twice in the usual case
        return False
    type_ = dispatch.lower_expr(operand, scope).type
    return isinstance(type_, RecordType) and type_.name in classes


def operator_call(node: ast.BinOp, scope: Scope) -> ast.Call | None:
    """Return the call that `node` means, unless a reflected method could take precedence."""
    name = _OPERATOR_NAMES.get(type(node.op))
    if name is None or _defining_classes(f"__r{name}__", scope):
        return None
    if not has_method(node.left, f"__{name}__", scope):
        return None
    return method_call(node, node.left, f"__{name}__", node.right)


def operator_assignment(node: ast.AugAssign, scope: Scope) -> ast.Assign | None:
    """Return `a = a.__or__(b)` for `a |= b`, if the target is the same when evaluated again."""
    name = _OPERATOR_NAMES.get(type(node.op))
    if name is None or _defining_classes(f"__i{name}__", scope):
        return None
    if any(isinstance(each, ast.Call | ast.NamedExpr) for each in walk(node.target)):
        return None
    current = copy(node.target)
    current.ctx = ast.Load()
    call = operator_call(ast.copy_location(ast.BinOp(current, node.op, node.value), node), scope)
    if call is None:
        return None
    try:
        dispatch.lower_expr(call, scope)
    except NeedsStatement:  # a side effect could change what the target refers to
        return None
    return ast.copy_location(ast.Assign([node.target], call), node)


def _defining_classes(method: str, scope: Scope) -> set[str]:
    classes = scope.context.classes.items()
    return {name for name, cls in classes if isinstance(getattr(cls, method, None), FunctionType)}
