"""Lower iteration over collections, ranges, subsets and comprehension generators."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, FunctionEmitter
from modelcheck.explicit.codegen.lowering.arithmetic import cannot_overflow, checked_arith
from modelcheck.explicit.codegen.lowering.combinations import SubsetUnranker
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.type_bounds import known_type
from modelcheck.explicit.codegen.values.bit_fields import has_bit
from modelcheck.explicit.codegen.values.containers import (
    element_at,
    for_each_set_bit,
    item_at,
    membership_mask,
    with_bit,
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
from modelcheck.ir.type_relations.accessors import element_type as elements
from modelcheck.ir.types import (
    INT,
    BagType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    RecordType,
    SetType,
    TupleType,
)

LoopBody: TypeAlias = Callable[[TypedValue], None]
"""Writes a round of a loop, given its element."""


def for_each(writer: LoweringContext, iterable: Expr, frame: Scope, body: LoopBody) -> None:
    """Write a loop over the elements of an iterable."""
    emitter = writer.emitter
    match iterable:
        case Domain(of=of):
            size = emitter.number(checked_cardinality(of))
            emitter.count_up(size, lambda n: body(unrank(emitter, n, of)))
        case Range(start=start, stop=stop, step=step):
            _each_of_range(writer, iterable, (start, stop, step), frame, body)
        case Keys(operand=operand):
            _each_key(emitter, writer.value(operand, frame), lambda key, _: body(key))
        case MapValues(operand=operand):
            _each_key(emitter, writer.value(operand, frame), lambda _, item: body(item))
        case Items(operand=operand):

            def pair(key: TypedValue, item: TypedValue) -> None:
                body(TypedValue(TupleType((key.type, item.type)), (key, item)))

            _each_key(emitter, writer.value(operand, frame), pair)
        case ListComprehension(element=element, generators=generators, type=IterableType()):
            each_value(writer, generators, element, frame, body)
        case Reversed(operand=operand):
            items = writer.value(operand, frame)
            if not isinstance(items.type, ListType):
                raise Unsupported(iterable)
            if isinstance(items.type.element, NeverType):
                return
            last = emitter.builder.sub(items.parts[0], emitter.number(1))
            emitter.count_up(
                items.parts[0],
                lambda n: body(element_at(emitter, items, emitter.builder.sub(last, n))),
            )
        case Subsets():
            _each_subset(writer, iterable, frame, body)
        case _:
            each_element(emitter, writer.value(iterable, frame), body)


def each_element(emitter: FunctionEmitter, value: TypedValue, body: LoopBody) -> None:
    """Write a loop over the elements of a set, list or bag, or the keys of a map."""
    match value.type:
        case (
            SetType(element=NeverType())
            | BagType(element=NeverType())
            | ListType(element=NeverType())
        ):
            return  # a display without elements: no round is ever run
        case SetType(element=element) | BagType(element=element):
            for_each_set_bit(
                emitter,
                membership_mask(emitter, value),
                lambda n: body(unrank(emitter, n, element)),
            )
        case ListType():
            emitter.count_up(value.parts[0], lambda n: body(element_at(emitter, value, n)))
        case MapType():
            _each_key(emitter, value, lambda key, _: body(key))
        case _:
            raise Unsupported(value.type)


def _each_key(
    emitter: FunctionEmitter, table: TypedValue, body: Callable[[TypedValue, TypedValue], None]
) -> None:
    if not isinstance(table.type, MapType):
        raise Unsupported(table.type)
    key_type = table.type.key
    if isinstance(key_type, NeverType) or isinstance(table.type.value, NeverType):
        return  # a display without items
    for_each_set_bit(
        emitter,
        table.parts[0],
        lambda n: body(unrank(emitter, n, key_type), item_at(emitter, table, n)),
    )


def _each_of_range(
    writer: LoweringContext,
    expr: Expr,
    parts: tuple[Expr, Expr, Expr],
    frame: Scope,
    body: LoopBody,
) -> None:
    emitter = writer.emitter
    builder = emitter.builder
    first, last, by = (writer.value(part, frame) for part in parts)
    start, stop, step = first.only, last.only, by.only
    zero, one = emitter.number(0), emitter.number(1)
    emitter.slow_unless(builder.icmp_signed("!=", step, zero))
    up = builder.icmp_signed(">", step, zero)
    distance = builder.select(
        up,
        checked_arith(emitter, "ssub", stop, start, last.type, first.type),
        checked_arith(emitter, "ssub", start, stop, first.type, last.type),
    )
    stride = builder.select(up, step, checked_arith(emitter, "ssub", zero, step, by.type, by.type))
    longer = builder.sub(stride, one)
    type_ = by.type if cannot_overflow(first.type) and cannot_overflow(last.type) else INT
    rounded = checked_arith(emitter, "sadd", distance, longer, type_, type_)
    some = builder.icmp_signed(">", distance, zero)
    count = builder.select(some, builder.sdiv(rounded, stride), zero)
    type_ = elements(known_type(expr, frame))
    emitter.count_up(
        count, lambda n: body(TypedValue(type_, (builder.add(start, builder.mul(n, step)),)))
    )


def _each_subset(writer: LoweringContext, expr: Subsets, frame: Scope, body: LoopBody) -> None:
    """Write a loop over the subsets of a set or list."""
    emitter = writer.emitter
    subsets = subsets_of(writer, expr, frame, is_canonical=False)
    emitter.count_up(subsets.total(), lambda place: body(subsets.at(place)))


def subsets_of(
    writer: LoweringContext, expr: Subsets, frame: Scope, *, is_canonical: bool
) -> SubsetUnranker:
    """Give the subsets in the order of the elements or, as options are, in canonical order."""
    emitter = writer.emitter
    element = elements(known_type(expr.operand, frame))
    type_ = SetType(element, frozen=True)
    whole = zeroed_variable(emitter, type_)
    subsets = SubsetUnranker(emitter, type_)

    def add(item: TypedValue) -> None:
        number = rank(emitter, convert(emitter, item, element))
        before = load(emitter, whole)
        if not is_canonical:
            with emitter.where(emitter.builder.not_(has_bit(emitter, before.only, number))):
                subsets.add(number)
        store(emitter, with_bit(emitter, before, number), whole)

    for_each(writer, expr.operand, frame, add)
    if is_canonical:
        for_each_set_bit(emitter, load(emitter, whole).only, subsets.add)
    least = writer.value(expr.minimum, frame).only
    most = None if expr.maximum is None else writer.value(expr.maximum, frame).only
    subsets.bound(least, most)
    return subsets


def destructure(
    targets: tuple[str, ...], element: TypedValue, *, unpack: bool
) -> dict[str, TypedValue]:
    """Give the values of a round's variables."""
    if not unpack:
        return dict.fromkeys(targets, element)
    if not isinstance(element.type, TupleType | RecordType):
        raise Unsupported(element.type)
    return dict(zip(targets, element.parts, strict=True))


def generate(
    writer: LoweringContext,
    generators: tuple[Generator, ...],
    frame: Scope,
    inner: Callable[[Scope], None],
) -> None:
    """Write the loops of generators, with `inner` where their conditions hold."""
    if not generators:
        inner(frame)
        return
    first, *rest = generators

    def round_(element: TypedValue) -> None:
        names = destructure(first.targets, element, unpack=first.unpack)
        _where_all(writer, first.conditions, frame.binding(names), tuple(rest), inner)

    loop_without_early_exit(writer, first.iterable, frame, round_)


def _where_all(
    writer: LoweringContext,
    conditions: tuple[Expr, ...],
    frame: Scope,
    rest: tuple[Generator, ...],
    inner: Callable[[Scope], None],
) -> None:
    if not conditions:
        generate(writer, rest, frame, inner)
        return
    with writer.emitter.where(writer.truth(conditions[0], frame)):
        _where_all(writer, conditions[1:], frame, rest, inner)


def loop_without_early_exit(
    writer: LoweringContext, iterable: Expr, frame: Scope, body: LoopBody
) -> None:
    """Write a loop; where its elements have no order, whatever a round does, the others run.

    A round that disables the step ends, and after the last one so does the step.  Only where
    the code `is_thorough`, and may be disabled.
    """
    emitter = writer.emitter
    builder = emitter.builder
    if not writer.is_thorough or writer.choices is None or has_defined_order(iterable):
        for_each(writer, iterable, frame, body)
        return
    is_off = emitter.variable(I1)
    builder.store(emitter.false(), is_off)

    def round_(element: TypedValue) -> None:
        outer, go_on = emitter.disabled, emitter.block("continue")
        emitter.disabled = emitter.block("disables")
        body(element)
        disables = llvm.IRBuilder(emitter.disabled)
        disables.store(emitter.true(), is_off)
        disables.branch(go_on)
        emitter.disabled = outer
        emitter.go_on_in(go_on)

    for_each(writer, iterable, frame, round_)
    emitter.disable_unless(builder.not_(builder.load(is_off)))


def short_circuit_loop(
    writer: LoweringContext, write: Callable[[], None], *, in_order: bool
) -> None:
    """Write a loop that may stop at an element that decides.

    Whether an element that disables the step comes before that one may depend on names: such
    a step is left to the reference engine.
    """
    emitter = writer.emitter
    outer = emitter.disabled
    if writer.is_thorough and not in_order:
        emitter.disabled = emitter.slow
    write()
    emitter.disabled = outer


def each_value(
    writer: LoweringContext,
    generators: tuple[Generator, ...],
    element: Expr,
    frame: Scope,
    body: LoopBody,
) -> None:
    """Write a round for the value of `element` wherever the generators lead."""
    generate(writer, generators, frame, lambda inner: body(writer.value(element, inner)))


def for_each_literal_item(
    writer: LoweringContext, items: tuple[Expr, ...], frame: Scope, body: LoopBody
) -> None:
    """Write a round for each item of a display."""
    for item in items:
        body(writer.value(item, frame))
