"""Lower iteration over collections, ranges, subsets and comprehension generators."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from modelcheck.explicit.abi.bailouts import Bailout
from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.arithmetic import cannot_overflow, checked_arith
from modelcheck.explicit.codegen.lowering.combinations import SubsetUnranker
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.temporary_widths import inferred_type
from modelcheck.explicit.codegen.values.constants import for_each_value
from modelcheck.explicit.codegen.values.containers import (
    element_at,
    for_each_set_bit,
)
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.entries import (
    CollectionBuilder,
    find_entry,
    for_each_entry,
    for_each_item,
)
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
)
from modelcheck.ir.expr import (
    Domain,
    Expr,
    Generator,
    Items,
    Keys,
    ListComprehension,
    MapValues,
    Range,
    Reversed,
    Subsets,
)
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import (
    INT,
    IterableType,
    ListType,
    NeverType,
    RecordType,
    SetType,
    TupleType,
)

LoopBody: TypeAlias = Callable[[TypedValue], None]
"""Emits the body of a loop, given the current element."""


def for_each(context: LoweringContext, iterable: Expr, scope: Scope, body: LoopBody) -> None:
    """Emit a loop over the elements of an iterable."""
    emitter = context.emitter
    match iterable:
        case Domain(of=of):
            for_each_value(emitter, of, body)
        case Range():
            _for_each_in_range(context, iterable, scope, body)
        case Keys(operand=operand):
            for_each_element(emitter, context.emit_value(operand, scope), body)
        case MapValues(operand=operand):
            for_each_item(emitter, context.emit_value(operand, scope), body)
        case Items(operand=operand):

            def pair(key: TypedValue, item: TypedValue) -> None:
                body(TypedValue(TupleType((key.type, item.type)), (key, item)))

            for_each_entry(emitter, context.emit_value(operand, scope), pair)
        case ListComprehension(element=element, generators=generators, type=IterableType()):
            for_each_generated_value(context, generators, element, scope, body)
        case Reversed(operand=operand):
            items = context.emit_value(operand, scope)
            if not isinstance(items.type, ListType | IterableType):
                raise Unsupported(iterable)
            if isinstance(items.type.element, NeverType):
                return
            last = emitter.builder.sub(items.parts[0], emitter.constant(1))
            emitter.for_range(
                items.parts[0],
                lambda n: body(element_at(emitter, items, emitter.builder.sub(last, n))),
            )
        case Subsets():
            _for_each_subset(context, iterable, scope, body)
        case _:
            for_each_element(emitter, context.emit_value(iterable, scope), body)


def for_each_element(emitter: FunctionEmitter, value: TypedValue, body: LoopBody) -> None:
    """Emit a loop over the elements of a set, list or bag, or the keys of a map."""
    for_each_entry(emitter, value, body, with_items=False)


def emit_range(context: LoweringContext, expr: Range, scope: Scope) -> tuple[Value, Value, Value]:
    """Emit the start, the step and the length of a range; bail out if its extent overflows."""
    emitter = context.emitter
    builder = emitter.builder
    parts = (expr.start, expr.stop, expr.step)
    first, last, increment = (context.emit_value(part, scope) for part in parts)
    start, stop, step = first.only, last.only, increment.only
    zero, one = emitter.constant(0), emitter.constant(1)
    emitter.bail_out_unless(builder.icmp_signed("!=", step, zero), Bailout.ERROR)
    up = builder.icmp_signed(">", step, zero)
    distance = builder.select(
        up,
        checked_arith(emitter, "ssub", stop, start, last.type, first.type),
        checked_arith(emitter, "ssub", start, stop, first.type, last.type),
    )
    stride = builder.select(
        up, step, checked_arith(emitter, "ssub", zero, step, increment.type, increment.type)
    )
    rounding = builder.sub(stride, one)
    type_ = increment.type if cannot_overflow(first.type) and cannot_overflow(last.type) else INT
    rounded = checked_arith(emitter, "sadd", distance, rounding, type_, type_)
    is_nonempty = builder.icmp_signed(">", distance, zero)
    return start, step, builder.select(is_nonempty, builder.sdiv(rounded, stride), zero)


def _for_each_in_range(context: LoweringContext, expr: Range, scope: Scope, body: LoopBody) -> None:
    emitter = context.emitter
    builder = emitter.builder
    start, step, count = emit_range(context, expr, scope)
    type_ = element_type(inferred_type(expr, scope))
    emitter.for_range(
        count, lambda n: body(TypedValue(type_, (builder.add(start, builder.mul(n, step)),)))
    )


def _for_each_subset(context: LoweringContext, expr: Subsets, scope: Scope, body: LoopBody) -> None:
    emitter = context.emitter
    subsets = build_subset_unranker(context, expr, scope, is_canonical=False)
    emitter.for_range(subsets.subset_count(), lambda index: body(subsets.subset_at(index)))


def build_subset_unranker(
    context: LoweringContext, expr: Subsets, scope: Scope, *, is_canonical: bool
) -> SubsetUnranker:
    """Return an unranker over the operand's elements, in iteration or canonical order."""
    emitter = context.emitter
    element = element_type(inferred_type(expr.operand, scope))
    type_ = SetType(element, frozen=True)
    seen = CollectionBuilder(emitter, type_)
    in_order = CollectionBuilder(emitter, ListType(element)) if is_boxed(type_) else None
    subsets = SubsetUnranker(emitter, type_)

    def add(item: TypedValue) -> None:
        member = convert(emitter, item, element)
        if not is_canonical:
            is_present, position = find_entry(emitter, seen.value(), member, emitter.true())
            with emitter.if_then(emitter.builder.not_(is_present)):
                if in_order is None:
                    subsets.add(position)
                else:
                    in_order.add(member)
        seen.add(member)

    for_each(context, expr.operand, scope, add)
    if in_order is not None:
        subsets.add_array((seen if is_canonical else in_order).value())
    elif is_canonical:
        for_each_set_bit(emitter, seen.value().only, subsets.add)
    min_size = context.emit_value(expr.minimum, scope).only
    max_size = None if expr.maximum is None else context.emit_value(expr.maximum, scope).only
    subsets.restrict_size(min_size, max_size)
    return subsets


def destructure(
    targets: tuple[str, ...], element: TypedValue, *, unpack: bool
) -> dict[str, TypedValue]:
    """Bind a loop's target variables to an element."""
    if not unpack:
        return dict.fromkeys(targets, element)
    if not isinstance(element.type, TupleType | RecordType):
        raise Unsupported(element.type)
    return dict(zip(targets, element.parts, strict=True))


def emit_generators(
    context: LoweringContext,
    generators: tuple[Generator, ...],
    scope: Scope,
    inner: Callable[[Scope], None],
) -> None:
    """Emit the nested loops and filters of a comprehension around `inner`."""
    if not generators:
        inner(scope)
        return
    first, *rest = generators

    def iteration(element: TypedValue) -> None:
        names = destructure(first.targets, element, unpack=first.unpack)
        _emit_filters(context, first.conditions, scope.with_bindings(names), tuple(rest), inner)

    loop_without_early_exit(context, first.iterable, scope, iteration)


def _emit_filters(
    context: LoweringContext,
    conditions: tuple[Expr, ...],
    scope: Scope,
    rest: tuple[Generator, ...],
    inner: Callable[[Scope], None],
) -> None:
    if not conditions:
        emit_generators(context, rest, scope, inner)
        return
    with context.emitter.if_then(context.emit_condition(conditions[0], scope)):
        _emit_filters(context, conditions[1:], scope, rest, inner)


def loop_without_early_exit(
    context: LoweringContext,
    iterable: Expr,
    scope: Scope,
    body: LoopBody,
    *,
    is_fallible: bool = False,
) -> None:
    """Emit a loop in which a false guard does not skip the remaining iterations.

    An iteration that disables the step ends, and the step is disabled after the last one. This
    applies only to unordered iterables in `is_thorough` actions, and to one of `fallible_loops`;
    otherwise the loop is an ordinary one.
    """
    emitter = context.emitter
    builder = emitter.builder
    runs_to_end = is_fallible or (context.is_thorough and not has_defined_order(iterable))
    if context.choices is None or not runs_to_end:
        for_each(context, iterable, scope, body)
        return
    is_disabled = emitter.alloca(I1)
    builder.store(emitter.false(), is_disabled)

    def iteration(element: TypedValue) -> None:
        outer, next_iteration = emitter.disabled, emitter.new_block("continue")
        emitter.disabled = emitter.new_block("disables")
        body(element)
        disables = llvm.IRBuilder(emitter.disabled, builder.block)
        disables.store(emitter.true(), is_disabled)
        disables.branch(next_iteration)
        emitter.disabled = outer
        emitter.continue_in(next_iteration)

    for_each(context, iterable, scope, iteration)
    emitter.disable_unless(builder.not_(builder.load(is_disabled)))


def short_circuit_loop(
    context: LoweringContext, emit_loop: Callable[[], None], *, in_order: bool
) -> None:
    """Emit a loop that may stop at a deciding element.

    In an unordered collection, whether an element that disables the step comes before the deciding
    one may depend on how symmetric values are named. `is_thorough` code bails out in that case.
    """
    emitter = context.emitter
    outer = emitter.disabled
    if context.is_thorough and not in_order:
        emitter.disabled = emitter.bailout_block(Bailout.DISABLED)
    emit_loop()
    emitter.disabled = outer


def for_each_generated_value(
    context: LoweringContext,
    generators: tuple[Generator, ...],
    element: Expr,
    scope: Scope,
    body: LoopBody,
) -> None:
    """Emit a loop over the values that a generator expression yields."""
    emit_generators(
        context, generators, scope, lambda inner: body(context.emit_value(element, inner))
    )


def for_each_literal_item(
    context: LoweringContext, items: tuple[Expr, ...], scope: Scope, body: LoopBody
) -> None:
    """Emit `body` once for each item of a collection literal."""
    for item in items:
        body(context.emit_value(item, scope))
