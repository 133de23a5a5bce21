"""Lower reductions: `all`, `any`, `in`, `len`, `sum`, `min`, `max`, `count`, `index`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import reduce

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.arithmetic import checked_arith
from modelcheck.explicit.codegen.lowering.comparisons import compare, equal
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import (
    LoopBody,
    each_element,
    for_each,
    for_each_literal_item,
    generate,
    short_circuit_loop,
)
from modelcheck.explicit.codegen.lowering.type_bounds import known_type, storage_type
from modelcheck.explicit.codegen.values.bit_fields import has_bit, popcount
from modelcheck.explicit.codegen.values.containers import bag_count, element_at, membership_mask
from modelcheck.explicit.codegen.values.conversions import convert, try_convert
from modelcheck.explicit.codegen.values.encoding import rank
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    alloca_value,
    checked_cardinality,
    load,
    store,
    zero_of,
)
from modelcheck.ir.expr import (
    Domain,
    Expr,
    Extremum,
    Items,
    Keys,
    ListLiteral,
    MapValues,
    MinMax,
    Quantified,
    Quantifier,
    Relation,
    SetLiteral,
    Sum,
    UniqueElement,
)
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    IntType,
    IterableType,
    ListType,
    MapType,
    SetType,
    Type,
)


def emit_quantifier(writer: LoweringContext, expr: Quantified, frame: Scope) -> TypedValue:
    """Tell whether a condition holds for all elements, or for any."""
    emitter = writer.emitter
    builder = emitter.builder
    result = emitter.variable(I1)
    is_all = expr.quantifier is Quantifier.ALL
    done = emitter.block("quantified")
    builder.store(emitter.true() if is_all else emitter.false(), result)
    in_order = all(has_defined_order(each.iterable) for each in expr.generators)

    def decide(inner: Scope) -> None:
        held = writer.truth(expr.body, inner)
        deciding = builder.not_(held) if is_all else held
        with emitter.where(deciding):
            builder.store(emitter.false() if is_all else emitter.true(), result)
            if in_order or not writer.is_thorough:
                emitter.leave(done)

    short_circuit_loop(
        writer, lambda: generate(writer, expr.generators, frame, decide), in_order=in_order
    )
    emitter.go_on_in(done)
    return TypedValue(BOOL, (builder.load(result),))


def is_member(writer: LoweringContext, element: Expr, container: Expr, frame: Scope) -> Value:
    """Tell whether a value is an element of a collection, or a key of a map."""
    emitter = writer.emitter
    member = writer.value(element, frame)
    if isinstance(container.type, IterableType):
        return _search(
            writer,
            member,
            lambda look: short_circuit_loop(
                writer,
                lambda: for_each(writer, container, frame, look),
                in_order=has_defined_order(container),
            ),
        )
    if isinstance(container, SetLiteral | ListLiteral):
        shown = [writer.value(each, frame) for each in container.elements]
        found = (equal(emitter, each, member) for each in shown)
        return reduce(emitter.builder.or_, found, emitter.false())
    held = writer.value(container, frame)
    match held.type:
        case SetType(element=type_) | MapType(key=type_):
            fits, converted = try_convert(emitter, member, type_)
            there = has_bit(emitter, held.parts[0], rank(emitter, converted))
            return emitter.builder.and_(fits, there)
        case BagType():
            count = occurrences(emitter, held, member).only
            return emitter.builder.icmp_unsigned("!=", count, emitter.number(0))
        case _:
            return _search(writer, member, lambda look: each_element(emitter, held, look))


def _search(writer: LoweringContext, member: TypedValue, loop: Callable[[LoopBody], None]) -> Value:
    emitter = writer.emitter
    builder = emitter.builder
    result = emitter.variable(I1)
    builder.store(emitter.false(), result)
    done = emitter.block("searched")

    def look(candidate: TypedValue) -> None:
        with emitter.where(equal(emitter, candidate, member)):
            builder.store(emitter.true(), result)
            if not writer.is_thorough:
                emitter.leave(done)

    loop(look)
    emitter.go_on_in(done)
    return builder.load(result)


def size(writer: LoweringContext, operand: Expr, frame: Scope) -> TypedValue:
    """Give how many elements there are."""
    emitter = writer.emitter
    type_ = IntType(0, None)
    if isinstance(operand, Domain):
        return TypedValue(type_, (emitter.number(checked_cardinality(operand.of)),))
    if isinstance(operand, Keys | MapValues | Items):
        return TypedValue(
            type_, (popcount(emitter, writer.value(operand.operand, frame).parts[0]),)
        )
    if isinstance(operand.type, IterableType):
        return TypedValue(type_, (_count(writer, operand, frame),))
    held = writer.value(operand, frame)
    if isinstance(held.type, ListType):
        return TypedValue(type_, (held.parts[0],))
    return TypedValue(type_, (popcount(emitter, membership_mask(emitter, held)),))


def _count(writer: LoweringContext, operand: Expr, frame: Scope) -> Value:
    emitter = writer.emitter
    builder = emitter.builder
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def count(_: TypedValue) -> None:
        now = builder.load(total)
        builder.store(builder.add(now, emitter.number(1)), total)

    for_each(writer, operand, frame, count)
    return builder.load(total)


def sum_of(writer: LoweringContext, expr: Sum, frame: Scope) -> TypedValue:
    """Give the sum of the elements."""
    emitter = writer.emitter
    builder = emitter.builder
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def add(item: TypedValue) -> None:
        now = builder.load(total)
        builder.store(checked_arith(emitter, "sadd", now, item.only, INT, item.type), total)

    for_each(writer, expr.operand, frame, add)
    return TypedValue(known_type(expr, frame), (builder.load(total),))


def min_or_max(writer: LoweringContext, expr: MinMax, frame: Scope) -> TypedValue:
    """Give the least or the largest element."""
    emitter = writer.emitter
    builder = emitter.builder
    # Elements are compared with each other: what `default` is need have no order.
    type_ = known_type(replace(expr, default=None), frame)
    best, found = alloca_value(emitter, type_), emitter.variable(I1)
    store(emitter, zero_of(type_), best)
    builder.store(emitter.false(), found)
    relation = Relation.LT if expr.extremum is Extremum.MIN else Relation.GT

    def look(item: TypedValue) -> None:
        candidate = convert(emitter, item, type_)
        better = compare(emitter, relation, candidate, load(emitter, best))
        first = builder.not_(builder.load(found))
        with emitter.where(builder.or_(first, better)):
            store(emitter, candidate, best)
        builder.store(emitter.true(), found)

    _each_operand(writer, expr.operand, frame, look)
    return _or_default(writer, best, found, expr.default, known_type(expr, frame), frame)


def _each_operand(writer: LoweringContext, operand: Expr, frame: Scope, body: LoopBody) -> None:
    """Write a loop; the elements of a display one after the other, without a list."""
    if isinstance(operand, ListLiteral):
        for_each_literal_item(writer, operand.elements, frame, body)
    else:
        for_each(writer, operand, frame, body)


def sole_element(writer: LoweringContext, expr: UniqueElement, frame: Scope) -> TypedValue:
    """Give the element that is the only one; slow where others differ from it."""
    emitter = writer.emitter
    builder = emitter.builder
    type_ = storage_type(expr, frame)
    only, found = alloca_value(emitter, type_), emitter.variable(I1)
    store(emitter, zero_of(type_), only)
    builder.store(emitter.false(), found)

    def look(item: TypedValue) -> None:
        candidate = convert(emitter, item, type_)
        same = equal(emitter, candidate, load(emitter, only))
        first = builder.not_(builder.load(found))
        emitter.slow_unless(builder.or_(first, same))
        store(emitter, candidate, only)
        builder.store(emitter.true(), found)

    for_each(writer, expr.operand, frame, look)
    return _or_default(writer, only, found, expr.default, type_, frame)


def _or_default(
    writer: LoweringContext,
    held: TypedValue,
    found: Value,
    default: Expr | None,
    type_: Type,
    frame: Scope,
) -> TypedValue:
    emitter = writer.emitter
    if default is None:
        emitter.slow_unless(emitter.builder.load(found))
        return load(emitter, held)
    # The default is evaluated as in Python: at any rate.
    result = alloca_value(emitter, type_)
    store(emitter, convert(emitter, writer.value(default, frame), type_), result)
    with emitter.where(emitter.builder.load(found)):
        store(emitter, convert(emitter, load(emitter, held), type_), result)
    return load(emitter, result)


def bag_size(emitter: FunctionEmitter, bag: TypedValue) -> TypedValue:
    """Give how many elements a bag has, each as often as it is in there."""
    builder = emitter.builder
    if not isinstance(bag.type, BagType):
        raise Unsupported(bag.type)
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def add(number: Value) -> None:
        now = builder.load(total)
        builder.store(builder.add(now, bag_count(emitter, bag, number)), total)

    emitter.count_up(emitter.number(checked_cardinality(bag.type.element)), add)
    return TypedValue(IntType(0, None), (builder.load(total),))


def occurrences(emitter: FunctionEmitter, held: TypedValue, member: TypedValue) -> TypedValue:
    """Give how often a value is in a bag or list."""
    builder = emitter.builder
    type_ = IntType(0, None)
    if isinstance(held.type, BagType):
        fits, converted = try_convert(emitter, member, held.type.element)
        count = bag_count(emitter, held, rank(emitter, converted))
        return TypedValue(type_, (builder.select(fits, count, emitter.number(0)),))
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def look(item: TypedValue) -> None:
        same = builder.zext(equal(emitter, item, member), I64)
        builder.store(builder.add(builder.load(total), same), total)

    each_element(emitter, held, look)
    return TypedValue(type_, (builder.load(total),))


def list_index(emitter: FunctionEmitter, items: TypedValue, member: TypedValue) -> TypedValue:
    """Give the first position of a value in a list; slow where it is not there."""
    builder = emitter.builder
    place = emitter.variable(I64)
    builder.store(emitter.number(-1), place)
    done = emitter.block("placed")

    def look(at: Value) -> None:
        with emitter.where(equal(emitter, element_at(emitter, items, at), member)):
            builder.store(at, place)
            emitter.leave(done)

    emitter.count_up(items.parts[0], look)
    emitter.go_on_in(done)
    found = builder.load(place)
    emitter.slow_unless(builder.icmp_signed(">=", found, emitter.number(0)))
    return TypedValue(IntType(0, None), (found,))
