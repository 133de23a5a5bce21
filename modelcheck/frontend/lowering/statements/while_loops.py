"""Desugar a `while` loop with a ranking function to a bounded `for` loop.

    while len(queue) > 0:            for _ in range(len(queue)):
        job = queue.pop(0)     ->        if not len(queue) > 0:
        done.add(job)                        break
                                         job = queue.pop(0)
                                         done.add(job)

One conjunct of the condition must compare a term that approaches its bound in every iteration; see
`termination`.
"""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.errors.statements import LoopElse, WhileLoop
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.expressions.lvalues import fresh_local_name
from modelcheck.frontend.lowering.statements.control_flow import (
    else_span,
    lower_for,
    written_fields,
)
from modelcheck.frontend.lowering.statements.termination import (
    LengthFacts,
    may_mutate_in_place,
    monotonic_direction,
)
from modelcheck.ir.types import BagType, IntType
from modelcheck.passes.expr_properties import is_total

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.frontend.lowering.core.scope import Scope
    from modelcheck.ir.stmt import Stmt

_SWAPPED_RELATION: Final[dict[type[ast.cmpop], type[ast.cmpop]]] = {
    ast.Lt: ast.Gt,
    ast.LtE: ast.GtE,
    ast.Gt: ast.Lt,
    ast.GtE: ast.LtE,
    ast.NotEq: ast.NotEq,
}


def lower_while(node: ast.While, scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Lower a `while` as a bounded `for`, which is always assumed to fall through.

    Raises: `LoweringError` if termination cannot be shown, or for an `else`.
    """
    if node.orelse:
        raise LoweringError(LoopElse("while", span=else_span(node, scope)))
    trip_count = next(_trip_count_bounds(node, scope), None)
    if trip_count is None:
        dispatch.lower_condition(node.test, scope)
        raise LoweringError(WhileLoop(span=scope.span(node)))
    exit_test = ast.If(ast.UnaryOp(ast.Not(), node.test), [ast.Break()], [])
    iterations = ast.Call(ast.Name("range", ast.Load()), [trip_count], [])
    target = ast.Name(fresh_local_name("round_", scope), ast.Store())
    loop = ast.For(target, iterations, [exit_test, *node.body], [])
    _fill_missing_locations(exit_test, node.test)
    _fill_missing_locations(iterations, node.test)
    _fill_missing_locations(loop, node)
    return lower_for(loop, scope)


def _fill_missing_locations(tree: ast.AST, source: ast.AST) -> None:
    """Set the location of every generated node in `tree` to that of `source`."""
    for each in ast.walk(tree):
        if isinstance(each, ast.expr | ast.stmt) and not hasattr(each, "lineno"):
            ast.copy_location(each, source)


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
                _fill_missing_locations(size, condition)
                _fill_missing_locations(zero, condition)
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
            _fill_missing_locations(trip_count, condition)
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
