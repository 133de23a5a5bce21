"""Desugar concatenation, repetition and slicing of lists, tuples and deques.

xs * n        [x for _ in range(n) for x in xs]
xs[a:b:-1]    list(reversed(xs))[-a - 1 : -b - 1]
xs[::2]       [xs[i] for i in range(0, len(xs), 2)]
"""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import Final

from modelcheck.compiler.lowering.core import builders, dispatch
from modelcheck.compiler.lowering.core.coercions import as_variadic, tuple_items
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import not_indexable_error
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import assignable_join, element_type, union_members
from modelcheck.ir.types import INT, IntType, IterableType, ListKind, ListType, is_mutable
from modelcheck.loader.errors.expressions import SliceStep
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span

RANKED_PAIR: Final = "the ranked pair"
"""The loop variable of `Counter.most_common`."""


def build_sequence_op(left: Expr, op: ast.operator, right: Expr, span: Span) -> Expr | None:
    """Build `left + right` or `left * right` on sequences; return `None` if unsupported."""
    if isinstance(op, ast.Add):
        return _concatenate(left, right, span)
    if not isinstance(op, ast.Mult) or may_choose(left) or may_choose(right):
        return None
    if isinstance(builders.as_int(left).type, IntType):
        left, right = right, left
    return repeat(as_variadic(left), builders.as_int(right), span)


def _concatenate(left: Expr, right: Expr, span: Span) -> Expr | None:
    first, second = tuple_items(left), tuple_items(right)
    if first and second:
        return builders.make_tuple((*first, *second), span)
    left, right = as_variadic(left), as_variadic(right)
    match left.type, right.type:
        case ListType() as head, ListType() as tail if head.kind is tail.kind:
            element = assignable_join(head.element, tail.element)
            type_ = replace(head, element=element, max_length=None)
            return keep_last(ex.Concat(left, right, type_, span=span), type_)
        case _:
            return None


def extend(items: Expr, type_: ListType, added: Expr, span: Span) -> Expr:
    """Build the result of `items += added`, where `added` is any iterable."""
    element = assignable_join(type_.element, element_type(added.type))
    type_ = replace(type_, element=element, max_length=None)
    return keep_last(ex.Concat(items, builders.as_list(added), type_, span=span), type_)


def repeat(items: Expr, count: Expr, span: Span) -> Expr | None:
    """Build `items * count`; return `None` if the copies would share a mutable object."""
    type_ = items.type
    if not (isinstance(type_, ListType) and isinstance(count.type, IntType)):
        return None
    if any(map(is_mutable, union_members(type_.element))):
        return None
    item, inner = builders.bind("the item", items)
    _, outer = builders.bind("the copy", builders.indexes(count))
    generators = (*builders.eager_clauses(items), outer, inner)
    type_ = replace(type_, max_length=None)
    return keep_last(ex.ListComprehension(item, generators, type_, span=span), type_)


def keep_last(items: Expr, type_: ListType) -> Expr:
    """Discard elements from the left, as a deque of the type does beyond its `maxlen`."""
    if type_.maxlen is None:
        return items
    start = builders.integer(-type_.maxlen, items.span)
    # `items[-0:]` would keep everything, so a `maxlen` of 0 needs `items[0:0]`.
    return ex.Slice(
        items, start, None if type_.maxlen else start, type_, span=items.span, is_implicit=True
    )


def keep_first(items: Expr, type_: ListType) -> Expr:
    """Discard elements from the right, as a deque of the type does beyond its `maxlen`."""
    if type_.maxlen is None:
        return items
    return ex.Slice(
        items,
        None,
        builders.integer(type_.maxlen, items.span),
        type_,
        span=items.span,
        is_implicit=True,
    )


def reverse(items: Expr, type_: ListType) -> Expr:
    """Build the sequence of `type_` with the elements of `items` in reverse order."""
    backwards = ex.Reversed(
        items, IterableType(type_.element, ordered=True), span=items.span, is_implicit=True
    )
    return ex.Convert(backwards, type_, span=items.span, is_implicit=True)


def lower_slice(operand: Expr, node: ast.Subscript, bounds: ast.Slice, scope: Scope) -> Expr:
    """Lower `operand[start:stop:step]`.

    Raises: `LoweringError` unless the operand is a list or tuple, and the step a nonzero literal.
    """
    span, sequence = scope.span(node), as_variadic(operand)
    if not isinstance(sequence.type, ListType) or sequence.type.kind is ListKind.DEQUE:
        raise LoweringError(
            not_indexable_error(operand.type, ast.unparse(node.value), operand.span)
        )
    start, stop, stride = (
        dispatch.lower_int(part, scope) if part else None
        for part in (bounds.lower, bounds.upper, bounds.step)
    )
    step = 1 if stride is None else builders.literal_int(stride)
    if not step:
        raise LoweringError(SliceStep(span=scope.span(bounds.step or node)))
    items = None if isinstance(operand, ex.MakeRecord) else tuple_items(operand)
    low, high = (builders.literal_int(limit) if limit else None for limit in (start, stop))
    are_literal = (start is None or low is not None) and (stop is None or high is not None)
    if items and are_literal and (kept := items[low:high:step]):
        return builders.make_tuple(kept, span)
    type_ = replace(sequence.type, max_length=None)
    if step < 0:
        sequence = reverse(sequence, type_)
        start, stop = (
            limit and builders.arith(builders.integer(-1, span), "-", limit)
            for limit in (start, stop)
        )
    result = ex.Slice(sequence, start, stop, type_, span=span)
    if abs(step) == 1:
        return result
    if may_choose(result):
        raise LoweringError(SliceStep(span=span))
    index, generator = builders.bind(
        "the place", builders.indexes(builders.size(result), step=abs(step))
    )
    return ex.ListComprehension(builders.item_at(result, index), (generator,), type_, span=span)


def ranked_count(pair: Expr) -> Expr | None:
    """If `pair` is `bag.most_common(n)[i]`, return its count, which no tie affects."""
    match pair:
        case ex.Index(ex.Slice(ranking, None, limit), index):
            pass
        case ex.Index(ranking, index):
            limit = None
        case _:
            return None
    match ranking:
        case ex.ListComprehension(ex.Local(name), (_, ex.Generator(iterable=pairs))) if (
            name == RANKED_PAIR
        ):
            item, generator = builders.bind(name, pairs)
            span = pair.span
            counts = builders.iterator(ex.Attribute(item, "1", INT, span=span), [generator], span)
            descending = ex.Sorted(counts, True, ListType(INT), span=span)
            return builders.item_at(builders.sublist(descending, None, limit), index)
        case _:
            return None
