"""Lower set and bag algebra, map merge, slicing and functional updates."""

from __future__ import annotations

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.lookups import find_key, normalise_index
from modelcheck.explicit.codegen.lowering.type_bounds import storage_type
from modelcheck.explicit.codegen.values.bit_fields import has_bit
from modelcheck.explicit.codegen.values.containers import (
    bag_count,
    for_each_set_bit,
    item_at,
    map_insert,
    sliced,
    with_count,
    with_element,
    with_item_at,
    without_bit,
    without_element,
    without_item,
)
from modelcheck.explicit.codegen.values.conversions import convert, try_convert
from modelcheck.explicit.codegen.values.encoding import rank
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    alloca_value,
    checked_cardinality,
    load,
    store,
    zeroed_variable,
)
from modelcheck.ir.expr import BagBinary, BagOp, Expr, SetBinary, SetOp, Slice, Store
from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type


def set_operation(writer: LoweringContext, expr: SetBinary, frame: Scope) -> TypedValue:
    """Give the union, intersection or difference of two sets."""
    emitter = writer.emitter
    builder = emitter.builder
    left, right = writer.value(expr.left, frame), writer.value(expr.right, frame)
    type_ = left.type if left.type == right.type else interval_join(left.type, right.type)
    wanted = storage_type(expr, frame)
    if isinstance(wanted, SetType) and expr.op is SetOp.UNION:
        type_ = wanted
    first, second = (convert(emitter, left, type_).only, convert(emitter, right, type_).only)
    match expr.op:
        case SetOp.UNION:
            bits = builder.or_(first, second)
        case SetOp.INTERSECTION:
            bits = builder.and_(first, second)
        case SetOp.DIFFERENCE:
            bits = builder.and_(first, builder.not_(second))
        case SetOp.SYMMETRIC:
            bits = builder.xor(first, second)
    return TypedValue(type_, (bits,))


def bag_operation(writer: LoweringContext, expr: BagBinary, frame: Scope) -> TypedValue:
    """Give the bag of the counts that an operation makes of those in two bags."""
    emitter = writer.emitter
    builder = emitter.builder
    type_ = storage_type(expr, frame)
    if not isinstance(type_, BagType):
        raise Unsupported(type_)
    left = convert(emitter, writer.value(expr.left, frame), type_)
    right = convert(emitter, writer.value(expr.right, frame), type_)
    result = zeroed_variable(emitter, type_)

    def one(number: Value) -> None:
        a, b = bag_count(emitter, left, number), bag_count(emitter, right, number)
        less = builder.icmp_unsigned("<", a, b)
        match expr.op:
            case BagOp.SUM | BagOp.UPDATE:
                count = builder.add(a, b)
            case BagOp.DIFFERENCE:
                none = emitter.number(0)
                count = builder.select(less, none, builder.sub(a, b))
            case BagOp.MAXIMUM:
                count = builder.select(less, b, a)
            case BagOp.MINIMUM:
                count = builder.select(less, a, b)
        store(emitter, with_count(emitter, load(emitter, result), number, count), result)

    emitter.count_up(emitter.number(checked_cardinality(type_.element)), one)
    return load(emitter, result)


def merge_maps(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue, type_: Type
) -> TypedValue:
    """Give the items of two maps, as one of `type_`; those of the right one count."""
    if not isinstance(type_, MapType):
        raise Unsupported(type_)
    result = alloca_value(emitter, type_)
    store(emitter, convert(emitter, left, type_), result)
    other = convert(emitter, right, type_)
    for_each_set_bit(
        emitter,
        other.parts[0],
        lambda n: store(
            emitter,
            with_item_at(emitter, load(emitter, result), n, item_at(emitter, other, n)),
            result,
        ),
    )
    return load(emitter, result)


def slice_of(writer: LoweringContext, expr: Slice, frame: Scope) -> TypedValue:
    """Give a part of a list; as in Python, its ends may lie outside."""
    emitter = writer.emitter
    items = writer.value(expr.operand, frame)
    length = items.parts[0]
    zero = emitter.number(0)
    start = zero if expr.start is None else _clamp_index(writer, expr.start, length, frame)
    stop = length if expr.stop is None else _clamp_index(writer, expr.stop, length, frame)
    none = emitter.builder.icmp_signed("<", stop, start)
    return sliced(emitter, items, start, emitter.builder.select(none, start, stop))


def _clamp_index(writer: LoweringContext, expr: Expr, length: Value, frame: Scope) -> Value:
    emitter = writer.emitter
    builder = emitter.builder
    index = writer.value(expr, frame).only
    zero = emitter.number(0)
    negative = builder.icmp_signed("<", index, zero)
    moved = builder.select(negative, builder.add(index, length), index)
    low = builder.icmp_signed("<", moved, zero)
    above = builder.select(low, zero, moved)
    high = builder.icmp_signed(">", above, length)
    return builder.select(high, length, above)


def emit_update(writer: LoweringContext, expr: Store, frame: Scope) -> TypedValue:
    """Give a map, list or bag with one value changed."""
    held = writer.value(expr.operand, frame)
    key, value = writer.value(expr.key, frame), writer.value(expr.value, frame)
    return emit_set_item(writer.emitter, held, key, value, storage_type(expr, frame))


def emit_set_item(
    emitter: FunctionEmitter, held: TypedValue, key: TypedValue, value: TypedValue, type_: Type
) -> TypedValue:
    """Give a map, list or bag, as one of `type_`, with a value under a key."""
    held = convert(emitter, held, type_)
    match type_:
        case MapType():
            item = convert(emitter, value, type_.value)
            return map_insert(emitter, held, convert(emitter, key, type_.key), item)
        case ListType():
            at = normalise_index(emitter, held, key.only)
            return with_element(emitter, held, at, convert(emitter, value, type_.element))
        case BagType():
            number = rank(emitter, convert(emitter, key, type_.element))
            return with_count(emitter, held, number, value.only)
        case _:
            raise Unsupported(type_)


def emit_remove(emitter: FunctionEmitter, held: TypedValue, key: TypedValue) -> TypedValue:
    """Give a collection without a member, key or position; slow where that is not there."""
    match held.type:
        case SetType(element=element):
            fits, converted = try_convert(emitter, key, element)
            number = rank(emitter, converted)
            there = emitter.builder.and_(fits, has_bit(emitter, held.only, number))
            emitter.slow_unless(there)
            return without_bit(emitter, held, number)
        case MapType():
            there, number = find_key(emitter, held, key)
            emitter.slow_unless(there)
            return without_item(emitter, held, number)
        case ListType():
            return without_element(emitter, held, normalise_index(emitter, held, key.only))
        case _:
            raise Unsupported(held.type)
