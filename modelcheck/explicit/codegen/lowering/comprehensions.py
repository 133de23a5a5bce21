"""Lower collection literals, comprehensions, `sorted` and list concatenation."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import (
    LoopBody,
    emit_generators,
    for_each,
    for_each_element,
)
from modelcheck.explicit.codegen.lowering.temporary_widths import has_large_domain, storage_type
from modelcheck.explicit.codegen.values.containers import (
    bag_count,
    list_append,
    map_insert,
    set_insert,
    with_count,
)
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.encoding import rank, unrank
from modelcheck.explicit.codegen.values.sorted_array import SortedArray
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    checked_cardinality,
    load_variable,
    store_variable,
    zeroed_variable,
)
from modelcheck.ir.expr import Concat, Convert, Expr, MapComprehension, MapLiteral, Sorted
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import BagType, ListType, MapType, SetType


def build_set(
    context: LoweringContext, expr: Expr, scope: Scope, fill: Callable[[LoopBody], None]
) -> TypedValue:
    """Emit a set of the elements that `fill` passes to its callback."""
    return _build_collection(context, expr, scope, partial(set_insert, context.emitter), fill)


def build_list(
    context: LoweringContext, expr: Expr, scope: Scope, fill: Callable[[LoopBody], None]
) -> TypedValue:
    """Emit a list of the elements that `fill` passes to its callback."""
    return _build_collection(context, expr, scope, partial(list_append, context.emitter), fill)


def _build_collection(
    context: LoweringContext,
    expr: Expr,
    scope: Scope,
    add: Callable[[TypedValue, TypedValue], TypedValue],
    fill: Callable[[LoopBody], None],
) -> TypedValue:
    emitter = context.emitter
    type_ = storage_type(expr, scope)
    result = zeroed_variable(emitter, type_)
    element = element_type(type_)

    def add_element(item: TypedValue) -> None:
        store_variable(
            emitter, add(load_variable(emitter, result), convert(emitter, item, element)), result
        )

    fill(add_element)
    return load_variable(emitter, result)


def build_map(
    context: LoweringContext, expr: MapComprehension | MapLiteral, scope: Scope
) -> TypedValue:
    """Emit a dict literal or comprehension."""
    emitter = context.emitter
    type_ = storage_type(expr, scope)
    if not isinstance(type_, MapType):
        raise Unsupported(type_)
    result = zeroed_variable(emitter, type_)

    def put(key: Expr, value: Expr, inner: Scope) -> None:
        name = convert(emitter, context.emit_value(key, inner), type_.key)
        item = convert(emitter, context.emit_value(value, inner), type_.value)
        store_variable(
            emitter, map_insert(emitter, load_variable(emitter, result), name, item), result
        )

    match expr:
        case MapLiteral(items=items):
            for key, value in items:
                put(key, value, scope)
        case MapComprehension(key=key, value=value, generators=generators):
            emit_generators(context, generators, scope, lambda inner: put(key, value, inner))
    return load_variable(emitter, result)


def convert_collection(context: LoweringContext, expr: Convert, scope: Scope) -> TypedValue:
    """Emit a conversion to a set, list or bag."""
    emitter = context.emitter
    operand = expr.operand
    match expr.type:
        case SetType():
            return build_set(
                context, expr, scope, lambda add: for_each(context, operand, scope, add)
            )
        case ListType() if not isinstance(operand.type, ListType):
            return build_list(
                context, expr, scope, lambda add: for_each(context, operand, scope, add)
            )
        case BagType() if not isinstance(operand.type, BagType):

            def increment(bag: TypedValue, element: TypedValue) -> TypedValue:
                ordinal = rank(emitter, element)
                count = emitter.builder.add(bag_count(emitter, bag, ordinal), emitter.constant(1))
                return with_count(emitter, bag, ordinal, count)

            return _build_collection(
                context, expr, scope, increment, lambda add: for_each(context, operand, scope, add)
            )
        case _:
            return context.emit_value(operand, scope)


def emit_sorted(context: LoweringContext, expr: Sorted, scope: Scope) -> TypedValue:
    """Emit `sorted`, ordering elements by rank, which agrees with the order of values.

    Uses counting sort for small element types, and insertion sort otherwise.
    """
    emitter = context.emitter
    type_ = storage_type(expr, scope)
    if not isinstance(type_, ListType):
        raise Unsupported(type_)
    is_large = expr.type.is_set or has_large_domain(type_.element)
    if type_.max_length is not None and is_large:
        return _emit_insertion_sort(context, expr, type_, type_.max_length, scope)
    counts = BagType(type_.element, type_.max_length)
    bag = zeroed_variable(emitter, counts)

    def tally(item: TypedValue) -> None:
        ordinal = rank(emitter, convert(emitter, item, type_.element))
        current = load_variable(emitter, bag)
        incremented = emitter.builder.add(bag_count(emitter, current, ordinal), emitter.constant(1))
        store_variable(emitter, with_count(emitter, current, ordinal, incremented), bag)

    for_each(context, expr.operand, scope, tally)
    result = zeroed_variable(emitter, type_)
    last = emitter.constant(checked_cardinality(type_.element) - 1)

    def append_copies(ordinal: Value) -> None:
        element_rank = emitter.builder.sub(last, ordinal) if expr.descending else ordinal
        element = unrank(emitter, element_rank, type_.element)
        emitter.for_range(
            bag_count(emitter, load_variable(emitter, bag), element_rank),
            lambda _: store_variable(
                emitter, list_append(emitter, load_variable(emitter, result), element), result
            ),
        )

    emitter.for_range(emitter.constant(checked_cardinality(type_.element)), append_copies)
    return load_variable(emitter, result)


def _emit_insertion_sort(
    context: LoweringContext, expr: Sorted, type_: ListType, capacity: int, scope: Scope
) -> TypedValue:
    emitter = context.emitter
    ranks, is_set = SortedArray(emitter, capacity), expr.type.is_set

    def add(item: TypedValue) -> None:
        ranks.insert(
            rank(emitter, convert(emitter, item, type_.element)), allow_duplicates=not is_set
        )

    for_each(context, expr.operand, scope, add)
    result = zeroed_variable(emitter, type_)

    def append(ordinal: Value) -> None:
        element = unrank(emitter, ordinal, type_.element)
        store_variable(
            emitter, list_append(emitter, load_variable(emitter, result), element), result
        )

    ranks.for_each(append, descending=expr.descending)
    return load_variable(emitter, result)


def concat_lists(context: LoweringContext, expr: Concat, scope: Scope) -> TypedValue:

    def fill(add: LoopBody) -> None:
        for operand_value in [context.emit_value(part, scope) for part in (expr.left, expr.right)]:
            for_each_element(context.emitter, operand_value, add)

    return build_list(context, expr, scope, fill)
