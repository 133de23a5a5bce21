"""Lower the binary heaps of `heapq` and the binary search of `bisect`."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.lowering.calls.library.inlining import call_definition
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.builders import integer, item_at
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.types.tuples import as_variadic
from modelcheck.frontend.lowering.expressions.operators import check_orderable
from modelcheck.frontend.lowering.primitives.collections import MethodLowering, MethodTable
from modelcheck.ir.expr import Expr, Literal
from modelcheck.ir.types import BOOL, INT, ListKind, ListType, Type


def _heap_lowering(name: str, *, takes_item: bool) -> MethodLowering[ListType]:
    def lower(heap: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
        usage = f"heapq.{name}(heap, item)" if takes_item else f"heapq.{name}(heap)"
        operands, _ = match_arguments(node, scope, usage, min_args=int(takes_item))
        check_orderable(type_.element, heap)
        items = [(dispatch.lower_as(x, scope, type_.element), type_.element) for x in operands]
        return call_definition(name, [(heap, type_), *items], type_, node, scope)

    return lower


def lower_popped_item(name: str, heap: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    """Lower the result of a function that pops from a heap, to be evaluated before it does."""
    items = [
        require_deterministic(dispatch.lower_as(each, scope, type_.element), node, scope)
        for each in node.args
    ]
    if name != "heapq.heappushpop" or len(items) != 1:
        return item_at(heap, integer(0, scope.span(node)))
    arguments = [(heap, type_), (items[0], type_.element)]
    return call_definition("heappushpop_result", arguments, type_.element, node, scope)


def _search_arguments(
    items: Expr, type_: ListType, node: ast.Call, scope: Scope, *, is_left: bool
) -> list[tuple[Expr, Type]]:
    """Return the arguments of a binary search; `node` has those after the list."""
    usage = "bisect(items, x, lo, hi) or insort(items, x, lo, hi), with no keywords"
    (item, *limits), _ = match_arguments(node, scope, usage, min_args=1, max_args=3)
    check_orderable(type_.element, items)
    span = scope.span(node)
    bounds = [dispatch.lower_int(each, scope) for each in limits]
    bounds += [integer(0, span), integer(-1, span)][len(bounds) :]
    return [
        (items, type_),
        (dispatch.lower_as(item, scope, type_.element), type_.element),
        *((each, INT) for each in bounds),
        (Literal(is_left, BOOL, span=span), BOOL),
    ]


def lower_bisect(node: ast.Call, scope: Scope, *, is_left: bool) -> Expr:
    """Lower `bisect_left` or `bisect_right`."""
    items = as_variadic(dispatch.lower_expr(node.args[0], scope)) if node.args else None
    if items is None or not isinstance(items.type, ListType) or items.type.kind is ListKind.STR:
        raise signature_error(node, scope, "bisect(items, x), with a list or a tuple")
    rest = ast.copy_location(ast.Call(node.func, node.args[1:], node.keywords), node)
    arguments = _search_arguments(items, items.type, rest, scope, is_left=is_left)
    return call_definition("bisect", arguments, INT, node, scope)


def _insort_lowering(*, is_left: bool) -> MethodLowering[ListType]:
    def lower(items: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
        arguments = _search_arguments(items, type_, node, scope, is_left=is_left)
        return call_definition("insort", arguments, type_, node, scope)

    return lower


MUTATING_METHODS: Final[MethodTable[ListType]] = {
    "heapq.heappush": _heap_lowering("heappush", takes_item=True),
    "heapq.heappop": _heap_lowering("heappop", takes_item=False),
    "heapq.heapreplace": _heap_lowering("heapreplace", takes_item=True),
    "heapq.heappushpop": _heap_lowering("heappushpop", takes_item=True),
    "heapq.heapify": _heap_lowering("heapify", takes_item=False),
    "bisect.insort_left": _insort_lowering(is_left=True),
    "bisect.insort_right": _insort_lowering(is_left=False),
}
"""The functions that change a list, under the names that `library_methods` gives them."""
