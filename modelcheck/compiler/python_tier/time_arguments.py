"""Decide whether the argument that a running call has just computed may be `None`.

`time.gmtime(stamps.get(key))` converts a stored time, but reads the clock if the key is missing.
The profile function of `input_guard.py` does not get the arguments of a C function, so this module
works from the argument's source:

    stamps.get(key)         has no effect, so it is evaluated again
    self.stamp()            is Python code, whose result the profile function has seen
    stamps.pop() / 1000     is a number
    events.pop().stamp      was tried on a copy of `events`, just before it ran
    json.loads(text)["at"]  is unknown

Invariant: what is unknown may be `None`.  As in `logging_flow.py`, operators and properties are
assumed to have no effect.  Arithmetic is assumed not to give `None`.  A call that rebinds its own
callee is noticed only if it is the whole argument, and the new callee has not run in this step.

Tests: `tests/verdicts/test_folders.py`.
"""

from __future__ import annotations

import ast
from collections import deque
from contextlib import suppress
from copy import copy
from functools import partial
from heapq import heappop
from operator import itemgetter
from types import BuiltinFunctionType, FrameType
from typing import Any, Final

from modelcheck.compiler.python_tier.frame_inspection import SourceIndex, variables
from modelcheck.loader.syntax.traversal import of_type, walk

_NUMERIC: Final = frozenset(
    {"round", "abs", "sum", "floor", "ceil", "trunc", "from_bytes"}
    | {"mktime", "timestamp", "total_seconds"}
)
"""The names of functions in C that return a number."""
_PURE: Final = (getattr, isinstance, len, int, float, str, min, max, sorted, divmod, iter)
_DICT_READERS: Final = frozenset({"get", "keys", "values", "items"})
TAKERS: Final = frozenset({"pop", "popleft", "popitem", "heappop", "next"})
"""The names of functions in C that take an item from their owner, or from their first argument."""
CONVERTERS: Final = frozenset({"gmtime", "localtime", "ctime"})
"""A preview costs a copy, so it is made only within a call of one of these."""
_ITERABLES: Final[tuple[Any, ...]] = ([], (), range(0), deque(), {}, {}.values(), {}.items())
_SUPPLIES: Final = (list, deque, dict, *map(type, map(iter, _ITERABLES)))
"""The classes whose copies give the same items as the original, and leave it alone."""


def may_be_none(
    node: ast.expr,
    scope: dict[str, object],
    returned_none: dict[int, bool],
    *,
    has_run: bool = True,
) -> bool:
    """Return whether `node`, the last expression that ran in `scope`, may have given `None`.

    `returned_none` describes the latest result of each Python function, by the `id` of its code,
    and of each previewed expression, by that of its node.
    `has_run` is false within a branch that may not have been taken.
    """
    if id(node) in returned_none:  # The next evaluation may call something else, without a preview.
        return returned_none.pop(id(node))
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


def preview(frame: FrameType, taker: BuiltinFunctionType, index: SourceIndex) -> dict[int, bool]:
    """Return the entry of `returned_none` for a call of one of `TAKERS` that is about to run.

    It describes the call together with the attributes and subscripts that follow it.
    """
    node = index.running_call(frame)
    if node is None or not _is_converted(node, index):
        return {}
    scope = dict(variables(frame))
    item = _next_item(taker, [*map(partial(_reevaluate, scope=scope), node.args)])
    value: Any = ast.Name("<item>", ast.Load())
    while isinstance(parent := index.parents[node], ast.Attribute | ast.Subscript):
        inner, value, node = value, copy(parent), parent
        value.value = inner
    # Only a constant index can be evaluated here.  Any other may depend on the call's effect.
    return {id(node): _reevaluate(ast.fix_missing_locations(value), {"<item>": item}) is None}


def _is_converted(node: ast.AST, index: SourceIndex) -> bool:
    """Return whether an expression is within a call of one of `CONVERTERS`."""
    while not isinstance(node := index.parents[node], ast.stmt):
        match node:
            case ast.Call(ast.Name(name) | ast.Attribute(_, name)) if name in CONVERTERS:
                return True
            case _:
                pass
    return False


def _next_item(taker: Any, arguments: list[object]) -> object:  # noqa: ANN401  # any signature
    """Return what a call will take, or `None` if that is unknown, as such an argument is."""
    if None in arguments[:1]:  # An unknown default does no harm.
        return None
    # `heappop` itself would run the items' `__lt__`.
    take: Any = itemgetter(0) if taker is heappop else taker
    if taker not in (next, heappop):
        arguments = [taker.__self__, *arguments]
        take = getattr(type(taker.__self__), taker.__name__, None)
    with suppress(Exception):  # The real call is about to raise too.
        supply, *others = arguments
        if type(supply) in _SUPPLIES:
            return take(copy(supply), *others)
    return None


def _returns_number(callee: object, call: ast.Call) -> bool:
    if callee in (min, max):  # A comparison with `None` would have raised.
        return len(call.args) > 1 and not call.keywords
    if isinstance(callee, BuiltinFunctionType):
        return callee.__name__ in _NUMERIC
    return callee in (int, float)  # pyright: ignore[reportUnnecessaryContains]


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
