"""Decide whether the argument that a running call has just computed may be `None`.

`time.gmtime(stamps.get(key))` converts a stored time, but reads the clock if the key is missing.
The profile function of `input_guard.py` does not get the arguments of a C function, so this module
works from the argument's source:

    stamps.get(key)         has no effect, so it is evaluated again
    self.stamp()            is Python code, whose result the profile function has seen
    stamps.pop() / 1000     is a number
    stamps.pop()            is unknown

Invariant: what is unknown may be `None`.  As in `logging_flow.py`, operators and properties are
assumed to have no effect.  Arithmetic is assumed not to give `None`.  A call that rebinds its own
callee is noticed only if it is the whole argument, and the new callee has not run in this step.

Tests: `tests/verdicts/test_folders.py`.
"""

from __future__ import annotations

import ast
from collections.abc import Mapping
from types import BuiltinFunctionType
from typing import Final

from modelcheck.loader.syntax.traversal import of_type, walk

_NUMERIC: Final = frozenset(
    {"round", "abs", "sum", "floor", "ceil", "trunc", "from_bytes"}
    | {"mktime", "timestamp", "total_seconds"}
)
"""The names of functions in C that return a number."""
_PURE: Final = (getattr, isinstance, len, int, float, str, min, max, sorted, divmod)
_DICT_READERS: Final = frozenset({"get", "keys", "values", "items"})


def may_be_none(
    node: ast.expr,
    scope: dict[str, object],
    returned_none: Mapping[int, bool],
    *,
    has_run: bool = True,
) -> bool:
    """Return whether `node`, the last expression that ran in `scope`, may have given `None`.

    `returned_none` describes the latest result of each Python function, by the `id` of its code.
    `has_run` is false within a branch that may not have been taken.
    """
    if _reevaluate(node, scope) is not None:
        return False
    match node:
        case ast.BinOp() | ast.UnaryOp():
            return False
        case ast.BoolOp(ast.Or(), [*_, last]) | ast.NamedExpr(_, last):
            return may_be_none(last, scope, returned_none, has_run=False)
        case ast.IfExp(_, then, otherwise):
            return any(
                may_be_none(branch, scope, returned_none, has_run=False)
                for branch in (then, otherwise)
            )
        case ast.Call(function):
            callee = _reevaluate(function, scope)
            if code := getattr(callee, "__code__", None):
                # If the call has run but this function has not, the call has rebound its callee.
                return returned_none.get(id(code), has_run)
            return not _returns_number(callee, node)
        case _:
            return True


def _returns_number(callee: object, call: ast.Call) -> bool:
    if callee in (min, max):  # A comparison with `None` would have raised.
        return len(call.args) > 1 and not call.keywords
    if isinstance(callee, BuiltinFunctionType):
        return callee.__name__ in _NUMERIC
    return callee in (int, float)


def _reevaluate(node: ast.expr, scope: dict[str, object]) -> object:
    """Return the value of `node`; `None` if it raises or may have an effect."""
    effects = of_type(walk(node), ast.Call, ast.NamedExpr)
    if not all(_is_pure_call(effect, scope) for effect in effects):
        return None
    try:
        return eval(compile(ast.Expression(node), "<argument>", "eval"), scope)  # noqa: S307
    except Exception:  # noqa: BLE001  # It is user code; `await` and `yield` do not compile.
        return None


def _is_pure_call(node: ast.AST, scope: dict[str, object]) -> bool:
    if not isinstance(node, ast.Call) or node.keywords:  # A `key` is any function.
        return False
    match _reevaluate(node.func, scope):
        case BuiltinFunctionType(__self__=dict(), __name__=name):
            return name in _DICT_READERS
        case callee:
            return callee in _PURE
