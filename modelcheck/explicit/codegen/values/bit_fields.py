"""Emit shifts, bit tests, popcount and bit-field access on integers of any width."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import (
    I1,
    I64,
    FunctionEmitter,
    Value,
    storage_int_type,
)


def shifted_left(emitter: FunctionEmitter, value: Value, amount: Value) -> Value:
    """Give `value << amount`; 0 once all bits are out."""
    return _shift(emitter, emitter.builder.shl, value, amount)


def shifted_right(emitter: FunctionEmitter, value: Value, amount: Value) -> Value:
    """Give `value >> amount`; 0 once all bits are out."""
    return _shift(emitter, emitter.builder.lshr, value, amount)


def _shift(
    emitter: FunctionEmitter, shift: Callable[..., Value], value: Value, amount: Value
) -> Value:
    builder = emitter.builder
    width = value.type.width
    by = emitter.resized(amount, width) if width < I64.width else amount
    if width > I64.width:
        by = builder.zext(amount, value.type)
    moved = shift(value, by)
    if isinstance(amount, llvm.Constant):
        return moved if amount.constant < width else llvm.Constant(value.type, 0)
    within = builder.icmp_unsigned("<", amount, emitter.number(width))
    return builder.select(within, moved, llvm.Constant(value.type, 0))


def single_bit_mask(emitter: FunctionEmitter, index: Value, width: int) -> Value:
    """Give the number of `width` bits that has the bit `index` alone."""
    return shifted_left(emitter, llvm.Constant(storage_int_type(width), 1), index)


def has_bit(emitter: FunctionEmitter, mask: Value, index: Value) -> Value:
    """Tell whether a bit is set; false outside of the mask."""
    builder = emitter.builder
    if mask.type.width > 1:
        return builder.trunc(shifted_right(emitter, mask, index), I1)
    return builder.and_(mask, builder.icmp_unsigned("==", index, emitter.number(0)))


def popcount(emitter: FunctionEmitter, mask: Value) -> Value:
    """Give how many bits are set."""
    if mask.type.width == 1:
        return emitter.builder.zext(mask, I64)
    return emitter.resized(emitter.builder.ctpop(mask), I64.width)


def extract_field(emitter: FunctionEmitter, data: Value, at: Value, width: int) -> Value:
    """Give the `width` bits from the number `at` of such fields."""
    offset = emitter.builder.mul(at, emitter.number(width))
    return emitter.resized(shifted_right(emitter, data, offset), width)


def insert_field(
    emitter: FunctionEmitter, data: Value, at: Value, bits_: Value, width: int
) -> Value:
    """Give `data` with other bits in the number `at` of fields of `width` bits."""
    builder = emitter.builder
    if width == 0:
        return data
    total = data.type.width
    offset = builder.mul(at, emitter.number(width))
    hole = shifted_left(emitter, llvm.Constant(data.type, (1 << min(width, total)) - 1), offset)
    filled = shifted_left(emitter, emitter.resized(bits_, total), offset)
    return builder.or_(builder.and_(data, builder.not_(hole)), filled)
