"""Lower collection literals, comprehensions, `sorted` and list concatenation."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import FunctionEmitter
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import (
    LoopBody,
    emit_generators,
    for_each,
    for_each_element,
)
from modelcheck.explicit.codegen.lowering.temporary_widths import storage_type
from modelcheck.explicit.codegen.values.cells import load_entry
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.entries import (
    COUNT,
    CollectionBuilder,
    count_of,
    sort_entries,
)
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
)
from modelcheck.ir.expr import Concat, Convert, Expr, MapComprehension, MapLiteral, Sorted
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import BagType, ListType, MapType, Type


def build_collection(
    context: LoweringContext, expr: Expr, scope: Scope, fill: Callable[[LoopBody], None]
) -> TypedValue:
    """Emit a set, list or bag of the elements that `fill` passes to its callback."""
    return collect(context.emitter, storage_type(expr, scope), fill)


def collect(emitter: FunctionEmitter, type_: Type, fill: Callable[[LoopBody], None]) -> TypedValue:
    """Emit a collection like `build_collection`, given its type."""
    result = CollectionBuilder(emitter, type_)

    def add(item: TypedValue) -> None:
        element = convert(emitter, item, element_type(type_))
        if isinstance(type_, BagType):
            count = count_of(emitter, result.value(), element, emitter.true())
            result.add(
                element, TypedValue(COUNT, (emitter.builder.add(count, emitter.constant(1)),))
            )
        else:
            result.add(element)

    fill(add)
    return result.value()


def build_map(
    context: LoweringContext, expr: MapComprehension | MapLiteral, scope: Scope
) -> TypedValue:
    """Emit a dict literal or comprehension."""
    emitter = context.emitter
    type_ = storage_type(expr, scope)
    if not isinstance(type_, MapType):
        raise Unsupported(type_)
    result = CollectionBuilder(emitter, type_)

    def put(key: Expr, value: Expr, inner: Scope) -> None:
        name = convert(emitter, context.emit_value(key, inner), type_.key)
        result.add(name, convert(emitter, context.emit_value(value, inner), type_.value))

    match expr:
        case MapLiteral(items=items):
            for key, value in items:
                put(key, value, scope)
        case MapComprehension(key=key, value=value, generators=generators):
            emit_generators(context, generators, scope, lambda inner: put(key, value, inner))
    return result.value()


def convert_collection(context: LoweringContext, expr: Convert, scope: Scope) -> TypedValue:
    """Emit a conversion to a set, list or bag."""
    operand = expr.operand
    if isinstance(expr.type, MapType) or type(operand.type) is type(expr.type):
        return context.emit_value(operand, scope)
    return build_collection(
        context, expr, scope, lambda add: for_each(context, operand, scope, add)
    )


def emit_sorted(context: LoweringContext, expr: Sorted, scope: Scope) -> TypedValue:
    """Emit `sorted`. Within an ordered type, the canonical order is the language's order."""
    emitter, type_ = context.emitter, storage_type(expr, scope)
    items = collect(
        emitter,
        ListType(element_type(type_)),
        lambda add: for_each(context, expr.operand, scope, add),
    )
    sort_entries(emitter, items)
    if not expr.descending:
        return convert(emitter, items, type_)
    length = items.parts[0]
    last = emitter.builder.sub(length, emitter.constant(1))
    return collect(
        emitter,
        type_,
        lambda add: emitter.for_range(
            length, lambda n: add(load_entry(emitter, items, emitter.builder.sub(last, n)))
        ),
    )


def concat_lists(context: LoweringContext, expr: Concat, scope: Scope) -> TypedValue:

    def fill(add: LoopBody) -> None:
        for operand_value in [context.emit_value(part, scope) for part in (expr.left, expr.right)]:
            for_each_element(context.emitter, operand_value, add)

    return build_collection(context, expr, scope, fill)
