"""Lower collection literals, comprehensions, `sorted` and nondeterministic choice (`oneof`)."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from typing import Final

from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.bailouts import Bailout, Unsupported
from modelcheck.engines.native.codegen.lowering import loops
from modelcheck.engines.native.codegen.lowering.context import EmitScope, LoweringContext
from modelcheck.engines.native.codegen.values import entries
from modelcheck.engines.native.codegen.values.cells import entry_address, load_entry, store_cell
from modelcheck.engines.native.codegen.values.containers import (
    for_each_set_bit,
    list_append,
    spliced,
)
from modelcheck.engines.native.codegen.values.conversions import convert
from modelcheck.engines.native.codegen.values.encoding import unrank
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue
from modelcheck.engines.native.llvm.emitter import FunctionEmitter, Value
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.type_relations import element_type
from modelcheck.ir.types import BagType, IntType, ListType, MapType, SetType, Type

_MAX_TABLE_SPAN: Final = (1 << 32) - 1
"""The largest difference between constants that a lookup table can hold."""


def build_collection(
    context: LoweringContext, expr: Expr, scope: EmitScope, fill: Callable[[loops.LoopBody], None]
) -> TypedValue:
    """Emit a set, list or bag of the elements that `fill` passes to its callback."""
    return collect(context.emitter, scope.storage_type(expr), fill, is_sorted=_is_filter(expr))


def _is_filter(expr: Expr) -> bool:
    """Return whether `expr` selects members of a set, which come in ascending order."""
    match expr:
        case ex.SetComprehension(
            element=ex.Local(name=name) | ex.Narrow(operand=ex.Local(name=name)),
            generators=(generator,),
        ):
            source = generator.iterable
            is_value = isinstance(
                source, ex.FieldRead | ex.Local | ex.Call | ex.Lookup | ex.Attribute
            )
            is_member = generator.targets == (name,) and not generator.unpack
            return is_member and is_value and isinstance(source.type, SetType)
        case _:
            return False


def collect(
    emitter: FunctionEmitter,
    type_: Type,
    fill: Callable[[loops.LoopBody], None],
    *,
    is_sorted: bool = False,
) -> TypedValue:
    """Emit a collection like `build_collection`, given its type; see `CollectionBuilder`."""
    result = entries.CollectionBuilder(emitter, type_, is_sorted=is_sorted)

    def add(item: TypedValue) -> None:
        element = convert(emitter, item, element_type(type_))
        if isinstance(type_, BagType):
            count = entries.count_of(emitter, result.value(), element, emitter.true())
            result.add(
                element,
                TypedValue(entries.COUNT, (emitter.builder.add(count, emitter.constant(1)),)),
            )
        else:
            result.add(element)

    fill(add)
    return result.value()


def build_map(
    context: LoweringContext, expr: ex.MapComprehension | ex.MapLiteral, scope: EmitScope
) -> TypedValue:
    """Emit a dict literal or comprehension."""
    emitter = context.emitter
    type_ = scope.storage_type(expr)
    if not isinstance(type_, MapType):
        raise Unsupported(type_)
    result = entries.CollectionBuilder(emitter, type_)

    def put(key: Expr, value: Expr, inner: EmitScope) -> None:
        name = convert(emitter, context.emit_value(key, inner), type_.key)
        result.add(name, convert(emitter, context.emit_value(value, inner), type_.value))

    match expr:
        case ex.MapLiteral(items=items):
            for key, value in items:
                put(key, value, scope)
        case ex.MapComprehension(key=key, value=value, generators=generators):
            loops.emit_generators(context, generators, scope, lambda inner: put(key, value, inner))
    return result.value()


def convert_collection(context: LoweringContext, expr: ex.Convert, scope: EmitScope) -> TypedValue:
    """Emit a conversion to a set, list or bag."""
    operand = expr.operand
    if isinstance(expr.type, MapType) or type(operand.type) is type(expr.type):
        return context.emit_value(operand, scope)
    # `next` reads only the first item, so a later one must not disable the step.
    reads_one_item = isinstance(operand, ex.ListComprehension) and operand.first_only
    with loops.bailout_if_disabled(context) if reads_one_item else nullcontext():
        return build_collection(
            context, expr, scope, lambda add: loops.for_each(context, operand, scope, add)
        )


def emit_sorted(context: LoweringContext, expr: ex.Sorted, scope: EmitScope) -> TypedValue:
    """Emit `sorted`. Within an ordered type, the canonical order is the language's order."""
    emitter, type_ = context.emitter, scope.storage_type(expr)
    items = collect(
        emitter,
        ListType(element_type(type_)),
        lambda add: loops.for_each(context, expr.operand, scope, add),
    )
    entries.sort_entries(emitter, items)
    if not expr.descending:
        return convert(emitter, items, type_)
    length = items.parts[0]
    last = emitter.builder.sub(length, emitter.constant(1))

    def fill(add: loops.LoopBody) -> None:
        with emitter.for_range(length) as index:
            add(load_entry(emitter, items, emitter.builder.sub(last, index)))

    return collect(emitter, type_, fill)


def concat_lists(context: LoweringContext, expr: ex.Concat, scope: EmitScope) -> TypedValue:
    emitter, type_ = context.emitter, scope.storage_type(expr)
    left = context.emit_value(expr.left, scope)
    match expr.right:
        case ex.ListLiteral(elements=(element,)) if is_boxed(type_) and is_boxed(left.type):
            items = convert(emitter, left, ListType(element_type(type_)))
            return convert(
                emitter, appended(emitter, items, context.emit_value(element, scope)), type_
            )
        case _:
            right = context.emit_value(expr.right, scope)

    def fill(add: loops.LoopBody) -> None:
        for operand in (left, right):
            loops.for_each_element(emitter, operand, add)

    return collect(emitter, type_, fill)


def appended(emitter: FunctionEmitter, items: TypedValue, element: TypedValue) -> TypedValue:
    """Emit `items + [element]` in the type of `items`; bail out if it does not fit."""
    element, length = convert(emitter, element, element_type(items.type)), items.parts[0]
    if not is_boxed(items.type):
        return list_append(emitter, items, element)
    result = spliced(emitter, items, length, emitter.constant(0), emitter.constant(1))
    store_cell(emitter, element, entry_address(emitter, result, length))
    return convert(emitter, TypedValue(ListType(element.type), result.parts), items.type)


def emit_oneof(context: LoweringContext, options: Expr, scope: EmitScope) -> TypedValue:
    """Emit the option that the choice vector selects. Options are distinct, in canonical order."""
    emitter = context.emitter
    if isinstance(options, ex.Subsets):
        return _choose_subset(context, options, scope)
    numbers = _integer_literals(options)
    if numbers and numbers[-1] - numbers[0] <= _MAX_TABLE_SPAN:
        return _choose_constant(context, numbers)
    if isinstance(options.type, SetType):
        distinct = context.emit_value(options, scope)
    else:
        element = element_type(scope.inferred_type(options))
        distinct = collect(
            emitter, SetType(element), lambda add: loops.for_each(context, options, scope, add)
        )
    chosen = _emit_next_choice(context, entries.entry_count(emitter, distinct))
    if is_boxed(distinct.type):
        return load_entry(emitter, distinct, chosen)
    position = _select_set_bit(emitter, distinct.only, chosen)
    return unrank(emitter, position, element_type(distinct.type))


def _integer_literals(options: Expr) -> tuple[int, ...]:
    """Return the sorted distinct options if all are integer literals, else `()`."""
    if not isinstance(options, ex.SetLiteral | ex.ListLiteral):
        return ()
    constants = (item for item in options.elements if isinstance(item, ex.Literal | ex.Constant))
    numbers = [constant.value for constant in constants if type(constant.value) is int]
    return tuple(sorted(set(numbers))) if len(numbers) == len(options.elements) else ()


def _choose_constant(context: LoweringContext, constants: tuple[int, ...]) -> TypedValue:
    """Choose among integer constants, which may be far apart, with a lookup table."""
    emitter, minimum = context.emitter, constants[0]
    chosen = _emit_next_choice(context, emitter.constant(len(constants)))
    offset = emitter.table_lookup([constant - minimum for constant in constants], chosen)
    return unrank(emitter, offset, IntType(minimum, constants[-1]))


def _choose_subset(context: LoweringContext, expr: ex.Subsets, scope: EmitScope) -> TypedValue:
    subsets = loops.build_subset_unranker(context, expr, scope, is_canonical=True)
    return subsets.subset_at(_emit_next_choice(context, subsets.subset_count()))


def _select_set_bit(emitter: FunctionEmitter, mask: Value, position: Value) -> Value:
    """Return the index of the set bit that has `position` set bits below it."""
    builder = emitter.builder
    result, remaining = emitter.variable(0), emitter.variable(position)
    done = emitter.new_block("found")
    with for_each_set_bit(emitter, mask) as bit:
        current = builder.load(remaining)
        with emitter.if_then(emitter.equals(current, 0)):
            builder.store(bit, result)
            emitter.jump(done)
        builder.store(builder.sub(current, emitter.constant(1)), remaining)
    emitter.continue_in(done)
    return builder.load(result)


def _emit_next_choice(context: LoweringContext, count: Value) -> Value:
    """Emit the next choice among `count` options, and return the selected index.

    See `engines.native.abi.kernel_structs` for the layout.
    """
    emitter = context.emitter
    builder = emitter.builder
    if context.choices is None:
        raise Unsupported(count)
    has_options = builder.icmp_unsigned(">", count, emitter.constant(0))
    emitter.probe_failure(has_options)
    emitter.disable_unless(has_options)
    slot_at = partial(emitter.element, context.choices)
    depth_address = slot_at(kernel_structs.CHOICE_COUNT)
    depth = builder.load(depth_address)
    has_capacity = builder.icmp_unsigned("<", depth, emitter.constant(kernel_structs.MAX_CHOICES))
    emitter.bail_out_unless(has_capacity, Bailout.CHOICES)
    is_in_prefix = builder.icmp_unsigned(
        "<", depth, builder.load(slot_at(kernel_structs.PREFIX_LENGTH))
    )
    slot = slot_at(builder.add(depth, emitter.constant(kernel_structs.SELECTED_OFFSET)))
    selected = builder.select(is_in_prefix, builder.load(slot), emitter.constant(0))
    builder.store(selected, slot)
    radix = slot_at(builder.add(depth, emitter.constant(kernel_structs.OPTION_COUNTS_OFFSET)))
    if context.orders is not None:  # Every order must offer as many options.
        with emitter.if_then(is_in_prefix):
            emitter.bail_out_unless(builder.icmp_unsigned("==", count, builder.load(radix)))
    builder.store(count, radix)
    builder.store(builder.add(depth, emitter.constant(1)), depth_address)
    return selected
