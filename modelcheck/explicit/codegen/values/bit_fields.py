"""Emit shifts, bit tests, popcount and bit-field access on integers of any width."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import (
    I1,
    I64,
    FunctionEmitter,
    Value,
    storage_int_type,
)


def shift_left(emitter: FunctionEmitter, value: Value, amount: Value) -> Value:
    """Emit `value << amount`, which is 0 if `amount` is at least the width."""
    return _checked_shift(emitter, emitter.builder.shl, value, amount)


def shift_right(emitter: FunctionEmitter, value: Value, amount: Value) -> Value:
    """Emit `value >> amount`, which is 0 if `amount` is at least the width."""
    return _checked_shift(emitter, emitter.builder.lshr, value, amount)


def _checked_shift(
    emitter: FunctionEmitter, shift: Callable[..., Value], value: Value, amount: Value
) -> Value:
    builder = emitter.builder
    width = value.type.width
    resized_amount = emitter.resize(amount, width) if width < I64.width else amount
    if width > I64.width:
        resized_amount = builder.zext(amount, value.type)
    shifted = shift(value, resized_amount)
    if isinstance(amount, llvm.Constant):
        return shifted if amount.constant < width else llvm.Constant(value.type, 0)
    within = builder.icmp_unsigned("<", amount, emitter.constant(width))
    return builder.select(within, shifted, llvm.Constant(value.type, 0))


def single_bit_mask(emitter: FunctionEmitter, index: Value, width: int) -> Value:
    """Emit `1 << index` as an integer of `width` bits."""
    return shift_left(emitter, llvm.Constant(storage_int_type(width), 1), index)


def has_bit(emitter: FunctionEmitter, mask: Value, index: Value) -> Value:
    """Emit a bit test, which is false for an index beyond the mask."""
    builder = emitter.builder
    if mask.type.width > 1:
        return builder.trunc(shift_right(emitter, mask, index), I1)
    return builder.and_(mask, builder.icmp_unsigned("==", index, emitter.constant(0)))


def popcount(emitter: FunctionEmitter, mask: Value) -> Value:
    if mask.type.width == 1:
        return emitter.builder.zext(mask, I64)
    return emitter.resize(emitter.builder.ctpop(mask), I64.width)


def extract_field(emitter: FunctionEmitter, data: Value, index: Value, width: int) -> Value:
    """Extract field `index` from an array of `width`-bit fields."""
    offset = emitter.builder.mul(index, emitter.constant(width))
    return emitter.resize(shift_right(emitter, data, offset), width)


def insert_field(
    emitter: FunctionEmitter, data: Value, index: Value, bits_: Value, width: int
) -> Value:
    """Return `data` with field `index`, of `width` bits, replaced."""
    builder = emitter.builder
    if width == 0:
        return data
    total = data.type.width
    offset = builder.mul(index, emitter.constant(width))
    hole = shift_left(emitter, llvm.Constant(data.type, (1 << min(width, total)) - 1), offset)
    filled = shift_left(emitter, emitter.resize(bits_, total), offset)
    return builder.or_(builder.and_(data, builder.not_(hole)), filled)


def split_into_words(emitter: FunctionEmitter, value: Value, count: int) -> list[Value]:
    """Emit the first `count` words of an integer, from the lowest up."""
    shifts = (emitter.constant(index * I64.width) for index in range(count))
    return [emitter.resize(shift_right(emitter, value, each), I64.width) for each in shifts]


def join_words(emitter: FunctionEmitter, words: Sequence[Value], width: int) -> Value:
    """Emit the integer of `width` bits that has these words: the inverse of `split_into_words`."""
    result = emitter.constant(0, width)
    for index, word in enumerate(words):
        wide = emitter.resize(word, result.type.width)
        shifted = shift_left(emitter, wide, emitter.constant(index * I64.width))
        result = emitter.builder.or_(result, shifted)
    return result
