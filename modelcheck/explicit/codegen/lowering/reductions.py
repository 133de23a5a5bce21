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


def emit_quantifier(context: LoweringContext, expr: Quantified, scope: Scope) -> TypedValue:
    """Emit `all` or `any`."""
    emitter = context.emitter
    builder = emitter.builder
    result = emitter.variable(I1)
    is_all = expr.quantifier is Quantifier.ALL
    done = emitter.block("quantified")
    builder.store(emitter.true() if is_all else emitter.false(), result)
    in_order = all(has_defined_order(each.iterable) for each in expr.generators)

    def decide(inner: Scope) -> None:
        condition = context.truth(expr.body, inner)
        deciding = builder.not_(condition) if is_all else condition
        with emitter.where(deciding):
            builder.store(emitter.false() if is_all else emitter.true(), result)
            if in_order or not context.is_thorough:
                emitter.leave(done)

    short_circuit_loop(
        context, lambda: generate(context, expr.generators, scope, decide), in_order=in_order
    )
    emitter.go_on_in(done)
    return TypedValue(BOOL, (builder.load(result),))


def is_member(context: LoweringContext, element: Expr, container: Expr, scope: Scope) -> Value:
    """Emit `element in container`."""
    emitter = context.emitter
    member = context.value(element, scope)
    if isinstance(container.type, IterableType):
        return _search(
            context,
            member,
            lambda visit: short_circuit_loop(
                context,
                lambda: for_each(context, container, scope, visit),
                in_order=has_defined_order(container),
            ),
        )
    if isinstance(container, SetLiteral | ListLiteral):
        items = [context.value(each, scope) for each in container.elements]
        matches = (equal(emitter, each, member) for each in items)
        return reduce(emitter.builder.or_, matches, emitter.false())
    collection = context.value(container, scope)
    match collection.type:
        case SetType(element=type_) | MapType(key=type_):
            fits, converted = try_convert(emitter, member, type_)
            is_present = has_bit(emitter, collection.parts[0], rank(emitter, converted))
            return emitter.builder.and_(fits, is_present)
        case BagType():
            count = occurrences(emitter, collection, member).only
            return emitter.builder.icmp_unsigned("!=", count, emitter.number(0))
        case _:
            return _search(context, member, lambda visit: each_element(emitter, collection, visit))


def _search(
    context: LoweringContext, member: TypedValue, loop: Callable[[LoopBody], None]
) -> Value:
    emitter = context.emitter
    builder = emitter.builder
    result = emitter.variable(I1)
    builder.store(emitter.false(), result)
    done = emitter.block("searched")

    def visit(candidate: TypedValue) -> None:
        with emitter.where(equal(emitter, candidate, member)):
            builder.store(emitter.true(), result)
            if not context.is_thorough:
                emitter.leave(done)

    loop(visit)
    emitter.go_on_in(done)
    return builder.load(result)


def size(context: LoweringContext, operand: Expr, scope: Scope) -> TypedValue:
    emitter = context.emitter
    type_ = IntType(0, None)
    if isinstance(operand, Domain):
        return TypedValue(type_, (emitter.number(checked_cardinality(operand.of)),))
    if isinstance(operand, Keys | MapValues | Items):
        return TypedValue(
            type_, (popcount(emitter, context.value(operand.operand, scope).parts[0]),)
        )
    if isinstance(operand.type, IterableType):
        return TypedValue(type_, (_count(context, operand, scope),))
    collection = context.value(operand, scope)
    if isinstance(collection.type, ListType):
        return TypedValue(type_, (collection.parts[0],))
    return TypedValue(type_, (popcount(emitter, membership_mask(emitter, collection)),))


def _count(context: LoweringContext, operand: Expr, scope: Scope) -> Value:
    emitter = context.emitter
    builder = emitter.builder
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def count(_: TypedValue) -> None:
        current = builder.load(total)
        builder.store(builder.add(current, emitter.number(1)), total)

    for_each(context, operand, scope, count)
    return builder.load(total)


def sum_of(context: LoweringContext, expr: Sum, scope: Scope) -> TypedValue:
    emitter = context.emitter
    builder = emitter.builder
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def add(item: TypedValue) -> None:
        current = builder.load(total)
        builder.store(checked_arith(emitter, "sadd", current, item.only, INT, item.type), total)

    for_each(context, expr.operand, scope, add)
    return TypedValue(known_type(expr, scope), (builder.load(total),))


def min_or_max(context: LoweringContext, expr: MinMax, scope: Scope) -> TypedValue:
    emitter = context.emitter
    builder = emitter.builder
    # Only elements are compared, so the type of `default` need not be ordered.
    type_ = known_type(replace(expr, default=None), scope)
    best, found = alloca_value(emitter, type_), emitter.variable(I1)
    store(emitter, zero_of(type_), best)
    builder.store(emitter.false(), found)
    relation = Relation.LT if expr.extremum is Extremum.MIN else Relation.GT

    def visit(item: TypedValue) -> None:
        candidate = convert(emitter, item, type_)
        better = compare(emitter, relation, candidate, load(emitter, best))
        first = builder.not_(builder.load(found))
        with emitter.where(builder.or_(first, better)):
            store(emitter, candidate, best)
        builder.store(emitter.true(), found)

    _each_operand(context, expr.operand, scope, visit)
    return _or_default(context, best, found, expr.default, known_type(expr, scope), scope)


def _each_operand(context: LoweringContext, operand: Expr, scope: Scope, body: LoopBody) -> None:
    """Emit a loop, unrolled for a list literal so that no list is built."""
    if isinstance(operand, ListLiteral):
        for_each_literal_item(context, operand.elements, scope, body)
    else:
        for_each(context, operand, scope, body)


def sole_element(context: LoweringContext, expr: UniqueElement, scope: Scope) -> TypedValue:
    """Emit the only distinct element; bail out if there are several."""
    emitter = context.emitter
    builder = emitter.builder
    type_ = storage_type(expr, scope)
    only, found = alloca_value(emitter, type_), emitter.variable(I1)
    store(emitter, zero_of(type_), only)
    builder.store(emitter.false(), found)

    def visit(item: TypedValue) -> None:
        candidate = convert(emitter, item, type_)
        same = equal(emitter, candidate, load(emitter, only))
        first = builder.not_(builder.load(found))
        emitter.slow_unless(builder.or_(first, same))
        store(emitter, candidate, only)
        builder.store(emitter.true(), found)

    for_each(context, expr.operand, scope, visit)
    return _or_default(context, only, found, expr.default, type_, scope)


def _or_default(
    context: LoweringContext,
    value: TypedValue,
    found: Value,
    default: Expr | None,
    type_: Type,
    scope: Scope,
) -> TypedValue:
    emitter = context.emitter
    if default is None:
        emitter.slow_unless(emitter.builder.load(found))
        return load(emitter, value)
    # As in Python, the default is always evaluated.
    result = alloca_value(emitter, type_)
    store(emitter, convert(emitter, context.value(default, scope), type_), result)
    with emitter.where(emitter.builder.load(found)):
        store(emitter, convert(emitter, load(emitter, value), type_), result)
    return load(emitter, result)


def bag_size(emitter: FunctionEmitter, bag: TypedValue) -> TypedValue:
    """Emit the total of a bag's counts."""
    builder = emitter.builder
    if not isinstance(bag.type, BagType):
        raise Unsupported(bag.type)
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def add(element_rank: Value) -> None:
        current = builder.load(total)
        builder.store(builder.add(current, bag_count(emitter, bag, element_rank)), total)

    emitter.count_up(emitter.number(checked_cardinality(bag.type.element)), add)
    return TypedValue(IntType(0, None), (builder.load(total),))


def occurrences(emitter: FunctionEmitter, collection: TypedValue, member: TypedValue) -> TypedValue:
    """Emit the number of occurrences of `member` in a bag or list."""
    builder = emitter.builder
    type_ = IntType(0, None)
    if isinstance(collection.type, BagType):
        fits, converted = try_convert(emitter, member, collection.type.element)
        count = bag_count(emitter, collection, rank(emitter, converted))
        return TypedValue(type_, (builder.select(fits, count, emitter.number(0)),))
    total = emitter.variable(I64)
    builder.store(emitter.number(0), total)

    def visit(item: TypedValue) -> None:
        same = builder.zext(equal(emitter, item, member), I64)
        builder.store(builder.add(builder.load(total), same), total)

    each_element(emitter, collection, visit)
    return TypedValue(type_, (builder.load(total),))


def list_index(emitter: FunctionEmitter, items: TypedValue, member: TypedValue) -> TypedValue:
    """Emit `items.index(member)`; bail out if it is absent."""
    builder = emitter.builder
    result = emitter.variable(I64)
    builder.store(emitter.number(-1), result)
    done = emitter.block("placed")

    def visit(index: Value) -> None:
        with emitter.where(equal(emitter, element_at(emitter, items, index), member)):
            builder.store(index, result)
            emitter.leave(done)

    emitter.count_up(items.parts[0], visit)
    emitter.go_on_in(done)
    position = builder.load(result)
    emitter.slow_unless(builder.icmp_signed(">=", position, emitter.number(0)))
    return TypedValue(IntType(0, None), (position,))
