"""Unroll recursive helpers by iterative deepening, so that the IR's call graph stays acyclic.

    def root(n):                         root_2(n) = n if top(n) else root_1(up(n))
        if top(n):                 ->    root_1(n) = n if top(n) else root_0(up(n))
            return n                     root_0(n) = n if top(n) else beyond(up(n))
        return root(up(n))               beyond(n) = fail("... exceeds its depth limit")

As after an unrolled `while`, that `Fail` has `is_limit`.  Every level either does what CPython does
or reaches it, whichever depth is chosen and whichever result type is guessed for `beyond`.

The depth is 16 recursive calls, or fewer if the code would be too large: about 6 for a helper that
calls itself twice or in a loop.  Beyond it, TLC may report a failed `CHOOSE`.  The mutable
arguments of a recursive helper, and the fields in which it stores them, are all assumed to be
aliases.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import reduce
from typing import Final

from modelcheck.compiler.lowering.calls.functions import lower_function
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import LoweringError, SpecialisationKey
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.unions import merge_types
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Call, Domain, Generator
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.stmt import Fail, For, Function, Parameter
from modelcheck.ir.traversal import Node, children, direct_callees
from modelcheck.ir.types import BOOL, INT, NEVER, Type
from modelcheck.loader.errors.expressions import RecursiveHelper
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

_MIN_DEPTH: Final = 2
_MAX_DEPTH: Final = 16
_MAX_NODES: Final = 4_000
"""The size of one call after inlining."""
_MAX_UNROLLED_NODES: Final = 40_000
"""Its size once a solver has unrolled the loops too."""
_ASSUMED_ITERATIONS: Final = 3
_MAX_HEIGHT: Final = 100
"""The nesting of nodes after inlining, which the back ends follow on Python's stack."""
_MAX_GUESSES: Final = 4

_ANNOTATE: Final = "annotate its parameters and its result"


@frozen
class Callee:
    """A function to lower for the call at `span`; `scope` is a template for that of its body."""

    key: SpecialisationKey
    definition: ast.FunctionDef
    result: Type | None
    scope: Scope
    span: Span

    @property
    def identity(self) -> object:
        """The node of the call graph, which all specialisations share."""
        return self.key.function, self.key.instance

    def error(self, problem: str, *hint: str) -> LoweringError:
        return LoweringError(RecursiveHelper(self.definition.name, problem, *hint, span=self.span))


def specialise(callee: Callee, *, is_cached: bool = True) -> Function:
    """Lower a function, unrolled if it is recursive.

    Raises: `LoweringError` (MC123) if it is too large to unroll, or its types do not settle.
    """
    function = _find_or_lower(callee, is_cached=is_cached)
    if callee.result == NEVER:  # The result's type comes from the body.
        callee.scope.context.releases.taint.depend_on(function.span)
    return function


def _find_or_lower(callee: Callee, *, is_cached: bool) -> Function:
    context = callee.scope.context
    calls = context.calls
    is_reentered = calls.observe_call(callee.identity)
    if calls.continues_cycle(callee.identity):
        depth = calls.stack[-1][1] - 1
        return _beyond_limit(callee) if is_reentered and depth < 0 else _level(callee, depth)
    if callee.key in context.functions:
        return context.functions[callee.key]
    reported, cached = len(context.diagnostics), len(context.functions)
    function = _lower_body(callee, 0)
    if calls.continues_cycle(callee.identity):  # found only now; the cycle's entry unrolls it
        return function
    if callee.identity in calls.cycles:
        # An attempt that lacks a result type still finds that of the base cases, for the next one.
        for _ in range(_MAX_GUESSES):
            del context.diagnostics[reported:]
            context.functions = dict([*context.functions.items()][:cached])
            function = _level(callee, 0)
            if len(context.diagnostics) == reported:
                function = _deepest_level(callee)
                break
        for member in calls.cycles[callee.identity]:
            calls.results.pop(member, None)
    if is_cached:
        context.functions[callee.key] = function
    return function


def _lower_body(callee: Callee, depth: int) -> Function:
    calls = callee.scope.context.calls
    tables = {k: copy(v) for k, v in vars(callee.scope).items() if type(v) in {dict, list, set}}
    scope = replace(callee.scope, **tables)
    calls.stack.append((callee.identity, depth))
    try:
        function = lower_function(callee.definition, callee.key.parameters, callee.result, scope)
    finally:
        calls.stack.pop()
    if depth <= 0 and callee.identity in calls.cycles:
        calls.results[callee.identity] = function.result
    return function


def _level(callee: Callee, depth: int) -> Function:
    """Return the function with room for `depth` nested calls within its cycle."""
    context, key = callee.scope.context, callee.key._replace(depth=depth)
    if key not in context.functions:
        context.functions[key] = _lower_body(callee, depth)
    return context.functions[key]


def _beyond_limit(callee: Callee) -> Function:
    name, span, result = callee.definition.name, callee.span, callee.result
    if result == NEVER:
        result = callee.scope.context.calls.results.get(callee.identity, NEVER)
    if result == NEVER:
        problem = "the type of its result is unknown"
        raise callee.error(problem, _ANNOTATE)
    why = f"the recursion of `{name}` exceeds its depth limit"
    exceeded = Fail(why, is_limit=True, is_recursion=True, span=span)
    parameters = tuple(Parameter(*parameter, span=span) for parameter in callee.key.parameters)
    return Function(name, parameters, (exceeded,), result, span=span)


def guess_result(node: ast.expr, scope: Scope) -> Type:
    """Guess the type of an expression from its parts that have one; `NEVER` if there are none."""
    with suppress(LoweringError):
        return dispatch.lower_expr(node, scope).type
    match node:
        case ast.Compare() | ast.UnaryOp(ast.Not()) | ast.Call(ast.Name("all" | "any")):
            return BOOL
        case ast.Call(ast.Name("len" | "sum")):
            return INT
        case ast.IfExp(_, left, right) | ast.BinOp(left, _, right):
            parts = [left, right]
        case ast.BoolOp(_, parts):
            pass
        case ast.Call(ast.Name("min" | "max"), arguments, keywords):
            parts = [*arguments, *(x.value for x in keywords if x.arg == "default")]
        case ast.Call(ast.Attribute(receiver, "union")):
            parts = [receiver]
        case _:
            return NEVER
    guesses = (guess_result(part, scope) for part in parts)
    return reduce(lambda known, new: merge_types(known, new) or known, guesses, NEVER)


def _deepest_level(callee: Callee) -> Function:
    levels: list[Function] = []
    for depth in range(_MAX_DEPTH + 1):
        level = _level(callee, depth)
        if not _fits(level):
            break
        levels.append(level)
        if depth == _MAX_DEPTH // 2:  # a type may double with each level
            _check_types_settle(levels, callee)
    # The static checks see only these levels, and each may pass a value on to another parameter.
    if len(levels) <= _MIN_DEPTH or len(levels) < _count_cycle_parameters(callee):
        problem = "it is too large to unroll"
        raise callee.error(problem)
    _check_types_settle(levels, callee)
    return levels[-1]


def _count_cycle_parameters(callee: Callee) -> int:
    context = callee.scope.context
    counts = {(key.function, key.instance): len(key.parameters) for key in context.functions}
    return sum(n for member, n in counts.items() if member in context.calls.cycles[callee.identity])


def _check_types_settle(levels: list[Function], callee: Callee) -> None:
    """Check that the later levels add no signature, since the slow path relies on the types too."""
    middle, last = (
        {(x.name, x.parameters, x.result) for x in depth_first([level], direct_callees, id)}
        for level in (levels[len(levels) // 2], levels[-1])
    )
    if not last <= middle:
        problem = "its types change with each call"
        raise callee.error(problem, _ANNOTATE)


def _fits(function: Function) -> bool:
    """Return whether a function is small enough to inline.  Cost: at most `_MAX_NODES` steps."""
    pending: list[tuple[Node, int, int]] = [(statement, 1, 1) for statement in function.body]
    unrolled = 0
    for node, height, copies in pending:  # grows during iteration
        unrolled += copies
        if len(pending) > _MAX_NODES or unrolled > _MAX_UNROLLED_NODES or height > _MAX_HEIGHT:
            return False
        pending += ((child, height + 1, copies * n) for child, n in _inlined_children(node))
    return True


def _inlined_children(node: Node) -> Iterator[tuple[Node, int]]:
    """Yield the children and a callee's body, with an estimate of how often each is evaluated."""
    count = 1
    loops: Sequence[For | Generator] = getattr(node, "generators", ())
    for loop in [node] if isinstance(node, For) else loops:
        items = loop.iterable
        yield items, count
        count *= cardinality(items.of) if isinstance(items, Domain) else _ASSUMED_ITERATIONS
        yield from ((child, count) for child in children(loop)[1:])
    if not isinstance(node, For):
        yield from ((child, count) for child in children(node) if not isinstance(child, Generator))
    if isinstance(node, Call):
        yield from ((statement, 1) for statement in node.function.body)
