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
from modelcheck.explicit.codegen.values.cells import entry_address, load_entry, store_cell
from modelcheck.explicit.codegen.values.containers import spliced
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
from modelcheck.ir.expr import (
    Attribute,
    Call,
    Concat,
    Convert,
    Expr,
    FieldRead,
    ListLiteral,
    Local,
    Lookup,
    MapComprehension,
    MapLiteral,
    Narrow,
    SetComprehension,
    Sorted,
)
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type


def build_collection(
    context: LoweringContext, expr: Expr, scope: Scope, fill: Callable[[LoopBody], None]
) -> TypedValue:
    """Emit a set, list or bag of the elements that `fill` passes to its callback."""
    return collect(context.emitter, storage_type(expr, scope), fill, is_sorted=_is_filter(expr))


def _is_filter(expr: Expr) -> bool:
    """Return whether `expr` selects members of a set, which come in ascending order."""
    match expr:
        case SetComprehension(
            element=Local(name=name) | Narrow(operand=Local(name=name)), generators=(generator,)
        ):
            source = generator.iterable
            is_value = isinstance(source, FieldRead | Local | Call | Lookup | Attribute)
            is_member = generator.targets == (name,) and not generator.unpack
            return is_member and is_value and isinstance(source.type, SetType)
        case _:
            return False


def collect(
    emitter: FunctionEmitter,
    type_: Type,
    fill: Callable[[LoopBody], None],
    *,
    is_sorted: bool = False,
) -> TypedValue:
    """Emit a collection like `build_collection`, given its type; see `CollectionBuilder`."""
    result = CollectionBuilder(emitter, type_, is_sorted=is_sorted)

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
    emitter, type_ = context.emitter, storage_type(expr, scope)
    left = context.emit_value(expr.left, scope)
    match expr.right:
        case ListLiteral(elements=(element,)) if is_boxed(type_) and is_boxed(left.type):
            items = convert(emitter, left, ListType(element_type(type_)))
            return convert(
                emitter, _appended(emitter, items, context.emit_value(element, scope)), type_
            )
        case _:
            right = context.emit_value(expr.right, scope)

    def fill(add: LoopBody) -> None:
        for operand in (left, right):
            for_each_element(emitter, operand, add)

    return collect(emitter, type_, fill)


def _appended(emitter: FunctionEmitter, items: TypedValue, element: TypedValue) -> TypedValue:
    element, length = convert(emitter, element, element_type(items.type)), items.parts[0]
    result = spliced(emitter, items, length, emitter.constant(0), emitter.constant(1))
    store_cell(emitter, element, entry_address(emitter, result, length))
    return result
