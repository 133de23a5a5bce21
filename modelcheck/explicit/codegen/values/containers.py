"""Emit primitive operations on bit-packed sets, maps, lists and bags."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.bit_fields import (
    extract_field,
    insert_field,
    shifted_right,
    single_bit_mask,
)
from modelcheck.explicit.codegen.values.encoding import pack, rank, unpack
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    checked_cardinality,
    checked_width,
)
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type

LoopBody: TypeAlias = Callable[[Value], None]
"""Writes a round of a loop, given a number."""


def for_each_set_bit(emitter: FunctionEmitter, mask: Value, body: LoopBody) -> None:
    """Write a loop over the bits of `mask` that are set, the lowest first."""
    builder = emitter.builder
    width = mask.type.width
    rest = emitter.variable(mask.type)
    builder.store(mask, rest)
    head = builder.function.block("bits")
    inside = builder.function.block("bit")
    after = builder.function.block("no_bit")
    builder.branch(head)
    builder.go_to(head)
    now = builder.load(rest)
    none = builder.icmp_unsigned("==", now, emitter.number(0, width))
    builder.cbranch(none, after, inside)
    builder.go_to(inside)
    lowest = builder.cttz(now, emitter.true())
    without = builder.and_(now, builder.sub(now, emitter.number(1, width)))
    builder.store(without, rest)
    body(emitter.resized(lowest, I64.width))
    builder.branch(head)
    builder.go_to(after)


# Sets


def set_insert(emitter: FunctionEmitter, value: TypedValue, member: TypedValue) -> TypedValue:
    """Give the set with another member, of its element's type."""
    bit = single_bit_mask(emitter, rank(emitter, member), value.only.type.width)
    return TypedValue(value.type, (emitter.builder.or_(value.only, bit),))


def with_bit(emitter: FunctionEmitter, value: TypedValue, number: Value) -> TypedValue:
    """Give the set with the member of this number."""
    bit = single_bit_mask(emitter, number, value.only.type.width)
    return TypedValue(value.type, (emitter.builder.or_(value.only, bit),))


def without_bit(emitter: FunctionEmitter, value: TypedValue, number: Value) -> TypedValue:
    """Give the set without the member of this number."""
    bit = emitter.builder.not_(single_bit_mask(emitter, number, value.only.type.width))
    return TypedValue(value.type, (emitter.builder.and_(value.only, bit),))


# Maps


def item_at(emitter: FunctionEmitter, value: TypedValue, key: Value) -> TypedValue:
    """Give the value under the key of this number, which must be there."""
    type_ = _map(value.type)
    taken = extract_field(emitter, value.parts[1], key, checked_width(type_.value))
    return unpack(emitter, taken, type_.value)


def map_insert(
    emitter: FunctionEmitter, value: TypedValue, key: TypedValue, item: TypedValue
) -> TypedValue:
    """Give the map with `item` under `key`, both of its types."""
    return with_item_at(emitter, value, rank(emitter, key), item)


def with_item_at(
    emitter: FunctionEmitter, value: TypedValue, key: Value, item: TypedValue
) -> TypedValue:
    """Give the map with `item` under the key of this number."""
    present, data = value.parts
    width = checked_width(_map(value.type).value)
    there = emitter.builder.or_(present, single_bit_mask(emitter, key, present.type.width))
    return TypedValue(
        value.type, (there, insert_field(emitter, data, key, pack(emitter, item), width))
    )


def without_item(emitter: FunctionEmitter, value: TypedValue, key: Value) -> TypedValue:
    """Give the map without the key of this number."""
    present, data = value.parts
    width = checked_width(_map(value.type).value)
    bit = emitter.builder.not_(single_bit_mask(emitter, key, present.type.width))
    zero = emitter.number(0, width)
    return TypedValue(
        value.type,
        (emitter.builder.and_(present, bit), insert_field(emitter, data, key, zero, width)),
    )


# Lists


def element_at(emitter: FunctionEmitter, value: TypedValue, at: Value) -> TypedValue:
    """Give the element at a position within the list."""
    type_ = _list(value.type)
    taken = extract_field(emitter, value.parts[1], at, checked_width(type_.element))
    return unpack(emitter, taken, type_.element)


def with_element(
    emitter: FunctionEmitter, value: TypedValue, at: Value, element: TypedValue
) -> TypedValue:
    """Give the list with another element at a position within it."""
    length, data = value.parts
    width = checked_width(_list(value.type).element)
    return TypedValue(
        value.type, (length, insert_field(emitter, data, at, pack(emitter, element), width))
    )


def appended(emitter: FunctionEmitter, value: TypedValue, element: TypedValue) -> TypedValue:
    """Give the list with one more element; slow where it would be too long."""
    type_ = _list(value.type)
    length, data = value.parts
    most = emitter.number(type_.max_length or 0)
    emitter.slow_unless(emitter.builder.icmp_unsigned("<", length, most))
    width = checked_width(type_.element)
    longer = emitter.builder.add(length, emitter.number(1))
    return TypedValue(
        value.type, (longer, insert_field(emitter, data, length, pack(emitter, element), width))
    )


def without_element(emitter: FunctionEmitter, value: TypedValue, at: Value) -> TypedValue:
    """Give the list without the element at a position within it."""
    builder = emitter.builder
    length, data = value.parts
    width = checked_width(_list(value.type).element)
    shorter = builder.sub(length, emitter.number(1))
    if width == 0:
        return TypedValue(value.type, (shorter, data))
    offset = builder.mul(at, emitter.number(width))
    below = builder.sub(
        single_bit_mask(emitter, offset, data.type.width), emitter.number(1, data.type.width)
    )
    kept = builder.and_(data, below)
    moved = builder.and_(shifted_right(emitter, data, emitter.number(width)), builder.not_(below))
    return TypedValue(value.type, (shorter, builder.or_(kept, moved)))


def sliced(emitter: FunctionEmitter, value: TypedValue, start: Value, stop: Value) -> TypedValue:
    """Give the elements from `start` up to `stop`, both within the list, in that order."""
    builder = emitter.builder
    width = checked_width(_list(value.type).element)
    length = builder.sub(stop, start)
    data = value.parts[1]
    if width == 0:
        return TypedValue(value.type, (length, data))
    moved = shifted_right(emitter, data, builder.mul(start, emitter.number(width)))
    end = builder.mul(length, emitter.number(width))
    inside = builder.icmp_unsigned("<", end, emitter.number(data.type.width))
    mask = builder.sub(
        single_bit_mask(emitter, end, data.type.width), emitter.number(1, data.type.width)
    )
    kept = builder.and_(moved, mask)
    return TypedValue(value.type, (length, builder.select(inside, kept, moved)))


# Bags


def bag_count(emitter: FunctionEmitter, value: TypedValue, number: Value) -> Value:
    """Give how often the element of this number is in a bag."""
    width = (_bag(value.type).max_count or 0).bit_length()
    return emitter.resized(extract_field(emitter, value.only, number, width), I64.width)


def with_count(
    emitter: FunctionEmitter, value: TypedValue, number: Value, count: Value
) -> TypedValue:
    """Give the bag with another count of an element; slow where it does not fit."""
    most = _bag(value.type).max_count or 0
    fits = emitter.builder.icmp_unsigned("<=", count, emitter.number(most))
    emitter.slow_unless(fits)
    width = most.bit_length()
    bits = emitter.resized(count, width)
    return TypedValue(value.type, (insert_field(emitter, value.only, number, bits, width),))


def membership_mask(emitter: FunctionEmitter, value: TypedValue) -> Value:
    """Give the bits of the elements of a set, of the keys of a map, or of those in a bag."""
    builder = emitter.builder
    match value.type:
        case SetType() | MapType():
            return value.parts[0]
        case BagType(element=element):
            count = checked_cardinality(element)
            mask = emitter.variable(single_bit_mask(emitter, emitter.number(0), count).type)
            builder.store(emitter.number(0, count), mask)

            def look(number: Value) -> None:
                some = builder.icmp_unsigned(
                    "!=", bag_count(emitter, value, number), emitter.number(0)
                )
                bit = single_bit_mask(emitter, number, count)
                now = builder.load(mask)
                builder.store(builder.select(some, builder.or_(now, bit), now), mask)

            emitter.count_up(emitter.number(count), look)
            return builder.load(mask)
        case _:
            raise Unsupported(value.type)


def _map(type_: Type) -> MapType:
    if isinstance(type_, MapType):
        return type_
    raise Unsupported(type_)


def _list(type_: Type) -> ListType:
    if isinstance(type_, ListType):
        return type_
    raise Unsupported(type_)


def _bag(type_: Type) -> BagType:
    if isinstance(type_, BagType):
        return type_
    raise Unsupported(type_)
