"""Lower collection literals, comprehensions, `sorted` and list concatenation."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import LoopBody, each_element, for_each, generate
from modelcheck.explicit.codegen.lowering.type_bounds import has_large_domain, storage_type
from modelcheck.explicit.codegen.values.containers import (
    appended,
    bag_count,
    map_insert,
    set_insert,
    with_count,
)
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.encoding import rank, unrank
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    checked_cardinality,
    load,
    store,
    zeroed_variable,
)
from modelcheck.explicit.codegen.values.sorted_array import SortedArray
from modelcheck.ir.expr import Concat, Convert, Expr, MapComprehension, MapLiteral, Sorted
from modelcheck.ir.type_relations.accessors import element_type as elements
from modelcheck.ir.types import BagType, ListType, MapType, SetType


def build_set(
    writer: LoweringContext, expr: Expr, frame: Scope, fill: Callable[[LoopBody], None]
) -> TypedValue:
    """Give the set of what `fill` writes rounds for."""
    return _made(writer, expr, frame, partial(set_insert, writer.emitter), fill)


def build_list(
    writer: LoweringContext, expr: Expr, frame: Scope, fill: Callable[[LoopBody], None]
) -> TypedValue:
    """Give the list of what `fill` writes rounds for."""
    return _made(writer, expr, frame, partial(appended, writer.emitter), fill)


def _made(
    writer: LoweringContext,
    expr: Expr,
    frame: Scope,
    add: Callable[[TypedValue, TypedValue], TypedValue],
    fill: Callable[[LoopBody], None],
) -> TypedValue:
    emitter = writer.emitter
    type_ = storage_type(expr, frame)
    result = zeroed_variable(emitter, type_)
    element = elements(type_)

    def one(item: TypedValue) -> None:
        store(emitter, add(load(emitter, result), convert(emitter, item, element)), result)

    fill(one)
    return load(emitter, result)


def build_map(
    writer: LoweringContext, expr: MapComprehension | MapLiteral, frame: Scope
) -> TypedValue:
    """Give a map from its display or comprehension."""
    emitter = writer.emitter
    type_ = storage_type(expr, frame)
    if not isinstance(type_, MapType):
        raise Unsupported(type_)
    result = zeroed_variable(emitter, type_)

    def put(key: Expr, value: Expr, inner: Scope) -> None:
        name = convert(emitter, writer.value(key, inner), type_.key)
        item = convert(emitter, writer.value(value, inner), type_.value)
        store(emitter, map_insert(emitter, load(emitter, result), name, item), result)

    match expr:
        case MapLiteral(items=items):
            for key, value in items:
                put(key, value, frame)
        case MapComprehension(key=key, value=value, generators=generators):
            generate(writer, generators, frame, lambda inner: put(key, value, inner))
    return load(emitter, result)


def convert_collection(writer: LoweringContext, expr: Convert, frame: Scope) -> TypedValue:
    """Give a collection as one of another kind."""
    emitter = writer.emitter
    operand = expr.operand
    match expr.type:
        case SetType():
            return build_set(writer, expr, frame, lambda add: for_each(writer, operand, frame, add))
        case ListType() if not isinstance(operand.type, ListType):
            return build_list(
                writer, expr, frame, lambda add: for_each(writer, operand, frame, add)
            )
        case BagType() if not isinstance(operand.type, BagType):

            def more(bag: TypedValue, element: TypedValue) -> TypedValue:
                number = rank(emitter, element)
                count = emitter.builder.add(bag_count(emitter, bag, number), emitter.number(1))
                return with_count(emitter, bag, number, count)

            return _made(
                writer, expr, frame, more, lambda add: for_each(writer, operand, frame, add)
            )
        case _:
            return writer.value(operand, frame)


def sorted_list(writer: LoweringContext, expr: Sorted, frame: Scope) -> TypedValue:
    """Give the elements in order: by their numbers, which follow the order of values."""
    emitter = writer.emitter
    type_ = storage_type(expr, frame)
    if not isinstance(type_, ListType):
        raise Unsupported(type_)
    is_large = expr.type.is_set or has_large_domain(type_.element)
    if type_.max_length is not None and is_large:
        return _insertion_sorted(writer, expr, type_, type_.max_length, frame)
    counts = BagType(type_.element, type_.max_length)
    bag = zeroed_variable(emitter, counts)

    def tally(item: TypedValue) -> None:
        number = rank(emitter, convert(emitter, item, type_.element))
        now = load(emitter, bag)
        more = emitter.builder.add(bag_count(emitter, now, number), emitter.number(1))
        store(emitter, with_count(emitter, now, number, more), bag)

    for_each(writer, expr.operand, frame, tally)
    result = zeroed_variable(emitter, type_)
    last = emitter.number(checked_cardinality(type_.element) - 1)

    def take(number: Value) -> None:
        at = emitter.builder.sub(last, number) if expr.descending else number
        element = unrank(emitter, at, type_.element)
        emitter.count_up(
            bag_count(emitter, load(emitter, bag), at),
            lambda _: store(emitter, appended(emitter, load(emitter, result), element), result),
        )

    emitter.count_up(emitter.number(checked_cardinality(type_.element)), take)
    return load(emitter, result)


def _insertion_sorted(
    writer: LoweringContext, expr: Sorted, type_: ListType, most: int, frame: Scope
) -> TypedValue:
    """Give the elements in order, without a look at all that there could be."""
    emitter = writer.emitter
    few, is_set = SortedArray(emitter, most), expr.type.is_set

    def add(item: TypedValue) -> None:
        few.add(rank(emitter, convert(emitter, item, type_.element)), again=not is_set)

    for_each(writer, expr.operand, frame, add)
    result = zeroed_variable(emitter, type_)

    def take(number: Value) -> None:
        element = unrank(emitter, number, type_.element)
        store(emitter, appended(emitter, load(emitter, result), element), result)

    few.each(take, descending=expr.descending)
    return load(emitter, result)


def concat_lists(writer: LoweringContext, expr: Concat, frame: Scope) -> TypedValue:
    """Give the elements of one list, and then those of another."""

    def fill(add: LoopBody) -> None:
        for held in [writer.value(part, frame) for part in (expr.left, expr.right)]:
            each_element(writer.emitter, held, add)

    return build_list(writer, expr, frame, fill)
