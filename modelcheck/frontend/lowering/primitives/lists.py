"""Lower the methods of `list`."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import match_arguments
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.expressions.operators import check_orderable
from modelcheck.frontend.lowering.expressions.sequences import reverse
from modelcheck.frontend.lowering.primitives.collections import (
    MethodTable,
    clear_lowering,
    lower_copy,
)
from modelcheck.frontend.lowering.primitives.key_functions import is_descending, lower_sorted_by
from modelcheck.ir.expr import (
    Concat,
    Convert,
    CountOf,
    Expr,
    IndexOf,
    ListLiteral,
    Literal,
    Removed,
    Slice,
    Sorted,
)
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import IntType, ListType


def _lower_count(operand: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.count(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    return CountOf(operand, element, span=scope.span(node))


def _lower_index(operand: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.index(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    return IndexOf(operand, element, span=scope.span(node))


def _lower_append(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.append(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    single = ListLiteral((element,), ListType(type_.element), span=element.span)
    return Concat(receiver, single, type_, span=scope.span(node))


def _lower_pop(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "items.pop(index)", min_args=0, max_args=1)
    return Removed(receiver, lower_pop_index(node, scope), type_, span=scope.span(node))


def lower_pop_index(node: ast.Call, scope: Scope) -> Expr:
    """Lower the index of `items.pop(index)`, which defaults to -1, or of `popleft()`."""
    if node.args:
        return dispatch.lower_int(node.args[0], scope)
    if isinstance(node.func, ast.Attribute) and node.func.attr == "popleft":
        return Literal(0, IntType(0, 0), span=scope.span(node))
    return Literal(-1, IntType(-1, -1), span=scope.span(node))


def _lower_remove(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.remove(x)", min_args=1)
    element = dispatch.lower_as(argument, scope, type_.element)
    span = scope.span(node)
    return Removed(receiver, IndexOf(receiver, element, span=span), type_, span=span)


def _lower_insert(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (index_node, argument), _ = match_arguments(node, scope, "items.insert(index, x)", min_args=2)
    index = dispatch.lower_int(index_node, scope)
    element = dispatch.lower_as(argument, scope, type_.element)
    span = scope.span(node)
    single = ListLiteral((element,), type_, span=element.span)
    head = Slice(receiver, None, index, type_, span=span)
    tail = Slice(receiver, index, None, type_, span=span)
    return Concat(Concat(head, single, type_, span=span), tail, type_, span=span)


def _lower_extend(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    (argument,), _ = match_arguments(node, scope, "items.extend(xs)", min_args=1)
    return Concat(receiver, lower_elements(argument, type_, scope), type_, span=scope.span(node))


def lower_elements(node: ast.expr, type_: ListType, scope: Scope) -> Expr:
    """Lower an iterable as a list of elements that a sequence of `type_` can hold."""
    items = lower_iterable(node, scope)
    added = Convert(items, ListType(element_type(items.type)), span=items.span)
    return dispatch.check_type(added, ListType(type_.element))


def _lower_reverse(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    match_arguments(node, scope, "items.reverse()", min_args=0)
    return reverse(receiver, type_)


def _lower_sort(receiver: Expr, type_: ListType, node: ast.Call, scope: Scope) -> Expr:
    usage = "items.sort(key=lambda x: ..., reverse=True)"
    _, keywords = match_arguments(
        node, scope, usage, min_args=0, max_args=0, keywords=("key", "reverse")
    )
    descending = is_descending(keywords, node, scope, usage)
    if "key" in keywords:
        return lower_sorted_by(receiver, keywords["key"], node, scope, descending=descending)
    check_orderable(type_.element, receiver)
    return Sorted(receiver, descending, type_, span=scope.span(node))


PURE_METHODS: Final[MethodTable[ListType]] = {
    "count": _lower_count,
    "index": _lower_index,
    "copy": lower_copy,
}
TUPLE_METHODS: Final[MethodTable[ListType]] = {"count": _lower_count, "index": _lower_index}

MUTATING_METHODS: Final[MethodTable[ListType]] = {
    "append": _lower_append,
    "pop": _lower_pop,
    "insert": _lower_insert,
    "extend": _lower_extend,
    "remove": _lower_remove,
    "clear": clear_lowering(lambda type_, span: ListLiteral((), type_, span=span)),
    "sort": _lower_sort,
    "reverse": _lower_reverse,
}
"""Methods that mutate in place; allowed only as statements."""
