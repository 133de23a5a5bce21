"""Lower Python integer arithmetic to overflow-checked 64-bit operations."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.layout import WORD_BITS
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.representation import TypedValue
from modelcheck.ir.expr import ArithOp
from modelcheck.ir.types import INT, IntType, Type

_NO_OVERFLOW_BOUND: Final = 1 << 61
"""Integers below this cannot overflow when two of them are added."""


def arith(emitter: FunctionEmitter, op: ArithOp, left: TypedValue, right: TypedValue) -> Value:
    """Give `left op right`; slow where 64 bits do not hold it, or nothing is defined."""
    match op:
        case ArithOp.ADD:
            return checked_arith(emitter, "sadd", left.only, right.only, left.type, right.type)
        case ArithOp.SUB:
            return checked_arith(emitter, "ssub", left.only, right.only, left.type, right.type)
        case ArithOp.MUL:
            return checked_arith(emitter, "smul", left.only, right.only, INT, INT)
        case ArithOp.FLOORDIV:
            return _floor_divmod(emitter, left, right)[0]
        case ArithOp.MOD:
            return _floor_divmod(emitter, left, right)[1]


def negated(emitter: FunctionEmitter, value: Value) -> Value:
    """Give `-value`; slow where 64 bits do not hold it."""
    return checked_arith(emitter, "ssub", emitter.number(0), value, INT, INT)


def checked_arith(
    emitter: FunctionEmitter, name: str, left: Value, right: Value, first: Type, second: Type
) -> Value:
    """Give a sum, difference or product; slow where 64 bits do not hold it."""
    builder = emitter.builder
    plain = {"sadd": builder.add, "ssub": builder.sub, "smul": builder.mul}
    if cannot_overflow(first) and cannot_overflow(second) and name != "smul":
        return plain[name](left, right)
    pair = builder.overflowing(name, left, right)
    emitter.slow_unless(builder.not_(builder.part(pair, 1, I1)))
    return builder.part(pair, 0, I64)


def _floor_divmod(
    emitter: FunctionEmitter, first: TypedValue, second: TypedValue
) -> tuple[Value, Value]:
    """Give the quotient and the remainder, rounded down as Python does."""
    builder = emitter.builder
    left, right = first.only, second.only
    zero = emitter.number(0)
    emitter.slow_unless(builder.icmp_signed("!=", right, zero))
    if not (cannot_overflow(first.type) or _is_positive(second.type)):
        _bail_on_div_overflow(emitter, left, right)
    quotient, rest = builder.sdiv(left, right), builder.srem(left, right)
    signs = builder.icmp_signed("<", builder.xor(rest, right), zero)
    some = builder.icmp_signed("!=", rest, zero)
    off = builder.and_(signs, some)
    lower = builder.sub(quotient, emitter.number(1))
    return (
        builder.select(off, lower, quotient),
        builder.select(off, builder.add(rest, right), rest),
    )


def _bail_on_div_overflow(emitter: FunctionEmitter, left: Value, right: Value) -> None:
    """Leave the step where the least number is divided by -1: that would end the process."""
    builder = emitter.builder
    least = emitter.number(-1 << WORD_BITS - 1)
    has_one = builder.icmp_signed("!=", left, least)
    is_other = builder.icmp_signed("!=", right, emitter.number(-1))
    emitter.slow_unless(builder.or_(has_one, is_other))


def cannot_overflow(type_: Type) -> bool:
    """Tell whether sums of values of the type stay far within 64 bits."""
    match type_:
        case IntType(low=int() as low, high=int() as high):
            return low > -_NO_OVERFLOW_BOUND and high < _NO_OVERFLOW_BOUND
        case _:
            return False


def _is_positive(type_: Type) -> bool:
    return isinstance(type_, IntType) and type_.low is not None and type_.low > 0
