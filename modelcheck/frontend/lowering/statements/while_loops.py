"""Desugar a `while` loop with a ranking function to a bounded `for` loop.

    while len(queue) > 0:            for _ in range(len(queue)):
        job = queue.pop(0)     ->        if not len(queue) > 0:
        done.add(job)                        break
                                         job = queue.pop(0)
                                         done.add(job)

One of the conditions that `and` joins must compare a number that comes nearer to its bound in
every round: see `nearing`.
"""

from __future__ import annotations

import ast
from typing import TYPE_CHECKING, Final

from modelcheck.frontend.errors.statements import LoopElse, WhileLoop
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import block_locals
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.expressions.lvalues import fresh
from modelcheck.frontend.lowering.statements.control_flow import (
    else_span,
    lower_for,
    written_fields,
)
from modelcheck.frontend.lowering.statements.termination import (
    Length,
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
    """Give the `for` that a `while` is; the body may go on after it.

    Raises: `LoweringError` when nothing shows that it ends, or it has an `else`.
    """
    if node.orelse:
        raise LoweringError(LoopElse("while", span=else_span(node, scope)))
    rounds = next(_trip_count_bounds(node, scope), None)
    if rounds is None:
        dispatch.lower_condition(node.test, scope)
        raise LoweringError(WhileLoop(span=scope.span(node)))
    leave = ast.If(ast.UnaryOp(ast.Not(), node.test), [ast.Break()], [])
    several = ast.Call(ast.Name("range", ast.Load()), [rounds], [])
    target = ast.Name(fresh("round_", scope), ast.Store())
    loop = ast.For(target, several, [leave, *node.body], [])
    _copy_location(leave, node.test)
    _copy_location(several, node.test)
    _copy_location(loop, node)
    return lower_for(loop, scope)


def _copy_location(made: ast.AST, at: ast.AST) -> None:
    """Give what is new in a tree the place of another node."""
    for each in ast.walk(made):
        if isinstance(each, ast.expr | ast.stmt) and not hasattr(each, "lineno"):
            ast.copy_location(each, at)


def _trip_count_bounds(node: ast.While, scope: Scope) -> Iterator[ast.expr]:
    """Give expressions for how many rounds there are at the most."""
    test = node.test
    joined = isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And)
    conditions = test.values if isinstance(test, ast.BoolOp) and joined else [test]
    for number, condition in enumerate(conditions):
        match condition:
            case ast.Name() | ast.Attribute() | ast.Subscript():
                size = ast.Call(ast.Name("len", ast.Load()), [condition], [])
                none = ast.Constant(0)
                _copy_location(size, condition)
                _copy_location(none, condition)
                found = (each for each in (_ranking_function(size, ast.Gt, none, node, scope),))
            case ast.Compare(left=left, ops=[op], comparators=[right]) if (
                type(op) in _SWAPPED_RELATION
            ):
                sides = ((left, type(op), right), (right, _SWAPPED_RELATION[type(op)], left))
                found = (_ranking_function(*each, node, scope) for each in sides)
            case _:
                continue
        for rounds in found:
            if rounds is None:
                continue
            _copy_location(rounds, condition)
            # What stands first is evaluated before anything else in any case.
            if number == 0 or is_total(dispatch.lower_int(rounds, scope)):
                yield rounds


def _ranking_function(
    number: ast.expr, relation: type[ast.cmpop], bound: ast.expr, loop: ast.While, scope: Scope
) -> ast.expr | None:
    """Give how far a number is from its bound, if each round brings it nearer."""
    if _is_elsewhere(number, loop, scope):
        return None
    match number:
        case ast.Call(func=ast.Name(id="len"), args=[place], keywords=[]):
            is_not_empty = relation is ast.NotEq and ast.unparse(bound) == "0"
            is_filled = is_not_empty or _implies_positive(relation, bound, scope)
            is_bag = isinstance(dispatch.lower_expr(place, scope).type, BagType)
            way = monotonic_direction(place, loop.body, scope, Length(is_filled, is_bag))
            if way < 0 and (relation in {ast.Gt, ast.GtE} or is_not_empty):
                # It does not fall below 0, whatever the bound is: where nothing is left, the next
                # round raises.
                return number if is_filled else ast.BinOp(number, ast.Add(), ast.Constant(1))
        case _:
            way = monotonic_direction(number, loop.body, scope)
    if way == 0 or _may_change(bound, loop, scope):
        return None
    if way > 0 and relation in {ast.Lt, ast.LtE}:
        return _distance(bound, number, is_reached=relation is ast.LtE)
    if way < 0 and relation in {ast.Gt, ast.GtE}:
        return _distance(number, bound, is_reached=relation is ast.GtE)
    return None


def _is_elsewhere(place: ast.expr, loop: ast.While, scope: Scope) -> bool:
    """Tell whether a later round may find another place there, as under another key."""
    keys = (each.slice for each in ast.walk(place) if isinstance(each, ast.Subscript))
    return any(_may_change(each, loop, scope) for each in keys)


def _implies_positive(relation: type[ast.cmpop], bound: ast.expr, scope: Scope) -> bool:
    """Tell whether a number that has this relation to the bound is more than 0."""
    if relation not in {ast.Gt, ast.GtE}:
        return False
    type_ = dispatch.lower_int(bound, scope).type
    least = type_.low if isinstance(type_, IntType) else None
    return least is not None and least >= (relation is ast.GtE)


def _distance(high: ast.expr, low: ast.expr, *, is_reached: bool) -> ast.expr:
    apart = ast.BinOp(high, ast.Sub(), low)
    return ast.BinOp(apart, ast.Add(), ast.Constant(1)) if is_reached else apart


def _may_change(value: ast.expr, loop: ast.While, scope: Scope) -> bool:
    """Tell whether an expression may have another value in a later round."""
    names = set(block_locals([loop]))
    fields, calls_helper = written_fields(loop, scope)
    for each in ast.walk(value):
        match each:
            case ast.Name(id=name) if name in names or _is_mutated_in_loop(name, loop, scope):
                return True
            case ast.Attribute(value=owner, attr=name) if scope.is_self(owner):
                if calls_helper or scope.part.path(name) in fields:
                    return True
            case ast.Call(func=ast.Name(id=name)) if name not in {"len", "min", "max"}:
                return True
            case ast.Call(func=ast.Attribute()):
                return True
            case _:
                pass
    return False


def _is_mutated_in_loop(name: str, loop: ast.While, scope: Scope) -> bool:
    """Tell whether a name stands for a collection that the loop may change."""
    type_ = scope.locals.get(name)
    return not isinstance(type_, IntType | None) and may_mutate_in_place(name, loop, scope)
