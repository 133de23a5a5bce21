"""Decide whether the result of a running call reaches only logging: a forward taint analysis.

`input_guard.py` refuses a step that reads a clock or draws a random number.  Real code often does
so only for its log, which cannot affect the state, so the guard asks `is_only_logged` first.

    start = time.time()                     `start` is tainted, and has one use,
    if time.time() - start > 1:             which decides only
        log.warning("slow")                 whether something is logged.

The analysis finds the running call in the source, and climbs from it to each enclosing expression.
It follows the value through operators, conversions, local variables and the parameters of helpers.
If the value is returned, it goes on in the caller's frame.  Names are looked up in the live frame,
so `log` counts as a logger only if it holds one now, and the function cannot rebind it before the
use: see `_Scope`.

A library's statistic counts as a log, as in `STATS["total"] += elapsed` or `TIMES.append(elapsed)`.
The engine confirms that it is one, and checks that nothing reads it (`eager_statistics.py`).

Invariant: only uses that are known to be harmless are listed.  Any other, such as a store to an
attribute, is `Flow.USED`.  A missing case refuses a valid spec; a wrong one lets a clock into the
state, and can give a false `holds`.

It assumes four things that it does not check:

- Between the call and the use, no other function and no store through an alias replaces a logger,
  or the object that holds a statistic.
- Code does not read back what it gives to a logging package, except through `_LOG_SETTINGS`.
- Implicit calls, as of operators, properties and `__str__`, have no effect.
- Whether an operator or a conversion raises does not depend on the value.

Tests: `tests/verdicts/test_folders.py`.
"""

from __future__ import annotations

import ast
import inspect
import sys
from collections import ChainMap
from collections.abc import Callable, Hashable, Sequence
from enum import IntEnum
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple, TypeAlias

from modelcheck.compiler.python_tier.frame_inspection import SourceIndex, resolve
from modelcheck.loader.syntax.traversal import attribute_chain, bound_names, of_type, walk
from modelcheck.tier_runtime.description import OUTPUT_PACKAGES

_CONVERSIONS: Final = (int, float, str, repr, format, round, abs, dict)
"""The builtins that pass an argument on only through their result."""
_FORMATTERS: Final = frozenset(
    {"isoformat", "strftime", "timestamp", "total_seconds", "astimezone", "date", "time", "hex"}
    | {"replace", "split", "strip", "upper", "lower", "encode", "decode"}
)
"""The methods of times, strings and bytes that logging commonly applies."""
_LOG_SETTINGS: Final = frozenset(
    {"setLevel", "disable", "addLevelName", "addFilter", "removeFilter", "removeHandler"}
)
"""The functions of `logging` whose effect code can read back, as in `log.level`.

`addHandler` is left out, since a log file is often named after the time.
"""
_OPERATORS: Final = (
    *(ast.BinOp, ast.UnaryOp, ast.Compare, ast.Attribute, ast.Subscript, ast.keyword),
    *(ast.JoinedStr, ast.FormattedValue, ast.Tuple, ast.List, ast.Dict),
)
"""The nodes that pass an operand on only through their own value."""
_ASSIGNMENTS: Final = (ast.Assign, ast.AnnAssign)
_MAX_VISITS: Final = 100
"""A query gives up after this many variables, since a property may yield receivers without end."""

TimerTest: TypeAlias = Callable[[object, object], bool]
"""`StepControl.accept_timer`, which takes an object and the key of an item or an attribute."""


class Flow(IntEnum):
    """How far a value gets; the greatest of its uses counts."""

    LOGGED = 0
    """It is logged or discarded."""
    RETURNED = 1
    """It may also be returned, so the caller decides."""
    USED = 2
    """It may affect the step."""


class _Scope(NamedTuple):
    """What the names of a function will refer to when it uses the tainted value."""

    values: ChainMap[str, Any]
    """Their values now: the locals, the globals and the builtins."""
    stale: frozenset[tuple[str, ...]] = frozenset()
    """What may be rebound before the use, such as `("log",)` or `("self", "log")`."""

    def after(self, nodes: Sequence[ast.AST]) -> _Scope:
        """Return what is still known once any of `nodes` may have run."""
        names = {(name,) for name in bound_names(nodes)}
        stores = (node for node in of_type(nodes, ast.Attribute) if isinstance(node.ctx, ast.Store))
        return _Scope(self.values, self.stale.union(names, map(attribute_chain, stores)))

    def resolve(self, node: ast.AST) -> list[object]:
        """Like `frame_inspection.resolve`, but a chain with a stale prefix is unknown."""
        chain = attribute_chain(node)
        prefixes = (chain[: index + 1] for index in range(len(chain)))
        return resolve(node, self.values) if self.stale.isdisjoint(prefixes) else [None]

    def value_of(self, node: ast.AST) -> object:
        return self.resolve(node)[-1]

    def place_of(self, node: ast.AST) -> tuple[object, object]:
        """Return the owner and the key of a global, an attribute or an item; `None` if unknown."""
        local_values, global_values, _ = self.values.maps
        match node:
            case ast.Name(name) if name not in local_values:
                return global_values, name
            case ast.Attribute(owner, name):
                return self.value_of(owner), name
            case ast.Subscript(owner, ast.Constant(key)):
                return self.value_of(owner), key
            case ast.Subscript(owner, index) if type(key := self.value_of(index)) in {str, int}:
                return self.value_of(owner), key
            case _:
                return None, None


def _unknown_locals(code: CodeType) -> dict[str, object]:
    return dict.fromkeys(code.co_varnames + code.co_cellvars + code.co_freevars)  # pyright: ignore[reportReturnType]


def is_only_logged(
    frame: FrameType | None, index: SourceIndex, accept_timer: TimerTest, *, is_object: bool
) -> bool:
    """Return whether the result of the call that `frame` is making reaches only logging.

    With `is_object`, it is a user's object, any of whose methods may have an effect.
    The answer cannot be cached: a name may be a logger in one state and not in the next.
    """
    pure_methods = frozenset[str]() if is_object else _FORMATTERS
    returning = None  # the code of the frame that returns the value to `frame`
    while frame and (call := index.running_call(frame)):
        # Earlier code runs again only in a loop, which `_variable_flow` allows for.
        local_values = _unknown_locals(frame.f_code) | dict(frame.f_locals)
        values = ChainMap(local_values, frame.f_globals, frame.f_builtins)
        scope = _Scope(values).after(index.nodes_after(call))
        callee = scope.value_of(call.func)
        if returning not in {None, getattr(callee, "__code__", None)}:
            break  # A function in C, such as `sorted`, stands between the two frames.
        flow = _Query(index, pure_methods, accept_timer).flow(call, scope)
        if flow is not Flow.RETURNED:
            return flow is Flow.LOGGED
        returning, frame = frame.f_code, frame.f_back
    return False


class _Query:
    """Follows one value through one running function, and through the helpers that get it."""

    def __init__(
        self, index: SourceIndex, pure_methods: frozenset[str], accept_timer: TimerTest
    ) -> None:
        self._index, self._accept_timer = index, accept_timer
        self._pure_methods = pure_methods
        """The methods that may be applied to the value."""
        self._visited: set[Hashable] = set()
        """The arguments of each `_variable_flow` so far, with the scope's values by identity."""
        self._helper_scopes: dict[object, _Scope] = {}
        """One scope for each function or bound method, so that a recursion meets it again."""

    def flow(self, node: ast.AST, scope: _Scope) -> Flow:
        """Return how far the tainted value of `node` gets, judging by the node's parent."""
        match parent := self._index.parents[node]:
            case ast.Expr(ast.Call()):  # The call itself was harmless, and its result is dropped.
                return Flow.LOGGED
            case ast.AugAssign(place, ast.Add(), value) | ast.Call(
                ast.Attribute(place, "append"), [value]
            ) if node is value and self._accept_timer(*scope.place_of(place)):
                return Flow.LOGGED
            case ast.Return() | ast.Lambda():
                return Flow.RETURNED
            case ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)):
                return self._variable_flow(name, parent, scope)
            case ast.If(body=body, orelse=orelse):  # The value is the test.
                is_output = all(_only_logs(statement, scope) for statement in body + orelse)
                return Flow.LOGGED if is_output else Flow.USED
            case ast.Call():
                if node is parent.func:  # a method of the value, as in `now.isoformat()`
                    is_passed_on = getattr(node, "attr", "") in self._pure_methods
                else:
                    is_passed_on = _is_pure_or_output(parent, scope) or self._helper_only_logs(
                        parent, scope
                    )
                if not is_passed_on:
                    return Flow.USED
                return self.flow(parent, scope)
            case _:
                return self.flow(parent, scope) if _is_operand(node, parent) else Flow.USED

    def _variable_flow(self, name: str, binding: ast.AST, scope: _Scope) -> Flow:
        """Return the greatest flow among all uses of a variable.

        `binding` is the assignment that taints it or, for a parameter, the `def`.
        """
        visit = (name, binding, id(scope.values), scope.stale)
        if visit in self._visited:
            return Flow.LOGGED  # Its uses are already counted.
        self._visited.add(visit)
        index = self._index
        function = index.function_of(binding)
        is_local = not isinstance(function, ast.ClassDef | ast.Module)
        if not is_local or len(self._visited) > _MAX_VISITS:
            return Flow.USED
        # A later iteration overwrites the value before it reaches a use that `binding` dominates.
        # Any other use may see the value after the whole loop has run again.
        dominated = index.nodes_dominated_by(binding)
        next_iteration = scope.after(index.nodes_repeated_with(binding))
        flow = Flow.LOGGED
        for node in index.walk(function):
            match node:
                case ast.Name("locals" | "eval" | "exec") | ast.Call(ast.Name("vars"), []):
                    return Flow.USED  # The variable may have uses that this walk cannot see.
                case ast.Global(names) | ast.Nonlocal(names) if (
                    name in names or index.function_of(node) is not function
                ):
                    return Flow.USED  # The same, or a nested function may rebind a logger.
                case ast.Name(ctx=ast.Store()) if isinstance(index.parents[node], _ASSIGNMENTS):
                    pass  # Any other store counts as a use, since `+=` may change an object.
                case ast.Name() if node.id == name:
                    if index.function_of(node) is not function:  # A closure has captured it.
                        return Flow.USED
                    flow = max(
                        flow, self.flow(node, scope if node in dominated else next_iteration)
                    )
                case _:
                    pass
        return flow

    def _helper_only_logs(self, call: ast.Call, scope: _Scope) -> bool:
        """Return whether a call is of a Python function that only logs or returns its arguments."""
        callee = scope.value_of(call.func)
        function = getattr(callee, "__func__", callee)
        if not inspect.isfunction(function):
            return False
        code = function.__code__
        definition = self._index.definition(code)
        if definition is None:
            return False
        # The helper is not running, so its locals are unknown, except for a bound `self`.
        helper_locals = _unknown_locals(code)
        parameters = [node.arg for node in of_type(walk(definition.args), ast.arg)]
        if inspect.ismethod(callee) and code.co_argcount:
            helper_locals[parameters.pop(0)] = callee.__self__
        values = ChainMap(helper_locals, function.__globals__, function.__builtins__)
        helper_scope = self._helper_scopes.setdefault(
            callee, _Scope(values).after(self._index.walk(*definition.body))
        )
        # Arguments are not matched with parameters, so every parameter counts as tainted.  The
        # helper may return one, since `flow` goes on to follow the result of the call.
        return all(
            self._variable_flow(name, definition, helper_scope) < Flow.USED for name in parameters
        )


def _is_operand(node: ast.AST, parent: ast.AST) -> bool:
    # An index is not one: it may add a key to a `defaultdict`.
    return isinstance(parent, _OPERATORS) and node is not getattr(parent, "slice", None)


def _only_logs(statement: ast.stmt, scope: _Scope) -> bool:
    """Return whether a statement is an expression whose only effect is output."""
    return isinstance(statement, ast.Expr) and all(
        isinstance(node, ast.Call) and _is_pure_or_output(node, scope)
        for node in of_type(
            walk(statement), ast.Call, ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await
        )
    )


def _is_pure_or_output(call: ast.Call, scope: _Scope) -> bool:
    """Return whether the arguments of a call reach nothing but its result and a log."""
    match call.func:
        case ast.Attribute(ast.Constant(str())):  # such as `"{}".format`
            return True
        case ast.Attribute(attr=name) | ast.Name(name) if name in _LOG_SETTINGS:
            return False
        case ast.Attribute(ast.Call() as inner):  # such as `logging.getLogger().info`
            return _is_from(OUTPUT_PACKAGES, scope.resolve(inner.func))
        case _:
            chain = scope.resolve(call.func)
    callee = chain[-1]
    if callee is print:
        return _is_option_among(call, "file", (sys.stdout, sys.stderr), scope)
    if callee in (min, max):  # They pass their arguments to `key`.
        return _is_option_among(call, "key", (len, *_CONVERSIONS), scope)
    return callee in _CONVERSIONS or _is_from((*OUTPUT_PACKAGES, "time", "math"), chain)


def _is_option_among(call: ast.Call, name: str, allowed: Sequence[object], scope: _Scope) -> bool:
    """Return whether the keyword argument `name` is absent, or known to be one of `allowed`."""
    # A keyword without a name is `**options`, which may have it.
    given = (keyword.value for keyword in call.keywords if keyword.arg in {name, None})
    return all(scope.value_of(option) in allowed for option in given)


def _is_from(packages: tuple[str, ...], chain: list[object]) -> bool:
    """Return whether the function that ends `chain`, or its object, is of one of `packages`."""
    return any(
        str(getattr(each, "__module__", "")).partition(".")[0] in packages for each in chain[-2:]
    )
