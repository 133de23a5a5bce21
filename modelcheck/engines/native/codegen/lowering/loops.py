"""Lower iteration over collections, ranges, subsets and comprehension generators."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TypeAlias

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import MAX_SUBSET_ELEMENTS, Bailout, Unsupported
from modelcheck.engines.native.codegen.lowering.context import EmitScope, LoweringContext
from modelcheck.engines.native.codegen.lowering.scalar_ops import cannot_overflow, checked_arith
from modelcheck.engines.native.codegen.values import containers, entries, ssa_values
from modelcheck.engines.native.codegen.values.cells import load_entry
from modelcheck.engines.native.codegen.values.constants import for_each_value
from modelcheck.engines.native.codegen.values.conversions import convert
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue
from modelcheck.engines.native.llvm.emitter import FunctionEmitter, Value
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.type_relations import element_type

LoopBody: TypeAlias = Callable[[TypedValue], None]
"""Emits the body of a loop, given the current element."""


def for_each(context: LoweringContext, iterable: Expr, scope: EmitScope, body: LoopBody) -> None:
    """Emit a loop over the elements of an iterable."""
    emitter = context.emitter
    match iterable:
        case ex.Domain(of=of):
            for_each_value(emitter, of, body)
        case ex.Range():
            _for_each_in_range(context, iterable, scope, body)
        case ex.Keys(operand=operand):
            for_each_element(emitter, context.emit_value(operand, scope), body)
        case ex.MapValues(operand=operand):
            entries.for_each_item(emitter, context.emit_value(operand, scope), body)
        case ex.Items(operand=operand):

            def pair(key: TypedValue, item: TypedValue) -> None:
                body(TypedValue(ty.TupleType((key.type, item.type)), (key, item)))

            entries.for_each_entry(emitter, context.emit_value(operand, scope), pair)
        case ex.ListComprehension(element=element, generators=generators, type=ty.IterableType()):
            for_each_generated_value(context, generators, element, scope, body)
        case ex.Reversed(operand=operand):
            items = context.emit_value(operand, scope)
            if not isinstance(items.type, ty.ListType | ty.IterableType):
                raise Unsupported(iterable)
            if isinstance(items.type.element, ty.NeverType):
                return
            last = emitter.builder.sub(items.parts[0], emitter.constant(1))
            with emitter.for_range(items.parts[0]) as index:
                body(containers.element_at(emitter, items, emitter.builder.sub(last, index)))
        case ex.Subsets():
            _for_each_subset(context, iterable, scope, body)
        case _:
            for_each_element(emitter, context.emit_value(iterable, scope), body)


def for_each_element(emitter: FunctionEmitter, value: TypedValue, body: LoopBody) -> None:
    """Emit a loop over the elements of a set, list or bag, or the keys of a map."""
    entries.for_each_entry(emitter, value, body, with_items=False)


def emit_range(
    context: LoweringContext, expr: ex.Range, scope: EmitScope
) -> tuple[Value, Value, Value]:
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
    type_ = increment.type if cannot_overflow(first.type) and cannot_overflow(last.type) else ty.INT
    rounded = checked_arith(emitter, "sadd", distance, rounding, type_, type_)
    is_nonempty = builder.icmp_signed(">", distance, zero)
    return start, step, builder.select(is_nonempty, builder.sdiv(rounded, stride), zero)


def _for_each_in_range(
    context: LoweringContext, expr: ex.Range, scope: EmitScope, body: LoopBody
) -> None:
    emitter = context.emitter
    builder = emitter.builder
    start, step, count = emit_range(context, expr, scope)
    type_ = element_type(scope.inferred_type(expr))
    with emitter.for_range(count) as index:
        body(TypedValue(type_, (builder.add(start, builder.mul(index, step)),)))


def _for_each_subset(
    context: LoweringContext, expr: ex.Subsets, scope: EmitScope, body: LoopBody
) -> None:
    emitter = context.emitter
    subsets = build_subset_unranker(context, expr, scope, is_canonical=False)
    with emitter.for_range(subsets.subset_count()) as index:
        body(subsets.subset_at(index))


def build_subset_unranker(
    context: LoweringContext, expr: ex.Subsets, scope: EmitScope, *, is_canonical: bool
) -> SubsetUnranker:
    """Return an unranker over the operand's elements, in iteration or canonical order."""
    emitter = context.emitter
    element = element_type(scope.inferred_type(expr.operand))
    type_ = ty.SetType(element, frozen=True)
    seen = entries.CollectionBuilder(emitter, type_)
    in_order = entries.CollectionBuilder(emitter, ty.ListType(element)) if is_boxed(type_) else None
    subsets = SubsetUnranker(emitter, type_)

    def add(item: TypedValue) -> None:
        member = convert(emitter, item, element)
        if not is_canonical:
            is_present, position = entries.find_entry(emitter, seen.value(), member, emitter.true())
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
        with containers.for_each_set_bit(emitter, seen.value().only) as index:
            subsets.add(index)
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
    if not isinstance(element.type, ty.TupleType | ty.RecordType):
        raise Unsupported(element.type)
    return dict(zip(targets, element.parts, strict=True))


def emit_generators(
    context: LoweringContext,
    generators: tuple[ex.Generator, ...],
    scope: EmitScope,
    inner: Callable[[EmitScope], None],
) -> None:
    """Emit the nested loops and filters of a comprehension around `inner`."""
    if not generators:
        context.emitter.probe_branch()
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
    scope: EmitScope,
    rest: tuple[ex.Generator, ...],
    inner: Callable[[EmitScope], None],
) -> None:
    if not conditions:
        emit_generators(context, rest, scope, inner)
        return
    with context.emitter.if_then(context.emit_test(conditions[0], scope)):
        _emit_filters(context, conditions[1:], scope, rest, inner)


def loop_without_early_exit(
    context: LoweringContext,
    iterable: Expr,
    scope: EmitScope,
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
    is_disabled = emitter.variable(emitter.false())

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


def short_circuit_loop(context: LoweringContext, *, in_order: bool) -> AbstractContextManager[None]:
    """Enclose the emission of a loop that may stop at a deciding element.

    In an unordered collection, whether an element that disables the step comes before the deciding
    one may depend on how symmetric values are named. `is_thorough` code bails out in that case.
    """
    return bailout_if_disabled(context) if context.is_thorough and not in_order else nullcontext()


@contextmanager
def bailout_if_disabled(context: LoweringContext) -> Generator[None]:
    """Enclose the emission of code that CPython may skip, and that so must not disable the step."""
    emitter = context.emitter
    outer = emitter.disabled
    emitter.disabled = emitter.bailout_block(Bailout.DISABLED)
    yield
    emitter.disabled = outer


def for_each_generated_value(
    context: LoweringContext,
    generators: tuple[ex.Generator, ...],
    element: Expr,
    scope: EmitScope,
    body: LoopBody,
) -> None:
    """Emit a loop over the values that a generator expression yields."""
    emit_generators(
        context, generators, scope, lambda inner: body(context.emit_value(element, inner))
    )


def for_each_literal_item(
    context: LoweringContext, items: tuple[Expr, ...], scope: EmitScope, body: LoopBody
) -> None:
    """Emit `body` once for each item of a collection literal."""
    for item in items:
        body(context.emit_value(item, scope))


# --- Emit subset unranking, by size and then lexicographically, from binomial coefficients.
#
#     subsets([a, b, c])     {}, {a}, {b}, {c}, {a, b}, {a, c}, {b, c}, {a, b, c}
#
# A subset is computed directly from its index: `comb(n, k)` subsets of n elements have k members,
# and a fraction k/n of these contain the first element.


class SubsetUnranker:
    """Emits code that counts and unranks the subsets of an ordered list of elements."""

    def __init__(self, emitter: FunctionEmitter, type_: ty.SetType) -> None:
        """Start with no elements; `type_` is the type of the subsets."""
        self._emitter, self._builder = emitter, emitter.builder
        self._type = type_
        self._array: TypedValue | None = None
        self._ranks = emitter.alloca_array(MAX_SUBSET_ELEMENTS)
        self._count = self._emitter.variable(0)
        self._min_size: Value = self._emitter.constant(0)
        self._max_size: Value = self._emitter.constant(MAX_SUBSET_ELEMENTS)

    def add(self, element_rank: Value) -> None:
        """Append a new element, by rank; bail out beyond `MAX_SUBSET_ELEMENTS`."""
        count = self._builder.load(self._count)
        self._emitter.bail_out_unless(
            self._builder.icmp_unsigned("<", count, self._emitter.constant(MAX_SUBSET_ELEMENTS)),
            Bailout.SUBSETS,
        )
        self._builder.store(element_rank, self._builder.gep(self._ranks, [count]))
        self._builder.store(self._builder.add(count, self._emitter.constant(1)), self._count)

    def add_array(self, elements: TypedValue) -> None:
        """Take all the elements from a boxed collection, whose indexes then serve as ranks."""
        self._array = elements
        with self._emitter.for_range(elements.parts[0]) as index:
            self.add(index)

    def _with_member(self, subset: TypedValue, member: Value) -> TypedValue:
        if self._array is None:
            return containers.with_bit(self._emitter, subset, member)
        return entries.with_entry(
            self._emitter, subset, load_entry(self._emitter, self._array, member)
        )

    def restrict_size(self, min_size: Value, max_size: Value | None) -> None:
        """Keep only the subsets with `min_size` to `max_size` members."""
        self._min_size = min_size
        self._max_size = self._max_size if max_size is None else max_size

    def subset_count(self) -> Value:
        total = self._emitter.variable(0)

        with self._for_each_size() as (_, binomial, in_bounds):
            increment = self._builder.select(in_bounds, binomial, self._emitter.constant(0))
            self._builder.store(self._builder.add(self._builder.load(total), increment), total)
        return self._builder.load(total)

    def subset_at(self, index: Value) -> TypedValue:
        """Emit the subset at `index`, which must be below `subset_count()`."""
        builder, constant = self._builder, self._emitter.constant
        rest = self._emitter.variable(0)
        members_left = self._emitter.variable(0)
        binomial = self._emitter.variable(1)
        builder.store(index, rest)
        is_found = self._emitter.variable(self._emitter.false())

        with self._for_each_size() as (size, of_size, in_bounds):
            is_candidate = builder.and_(in_bounds, builder.not_(builder.load(is_found)))
            offset = builder.load(rest)
            is_match = builder.and_(is_candidate, builder.icmp_unsigned("<", offset, of_size))
            is_past = builder.and_(is_candidate, builder.not_(is_match))
            builder.store(builder.select(is_match, size, builder.load(members_left)), members_left)
            builder.store(builder.select(is_match, of_size, builder.load(binomial)), binomial)
            builder.store(builder.select(is_past, builder.sub(offset, of_size), offset), rest)
            builder.store(builder.or_(builder.load(is_found), is_match), is_found)
        chosen = ssa_values.zeroed_variable(self._emitter, self._type)
        count = builder.load(self._count)
        with self._emitter.for_range(count) as position:
            offset = builder.load(rest)
            wanted = builder.load(members_left)
            candidates = builder.load(binomial)
            with_it = builder.udiv(builder.mul(candidates, wanted), builder.sub(count, position))
            is_in = builder.icmp_unsigned("<", offset, with_it)
            without = builder.sub(candidates, with_it)
            builder.store(builder.select(is_in, offset, builder.sub(offset, with_it)), rest)
            builder.store(builder.select(is_in, with_it, without), binomial)
            with self._emitter.if_then(is_in):
                builder.store(builder.sub(wanted, constant(1)), members_left)
                member = builder.load(builder.gep(self._ranks, [position]))
                subset = self._with_member(chosen.load(self._emitter), member)
                chosen.store(self._emitter, subset)
        return chosen.load(self._emitter)

    @contextmanager
    def _for_each_size(self) -> Generator[tuple[Value, Value, Value]]:
        """Emit a loop over each size, its number of subsets and whether it is within bounds."""
        builder, constant = self._builder, self._emitter.constant
        binomial, count = self._emitter.variable(1), builder.load(self._count)
        with self._emitter.for_range(builder.add(count, constant(1))) as size:
            current, next_size = builder.load(binomial), builder.add(size, constant(1))
            in_bounds = builder.and_(
                builder.icmp_signed("<=", self._min_size, size),
                builder.icmp_signed("<=", size, self._max_size),
            )
            yield size, current, in_bounds
            builder.store(
                builder.udiv(builder.mul(current, builder.sub(count, size)), next_size), binomial
            )
