"""Emit code that packs, unpacks, ranks and unranks values."""

from __future__ import annotations

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.packing import encodings_by_rank
from modelcheck.explicit.abi.ranking import strides, union_members_in_order
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.bit_fields import shifted_left, shifted_right
from modelcheck.explicit.codegen.values.representation import (
    MAX_COLLECTION_BITS,
    TypedValue,
    checked_cardinality,
    checked_width,
    is_word,
)
from modelcheck.ir.bit_width import SATURATION_LIMIT, bit_width, cardinality
from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
    show_type,
)


def pack(emitter: FunctionEmitter, value: TypedValue) -> Value:
    """Give the bits of a value; those of an empty type as one bit that is 0."""
    width = checked_width(value.type)
    match value.type:
        case RecordType(fields=fields):
            return _joined(
                emitter,
                [
                    (inner, bit_width(part))
                    for inner, (_, part) in zip(value.parts, fields, strict=True)
                ],
                width,
            )
        case UnionType():
            return _pack_union(emitter, value, width)
        case MapType(key=key):
            return _concat_bits(emitter, value.parts, checked_cardinality(key), width)
        case ListType(max_length=int() as most):
            return _concat_bits(emitter, value.parts, most.bit_length(), width)
        case NoneType() | NeverType():
            return emitter.number(0, 1)
        case SetType() | BagType():
            return value.only
        case _:
            return emitter.resized(rank(emitter, value), width)


def _joined(emitter: FunctionEmitter, parts: list[tuple[TypedValue, int]], width: int) -> Value:
    packed = emitter.number(0, width)
    offset = 0
    for part, part_width in parts:
        if part_width:
            inner = emitter.resized(pack(emitter, part), width)
            moved = shifted_left(emitter, inner, emitter.number(offset))
            packed = emitter.builder.or_(packed, moved)
        offset += part_width
    return packed


def _concat_bits(emitter: FunctionEmitter, parts: tuple[Value, ...], low: int, width: int) -> Value:
    first = emitter.resized(parts[0], width)
    if width == low:
        return first
    second = emitter.resized(parts[1], width)
    return emitter.builder.or_(first, shifted_left(emitter, second, emitter.number(low)))


def _pack_union(emitter: FunctionEmitter, value: TypedValue, width: int) -> Value:
    builder = emitter.builder
    tag, *options = value.parts
    tag_width = (len(options) - 1).bit_length()
    packed = emitter.number(0, width)
    for number, option in enumerate(options):
        inner = emitter.number(number, width)
        if bit_width(option.type):
            wide_inner = emitter.resized(pack(emitter, option), width)
            moved = shifted_left(emitter, wide_inner, emitter.number(tag_width))
            inner = builder.or_(inner, moved)
        is_it = builder.icmp_unsigned("==", tag, emitter.number(number))
        packed = builder.select(is_it, inner, packed)
    return packed


def unpack(emitter: FunctionEmitter, packed: Value, type_: Type) -> TypedValue:
    """Give the value that bits stand for."""
    match type_:
        case RecordType(fields=fields):
            parts: list[TypedValue] = []
            offset = 0
            for _, part in fields:
                parts.append(
                    unpack(emitter, _extract_bits(emitter, packed, offset, bit_width(part)), part)
                )
                offset += bit_width(part)
            return TypedValue(type_, tuple(parts))
        case UnionType():
            options = union_members_in_order(type_)
            tag_width = (len(options) - 1).bit_length()
            tag = emitter.resized(_extract_bits(emitter, packed, 0, tag_width), I64.width)
            inner = (
                unpack(emitter, _extract_bits(emitter, packed, tag_width, bit_width(o)), o)
                for o in options
            )
            return TypedValue(type_, (tag, *inner))
        case MapType(key=key):
            count = checked_cardinality(key)
            rest = checked_width(type_) - count
            return TypedValue(
                type_,
                (
                    _extract_bits(emitter, packed, 0, count),
                    _extract_bits(emitter, packed, count, rest),
                ),
            )
        case ListType(max_length=int() as most):
            start = most.bit_length()
            length = emitter.resized(_extract_bits(emitter, packed, 0, start), I64.width)
            return TypedValue(
                type_, (length, _extract_bits(emitter, packed, start, checked_width(type_) - start))
            )
        case NoneType() | NeverType():
            return TypedValue(type_, ())
        case SetType() | BagType():
            return TypedValue(type_, (packed,))
        case _:
            return unrank(emitter, emitter.resized(packed, I64.width), type_)


def _extract_bits(emitter: FunctionEmitter, packed: Value, offset: int, width: int) -> Value:
    if width == 0:
        return emitter.number(0, 1)
    return emitter.resized(shifted_right(emitter, packed, emitter.number(offset)), width)


def rank(emitter: FunctionEmitter, value: TypedValue) -> Value:
    """Give the number of a value among all of its type, as 64 bits."""
    builder = emitter.builder
    match value.type:
        case BoolType():
            return builder.zext(value.only, I64)
        case IntType():
            return _counted(emitter, value, value.type)
        case EnumType() | SortType():
            return value.only
        case RecordType(fields=fields):
            total = emitter.number(0)
            for part, stride in zip(value.parts, strides(fields), strict=True):
                scaled = builder.mul(rank(emitter, part), emitter.number(stride))
                total = builder.add(total, scaled)
            return total
        case UnionType():
            tag, *options = value.parts
            found, before = emitter.number(0), 0
            for number, option in enumerate(options):
                inner = builder.add(rank(emitter, option), emitter.number(before))
                is_it = builder.icmp_unsigned("==", tag, emitter.number(number))
                found = builder.select(is_it, inner, found)
                before += cardinality(option.type)
            return found
        case NoneType() | NeverType():
            return emitter.number(0)
        case _:
            return rank_of_bits(
                emitter, emitter.resized(pack(emitter, value), I64.width), value.type
            )


def rank_of_bits(emitter: FunctionEmitter, code: Value, type_: Type) -> Value:
    """Give the number of the set or map that has these bits, as 64 bits."""
    numbers = [0] * (1 << _narrow(type_))
    for number, each in enumerate(encodings_by_rank(type_)):
        numbers[each] = number
    return emitter.looked_up(f"numbers of {show_type(type_)}", numbers, code)


def bits_of_rank(emitter: FunctionEmitter, number: Value, type_: Type) -> Value:
    """Give the bits of the set or map with this number, as 64 bits."""
    _narrow(type_)
    return emitter.looked_up(f"bits of {show_type(type_)}", encodings_by_rank(type_), number)


def _counted(emitter: FunctionEmitter, value: TypedValue, type_: IntType) -> Value:
    low = _least(type_)
    number = emitter.builder.sub(value.only, emitter.number(low)) if low else value.only
    if type_.high is None:
        few = emitter.builder.icmp_unsigned("<", number, emitter.number(SATURATION_LIMIT))
        emitter.slow_unless(few)
    return number


def unrank(emitter: FunctionEmitter, number: Value, type_: Type) -> TypedValue:
    """Give the value with this number."""
    builder = emitter.builder
    match type_:
        case BoolType():
            return TypedValue(type_, (builder.icmp_unsigned("!=", number, emitter.number(0)),))
        case IntType():
            low = _least(type_)
            value = builder.add(number, emitter.number(low)) if low else number
            return TypedValue(type_, (value,))
        case EnumType() | SortType():
            return TypedValue(type_, (number,))
        case RecordType(fields=fields):
            parts: list[TypedValue] = []
            for (_, part), stride in zip(fields, strides(fields), strict=True):
                step = emitter.number(stride)
                parts.append(unrank(emitter, builder.udiv(number, step), part))
                number = builder.urem(number, step)
            return TypedValue(type_, tuple(parts))
        case UnionType():
            return _union_from(emitter, number, type_)
        case NoneType() | NeverType():
            return TypedValue(type_, ())
        case _:
            code = bits_of_rank(emitter, number, type_)
            return unpack(emitter, emitter.resized(code, checked_width(type_)), type_)


def _union_from(emitter: FunctionEmitter, number: Value, type_: UnionType) -> TypedValue:
    builder = emitter.builder
    tag = emitter.number(0)
    parts: list[TypedValue] = []
    before = 0
    for position, option in enumerate(union_members_in_order(type_)):
        start = emitter.number(before)
        end = emitter.number(before + cardinality(option))
        from_here = builder.icmp_unsigned(">=", number, start)
        is_it = builder.and_(from_here, builder.icmp_unsigned("<", number, end))
        inner = builder.select(is_it, builder.sub(number, start), emitter.number(0))
        parts.append(unrank(emitter, inner, option))
        tag = builder.select(is_it, emitter.number(position), tag)
        before += cardinality(option)
    return TypedValue(type_, (tag, *parts))


def _narrow(type_: Type) -> int:
    """Give how many bits a set or map that is an element takes.

    Raises: `Unsupported` where there is no table of so many.
    """
    width = checked_width(type_)
    if width >= MAX_COLLECTION_BITS.bit_length():
        most = MAX_COLLECTION_BITS.bit_length() - 1
        message = f"a `{show_type(type_)}` in a set takes {width} bits, and {most} are the most"
        raise Unsupported(message, "write a list with `MaxLen` for the outer set")
    return width


def _least(type_: IntType) -> int:
    """Give the number of the type that is counted as 0.

    Raises: `Unsupported` where it has numbers that no word holds, or more than are counted.
    """
    low = type_.low
    if low is None:
        message = f"`{show_type(type_)}` has no least number, and elements and keys need one"
        raise Unsupported(message, "bound the number")
    last = low if type_.high is None else type_.high
    shown = f"{low}" if low == last else show_type(type_)
    if not (is_word(low) and is_word(last)):
        message = f"`{shown}` goes beyond the numbers of compiled code, which have 64 bits"
        raise Unsupported(message, "keep numbers below 2**63")
    if last - low >= SATURATION_LIMIT:
        message = f"`{shown}` has more numbers than the 2**62 that compiled code tells apart"
        raise Unsupported(message, "bound the number more closely")
    return low
