"""Lower `deque` and its methods.  Its `maxlen` is part of its type."""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.builders import arith, integer, size
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.collection_literals import expected_list_type
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.expressions.sequences import keep_first, keep_last, reverse
from modelcheck.frontend.lowering.primitives import lists
from modelcheck.frontend.lowering.primitives.collections import MethodLowering, MethodTable
from modelcheck.frontend.lowering.resolution.container_options import OptionReader
from modelcheck.ir.expr import Concat, Convert, Expr, Extremum, ListLiteral, MinMax, Removed, Slice
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import INT, NEVER, ListKind, ListType, Type


def lower_deque_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower `deque(xs, maxlen)`."""
    usage = "deque(xs, maxlen=N), with a constant `N`"
    operands, _ = match_arguments(node, scope, usage, min_args=0, max_args=2, keywords=("maxlen",))
    is_static, maxlen = OptionReader.in_scope(scope).maxlen(node)
    if not is_static:
        raise signature_error(node, scope, usage)
    span, hint = scope.span(node), expected_list_type(expected)
    if not operands or (isinstance(operands[0], ast.List) and not operands[0].elts):
        element = hint.element if hint else NEVER
        return ListLiteral((), ListType(element, kind=ListKind.DEQUE, maxlen=maxlen), span=span)
    items = lower_iterable(operands[0], scope)
    type_ = ListType(element_type(items.type), kind=ListKind.DEQUE, maxlen=maxlen)
    return keep_last(Convert(items, type_, span=span), type_)


def _unbounded(type_: ListType) -> ListType:
    """Return the type of a deque that has yet to discard its excess elements."""
    return type_ if type_.maxlen is None else replace(type_, max_length=None)


def _on_the_right(name: str) -> MethodLowering[ListType]:
    def lower(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
        extended = lists.MUTATING_METHODS[name](receiver, _unbounded(type_), node, scope)
        return keep_last(extended, type_)

    return lower


def _lower_appendleft(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "queue.appendleft(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    single = ListLiteral((element,), type_, span=element.span)
    return keep_first(Concat(single, receiver, _unbounded(type_), span=scope.span(node)), type_)


def _lower_extendleft(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "queue.extendleft(xs)", min_args=1)
    added = reverse(lists.lower_elements(argument, type_, scope), ListType(type_.element))
    return keep_first(Concat(added, receiver, _unbounded(type_), span=scope.span(node)), type_)


def _pop_lowering(name: str, index: int) -> MethodLowering[ListType]:
    def lower(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
        match_arguments(node, scope, f"queue.{name}()", min_args=0)
        span = scope.span(node)
        return Removed(receiver, integer(index, span), type_, span=span)

    return lower


def _lower_insert(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    if type_.maxlen is not None:
        raise signature_error(node, scope, "queue.insert(index, x), with no `maxlen`")
    return lists.MUTATING_METHODS["insert"](receiver, type_, node, scope)


def _lower_rotate(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    arguments, _ = match_arguments(node, scope, "queue.rotate(n)", min_args=0, max_args=1)
    span = scope.span(node)
    steps = dispatch.lower_int(arguments[0], scope) if arguments else integer(1, span)
    require_deterministic(steps, node, scope)
    sizes = ListLiteral((size(receiver), integer(1, span)), ListType(INT), span=span)
    modulus = MinMax(Extremum.MAX, sizes, None, INT, span=span)
    cut = arith(arith(integer(0, span), "-", steps), "%", modulus)
    head = Slice(receiver, None, cut, type_, span=span)
    return Concat(Slice(receiver, cut, None, type_, span=span), head, type_, span=span)


MUTATING_METHODS: Final[MethodTable[ListType]] = {
    "append": _on_the_right("append"),
    "extend": _on_the_right("extend"),
    "appendleft": _lower_appendleft,
    "extendleft": _lower_extendleft,
    "pop": _pop_lowering("pop", -1),
    "popleft": _pop_lowering("popleft", 0),
    "insert": _lower_insert,
    "rotate": _lower_rotate,
    **{name: lists.MUTATING_METHODS[name] for name in ("remove", "clear", "reverse")},
}
"""Methods that mutate in place."""
