"""Desugar a `while` loop to a bounded `for` loop.

    while len(queue) > 0:            for _ in range(len(queue) + 1):
        job = queue.pop(0)     ->        if not len(queue) > 0:
        done.add(job)                        break
                                         job = queue.pop(0)
                                         done.add(job)
                                     else:
                                         fail("... exceeds its iteration limit")

The bound comes from a ranking function (see `termination`), a shrinking collection or a default.
It is only an estimate, since an alias or a helper may undo the progress: a loop that exhausts it
ends in a `Fail` with `is_limit`, never in the statement after it.
"""

from __future__ import annotations

import ast
from itertools import chain
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.errors.statements import LoopElse
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.library_methods import INSERTIONS
from modelcheck.frontend.lowering.expressions.lvalues import fresh_local_name
from modelcheck.frontend.lowering.statements.control_flow import (
    lower_for,
    written_fields,
)
from modelcheck.frontend.lowering.statements.loop_exits import Block, add_else
from modelcheck.frontend.lowering.statements.side_effect_hoisting import locate
from modelcheck.frontend.lowering.statements.termination import (
    LengthFacts,
    may_mutate_in_place,
    monotonic_direction,
)
from modelcheck.ir.stmt import Fail, For
from modelcheck.ir.types import BagType, IntType
from modelcheck.passes.expr_properties import is_total

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.frontend.lowering.core.scope import Scope

_SWAPPED_RELATION: Final[dict[type[ast.cmpop], type[ast.cmpop]]] = {
    ast.Lt: ast.Gt,
    ast.LtE: ast.GtE,
    ast.Gt: ast.Lt,
    ast.GtE: ast.LtE,
    ast.NotEq: ast.NotEq,
}


_GROWING_METHODS: Final = frozenset(
    {"add", "append", "appendleft", "extend", "insert", "update", *INSERTIONS}
)

_DEFAULT_LIMIT: Final = 64
"""The iteration limit of a loop without an estimate.  Solvers unroll this many iterations."""


def lower_while(node: ast.While, scope: Scope) -> Block:
    """Lower a `while` as a bounded `for`.

    Raises: `LoweringError` for an `else` that leaves an enclosing loop.
    """
    jumps = (each for statement in node.orelse for each in ast.walk(statement))
    if jump := next((each for each in jumps if isinstance(each, ast.Break | ast.Continue)), None):
        raise LoweringError(LoopElse("while", span=scope.span(jump)))
    estimate = (
        _trip_count(node, scope) or _shrinking_size(node, scope) or ast.Constant(_DEFAULT_LIMIT)
    )
    at_least_zero = ast.IfExp(
        ast.Compare(estimate, [ast.Gt()], [ast.Constant(0)]), estimate, ast.Constant(0)
    )
    is_size = isinstance(estimate, ast.Call | ast.Constant)
    limit = ast.BinOp(estimate if is_size else at_least_zero, ast.Add(), ast.Constant(1))
    loop, breaks = _lower_bounded(node, limit, scope)
    why = f"the `while` in line {node.lineno} exceeds its iteration limit"
    exceeded = Fail(why, is_limit=True, span=scope.span(node.test))
    return add_else(loop, node, breaks, lambda: ((exceeded,), False), scope)


def _lower_bounded(node: ast.While, limit: ast.expr, scope: Scope) -> tuple[For, list[set[str]]]:
    leave = [*node.orelse] if _always_leaves(node.orelse) else [*node.orelse, ast.Break()]
    exit_test = locate(ast.If(ast.UnaryOp(ast.Not(), node.test), leave, []), node.test)
    is_endless = isinstance(node.test, ast.Constant) and bool(node.test.value)
    iterations = locate(ast.Call(ast.Name("range", ast.Load()), [limit], []), node.test)
    target = ast.Name(fresh_local_name("round_", scope), ast.Store())
    body = node.body if is_endless else [exit_test, *node.body]
    return lower_for(locate(ast.For(target, iterations, body, []), node), scope)


def _always_leaves(block: list[ast.stmt]) -> bool:
    return bool(block) and isinstance(block[-1], ast.Return | ast.Raise)


def _trip_count(node: ast.While, scope: Scope) -> ast.expr | None:
    try:
        return next(_trip_count_bounds(node, scope), None)
    except LoweringError:  # lowering the condition reports it again, or hoists an effect
        return None


def _shrinking_size(node: ast.While, scope: Scope) -> ast.expr | None:
    """Return the size of a collection in the condition from which each iteration removes."""
    grown = {
        ast.unparse(each.func.value)
        for each in ast.walk(node)
        if isinstance(each, ast.Call)
        and isinstance(each.func, ast.Attribute)
        and each.func.attr in _GROWING_METHODS
    }
    first = node.test.values[0] if isinstance(node.test, ast.BoolOp) else node.test
    tested = {ast.unparse(each) for each in ast.walk(first) if isinstance(each, ast.expr)} - grown
    simple = (each for each in node.body if not hasattr(each, "body"))
    for each in chain.from_iterable(map(ast.walk, simple)):
        match each:
            case (
                ast.Call(
                    func=ast.Attribute(
                        value=place,
                        attr="pop" | "popleft" | "popitem" | "remove" | "discard" | "heapq.heappop",
                    )
                )
                | ast.Subscript(value=place, ctx=ast.Del())
            ) if ast.unparse(place) in tested and not _has_varying_key(place, node, scope):
                is_bound = not isinstance(place, ast.Name) or place.id in scope.assigned
                return ast.Call(ast.Name("len", ast.Load()), [place], []) if is_bound else None
            case _:
                pass
    return None


def _trip_count_bounds(node: ast.While, scope: Scope) -> Iterator[ast.expr]:
    """Yield expressions that bound the number of iterations."""
    test = node.test
    is_conjunction = isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And)
    conditions = test.values if isinstance(test, ast.BoolOp) and is_conjunction else [test]
    for index, condition in enumerate(conditions):
        match condition:
            case ast.Name() | ast.Attribute() | ast.Subscript():
                size = ast.Call(ast.Name("len", ast.Load()), [condition], [])
                zero = ast.Constant(0)
                locate(size, condition)
                locate(zero, condition)
                candidates = (
                    each for each in (_ranking_function(size, ast.Gt, zero, node, scope),)
                )
            case ast.Compare(left=left, ops=[op], comparators=[right]) if (
                type(op) in _SWAPPED_RELATION
            ):
                sides = ((left, type(op), right), (right, _SWAPPED_RELATION[type(op)], left))
                candidates = (_ranking_function(*each, node, scope) for each in sides)
            case _:
                continue
        for trip_count in candidates:
            if trip_count is None:
                continue
            locate(trip_count, condition)
            # Only the first conjunct is always evaluated; a later bound must be unable to fail.
            if index == 0 or is_total(dispatch.lower_int(trip_count, scope)):
                yield trip_count


def _ranking_function(
    term: ast.expr, relation: type[ast.cmpop], bound: ast.expr, loop: ast.While, scope: Scope
) -> ast.expr | None:
    """Return the distance from `term` to `bound` if every iteration reduces it, else `None`."""
    if _has_varying_key(term, loop, scope):
        return None
    match term:
        case ast.Call(func=ast.Name(id="len"), args=[place], keywords=[]):
            is_not_empty = relation is ast.NotEq and ast.unparse(bound) == "0"
            stays_non_empty = is_not_empty or _implies_positive(relation, bound, scope)
            is_bag = isinstance(dispatch.lower_expr(place, scope).type, BagType)
            direction = monotonic_direction(
                place, loop.body, scope, LengthFacts(stays_non_empty, is_bag)
            )
            if direction < 0 and (relation in {ast.Gt, ast.GtE} or is_not_empty):
                # A length cannot fall below 0, whatever the bound: once the collection is empty,
                # the next iteration raises.
                return term if stays_non_empty else ast.BinOp(term, ast.Add(), ast.Constant(1))
        case _:
            direction = monotonic_direction(term, loop.body, scope)
    if direction == 0 or _may_vary_in_loop(bound, loop, scope):
        return None
    if direction > 0 and relation in {ast.Lt, ast.LtE}:
        return _distance_expr(bound, term, is_inclusive=relation is ast.LtE)
    if direction < 0 and relation in {ast.Gt, ast.GtE}:
        return _distance_expr(term, bound, is_inclusive=relation is ast.GtE)
    return None


def _has_varying_key(place: ast.expr, loop: ast.While, scope: Scope) -> bool:
    """Return whether `place` may denote another location in a later iteration."""
    keys = (each.slice for each in ast.walk(place) if isinstance(each, ast.Subscript))
    return any(_may_vary_in_loop(each, loop, scope) for each in keys)


def _implies_positive(relation: type[ast.cmpop], bound: ast.expr, scope: Scope) -> bool:
    """Return whether `x relation bound` implies `x > 0`."""
    if relation not in {ast.Gt, ast.GtE}:
        return False
    type_ = dispatch.lower_int(bound, scope).type
    lower_bound = type_.low if isinstance(type_, IntType) else None
    return lower_bound is not None and lower_bound >= (relation is ast.GtE)


def _distance_expr(high: ast.expr, low: ast.expr, *, is_inclusive: bool) -> ast.expr:
    difference = ast.BinOp(high, ast.Sub(), low)
    return ast.BinOp(difference, ast.Add(), ast.Constant(1)) if is_inclusive else difference


def _may_vary_in_loop(value: ast.expr, loop: ast.While, scope: Scope) -> bool:
    """Return whether an expression's value may differ between iterations."""
    names = set(block_locals([loop]))
    fields, calls_helper = written_fields(loop, scope)
    for each in ast.walk(value):
        match each:
            case ast.Name(id=name) if name in names or _is_mutated_in_loop(name, loop, scope):
                return True
            case ast.Attribute(value=owner, attr=name) if scope.is_self(owner):
                if calls_helper or scope.instance.qualified_name(name) in fields:
                    return True
            case ast.Call(func=ast.Name(id=name)) if name not in {"len", "min", "max"}:
                return True
            case ast.Call(func=ast.Attribute()):
                return True
            case _:
                pass
    return False


def _is_mutated_in_loop(name: str, loop: ast.While, scope: Scope) -> bool:
    type_ = scope.locals.get(name)
    return not isinstance(type_, IntType | None) and may_mutate_in_place(name, loop, scope)
