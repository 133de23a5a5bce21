"""Lower the methods of `list` and `deque`."""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import Final

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.compiler.lowering.core.builders import arith, integer, size
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions import collection_literals
from modelcheck.compiler.lowering.expressions.comprehensions import lower_iterable
from modelcheck.compiler.lowering.expressions.operators import check_orderable
from modelcheck.compiler.lowering.expressions.sequences import keep_first, keep_last, reverse
from modelcheck.compiler.lowering.primitives import collections
from modelcheck.compiler.lowering.primitives.key_functions import is_descending, lower_sorted_by
from modelcheck.compiler.lowering.resolution.container_options import OptionReader
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import element_type
from modelcheck.ir.types import INT, NEVER, ListKind, ListType, Type


def _lower_count(operand: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.count(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    return ex.CountOf(operand, element, span=scope.span(node))


def _lower_index(operand: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.index(x)", min_args=1)
    element = dispatch.lower_sought(argument, scope, type_.element)
    return ex.IndexOf(operand, element, span=scope.span(node))


def _lower_append(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.append(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    single = ex.ListLiteral((element,), ListType(type_.element), span=element.span)
    return ex.Concat(receiver, single, type_, span=scope.span(node))


def _lower_pop(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "items.pop(index)", min_args=0, max_args=1)
    return ex.Removed(receiver, lower_pop_index(node, scope), type_, span=scope.span(node))


def lower_pop_index(node: ast.Call, scope: Scope) -> Expr:
    """Lower the index of `items.pop(index)`, which defaults to -1, or of `popleft()`."""
    if node.args:
        return dispatch.lower_int(node.args[0], scope)
    if isinstance(node.func, ast.Attribute) and node.func.attr == "popleft":
        return integer(0, scope.span(node))
    return integer(-1, scope.span(node))


def _lower_remove(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.remove(x)", min_args=1)
    element = dispatch.lower_sought(argument, scope, type_.element)
    span = scope.span(node)
    return ex.Removed(receiver, ex.IndexOf(receiver, element, span=span), type_, span=span)


def _lower_insert(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (index_node, argument), _ = match_arguments(node, scope, "items.insert(index, x)", min_args=2)
    index = dispatch.lower_int(index_node, scope)
    element = dispatch.lower_as(argument, scope, type_.element)
    span = scope.span(node)
    single = ex.ListLiteral((element,), type_, span=element.span)
    head = ex.Slice(receiver, None, index, type_, span=span)
    tail = ex.Slice(receiver, index, None, type_, span=span)
    return ex.Concat(ex.Concat(head, single, type_, span=span), tail, type_, span=span)


def _lower_extend(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.extend(xs)", min_args=1)
    return ex.Concat(receiver, lower_elements(argument, type_, scope), type_, span=scope.span(node))


def lower_elements(node: ast.expr, type_: ListType, scope: Scope) -> Expr:
    """Lower an iterable as a list of elements that a sequence of `type_` can hold."""
    items = lower_iterable(node, scope)
    added = ex.Convert(items, ListType(element_type(items.type)), span=items.span, is_implicit=True)
    return dispatch.check_type(added, ListType(type_.element))


def _lower_reverse(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "items.reverse()", min_args=0)
    return reverse(receiver, type_)


def _lower_sort(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    usage = "items.sort(key=lambda x: ..., reverse=True)"
    _, keywords = match_arguments(node, scope, usage, min_args=0, keywords=("key", "reverse"))
    descending = is_descending(keywords, node, scope, usage)
    if "key" in keywords:
        return lower_sorted_by(receiver, keywords["key"], node, scope, descending=descending)
    check_orderable(type_.element, receiver)
    return ex.Sorted(receiver, descending, type_, span=scope.span(node))


PURE_METHODS: Final[collections.MethodTable[ListType]] = {
    "count": _lower_count,
    "index": _lower_index,
    "copy": collections.lower_copy,
}
TUPLE_METHODS: Final = {name: PURE_METHODS[name] for name in ("count", "index")}

MUTATING_METHODS: Final[collections.MethodTable[ListType]] = {
    "append": _lower_append,
    "pop": _lower_pop,
    "insert": _lower_insert,
    "extend": _lower_extend,
    "remove": _lower_remove,
    "clear": collections.clear_lowering(lambda type_, span: ex.ListLiteral((), type_, span=span)),
    "sort": _lower_sort,
    "reverse": _lower_reverse,
}
"""Methods that mutate in place; allowed only as statements."""


# --- Lower `deque` and its methods.  Its `maxlen` is part of its type.


def lower_deque_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Lower `deque(xs, maxlen)`."""
    usage = "deque(xs, maxlen=N), with a constant `N`"
    operands, _ = match_arguments(node, scope, usage, min_args=0, max_args=2, keywords=("maxlen",))
    is_static, maxlen = OptionReader.in_scope(scope).maxlen(node)
    if not is_static:
        raise signature_error(node, scope, usage)
    span = scope.span(node)
    if not operands or (isinstance(operands[0], ast.List) and not operands[0].elts):
        element = collection_literals.expected_element(expected, ListType) or NEVER
        return ex.ListLiteral((), ListType(element, kind=ListKind.DEQUE, maxlen=maxlen), span=span)
    items = lower_iterable(operands[0], scope)
    type_ = ListType(element_type(items.type), kind=ListKind.DEQUE, maxlen=maxlen)
    return keep_last(ex.Convert(items, type_, span=span), type_)


def _unbounded(type_: ListType) -> ListType:
    """Return the type of a deque that has yet to discard its excess elements."""
    return type_ if type_.maxlen is None else replace(type_, max_length=None)


def _on_the_right(name: str) -> collections.MethodLowering[ListType]:
    def lower(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
        extended = MUTATING_METHODS[name](receiver, _unbounded(type_), node, scope)
        return keep_last(extended, type_)

    return lower


def _lower_appendleft(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "queue.appendleft(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    single = ex.ListLiteral((element,), type_, span=element.span)
    return keep_first(ex.Concat(single, receiver, _unbounded(type_), span=scope.span(node)), type_)


def _lower_extendleft(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "queue.extendleft(xs)", min_args=1)
    added = reverse(lower_elements(argument, type_, scope), ListType(type_.element))
    return keep_first(ex.Concat(added, receiver, _unbounded(type_), span=scope.span(node)), type_)


def _pop_lowering(name: str, index: int) -> collections.MethodLowering[ListType]:
    def lower(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
        match_arguments(node, scope, f"queue.{name}()", min_args=0)
        span = scope.span(node)
        return ex.Removed(receiver, integer(index, span), type_, span=span)

    return lower


def _lower_deque_insert(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    if type_.maxlen is not None:
        raise signature_error(node, scope, "queue.insert(index, x), with no `maxlen`")
    return MUTATING_METHODS["insert"](receiver, type_, node, scope)


def _lower_rotate(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    arguments, _ = match_arguments(node, scope, "queue.rotate(n)", min_args=0, max_args=1)
    span = scope.span(node)
    steps = dispatch.lower_int(arguments[0], scope) if arguments else integer(1, span)
    require_deterministic(steps, node, scope)
    sizes = ex.ListLiteral((size(receiver), integer(1, span)), ListType(INT), span=span)
    modulus = ex.MinMax(ex.Extremum.MAX, sizes, None, INT, span=span)
    cut = arith(arith(integer(0, span), "-", steps), "%", modulus)
    head = ex.Slice(receiver, None, cut, type_, span=span)
    return ex.Concat(ex.Slice(receiver, cut, None, type_, span=span), head, type_, span=span)


DEQUE_MUTATING_METHODS: Final[collections.MethodTable[ListType]] = {
    "append": _on_the_right("append"),
    "extend": _on_the_right("extend"),
    "appendleft": _lower_appendleft,
    "extendleft": _lower_extendleft,
    "pop": _pop_lowering("pop", -1),
    "popleft": _pop_lowering("popleft", 0),
    "insert": _lower_deque_insert,
    "rotate": _lower_rotate,
    **{name: MUTATING_METHODS[name] for name in ("remove", "clear", "reverse")},
}
"""Methods that mutate in place."""
