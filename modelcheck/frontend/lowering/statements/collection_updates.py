"""Desugar slice assignment, slice deletion and `Counter.subtract`."""

from __future__ import annotations

import ast

from modelcheck.frontend.errors.statements import InvalidAssignmentTarget
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.builders import arith, integer, size
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import is_nondeterministic
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.lvalues import (
    fresh_local_name,
    invalidate_mutated,
    lower_place,
    read_place,
)
from modelcheck.frontend.lowering.primitives.higher_order import located
from modelcheck.frontend.lowering.primitives.lists import lower_elements
from modelcheck.ir.expr import Concat, Expr, Slice
from modelcheck.ir.stmt import Assign, Stmt
from modelcheck.ir.types import BagType, ListKind, ListType, MapType


def lower_slice_update(
    owner: ast.expr, bounds: ast.Slice, value: ast.expr | None, node: ast.stmt, scope: Scope
) -> list[Stmt]:
    """Lower `owner[start:stop] = value`, or `del owner[start:stop]` if there is no value.

    Raises: `LoweringError` (MC148) unless `owner` is a list, and there is no step and no choice.
    """
    span, place = scope.span(node), lower_place(owner, scope, "changed in place")
    items = dispatch.apply_narrowing(read_place(place), scope)
    start, stop = (
        dispatch.lower_int(each, scope) if each else None for each in (bounds.lower, bounds.upper)
    )
    type_ = items.type
    is_fixed = not any(is_nondeterministic(each) for each in (items, start, stop) if each)
    if (
        not (isinstance(type_, ListType) and type_.kind is ListKind.LIST and is_fixed)
        or bounds.step
    ):
        hint = "assign a new value, built with slices and `+`"
        raise LoweringError(InvalidAssignmentTarget("changed by this slice", hint, span=span))
    head: Expr = Slice(items, None, start or integer(0, span), type_, span=span)
    end = arith(size(head), "+", size(Slice(items, start, stop, type_, span=span)))
    if value is not None:
        head = Concat(head, lower_elements(value, type_, scope), type_, span=span)
    updated = Concat(head, Slice(items, end, None, type_, span=span), type_, span=span)
    result: list[Stmt] = [Assign(place, updated, in_place=True, span=span)]
    invalidate_mutated(result, scope)
    return result


def lower_subtract(bag: ast.expr, node: ast.Call, scope: Scope) -> tuple[Stmt, ...]:
    """Lower `bag.subtract(xs)` to `for x in xs: bag[x] -= 1`, and likewise for another bag."""
    usage = "bag.subtract(xs), with a Counter or an iterable of elements"
    (source,), _ = match_arguments(node, scope, usage, min_args=1)
    require_deterministic(dispatch.lower_expr(bag, scope), node, scope)
    type_ = require_deterministic(dispatch.lower_expr(source, scope), node, scope).type
    if isinstance(type_, MapType):
        raise signature_error(node, scope, usage)
    name = fresh_local_name("subtracted", scope)
    element = ast.Name(name, ast.Load())
    amount = (
        ast.Subscript(source, element, ast.Load())
        if isinstance(type_, BagType)
        else ast.Constant(1)
    )
    update = ast.AugAssign(ast.Subscript(bag, element, ast.Store()), ast.Sub(), amount)
    loop = ast.For(ast.Name(name, ast.Store()), source, [update], [])
    return dispatch.lower_block([located(loop, node)], scope)[0]
