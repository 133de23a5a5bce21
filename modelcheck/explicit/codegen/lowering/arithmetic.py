"""Lower Python integer arithmetic to overflow-checked 64-bit operations."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.bailouts import Bailout
from modelcheck.explicit.abi.state_layout import WORD_BITS
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.ssa_values import TypedValue
from modelcheck.ir.expr import ArithOp
from modelcheck.ir.types import INT, IntType, Type

_NO_OVERFLOW_BOUND: Final = 1 << 61
"""The sum of two integers of smaller magnitude cannot overflow."""


def emit_arithmetic(
    emitter: FunctionEmitter, op: ArithOp, left: TypedValue, right: TypedValue
) -> Value:
    """Emit `left op right`; bail out on overflow or division by zero."""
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


def emit_negation(emitter: FunctionEmitter, value: Value) -> Value:
    """Emit `-value`; bail out on overflow."""
    return checked_arith(emitter, "ssub", emitter.constant(0), value, INT, INT)


def checked_arith(
    emitter: FunctionEmitter,
    name: str,
    left: Value,
    right: Value,
    left_type: Type,
    right_type: Type,
) -> Value:
    """Emit `sadd`, `ssub` or `smul`; bail out on overflow."""
    builder = emitter.builder
    unchecked = {"sadd": builder.add, "ssub": builder.sub, "smul": builder.mul}
    if cannot_overflow(left_type) and cannot_overflow(right_type) and name != "smul":
        return unchecked[name](left, right)
    pair = builder.op_with_overflow(name, left, right)
    emitter.bail_out_unless(builder.not_(builder.extract_value(pair, 1, I1)), Bailout.OVERFLOW)
    return builder.extract_value(pair, 0, I64)


def _floor_divmod(
    emitter: FunctionEmitter, first: TypedValue, second: TypedValue
) -> tuple[Value, Value]:
    """Emit `divmod`, rounding towards negative infinity as Python does."""
    builder = emitter.builder
    left, right = first.only, second.only
    zero = emitter.constant(0)
    emitter.bail_out_unless(builder.icmp_signed("!=", right, zero), Bailout.DIVISION)
    if not (cannot_overflow(first.type) or _is_positive(second.type)):
        _bail_on_div_overflow(emitter, left, right)
    quotient, remainder = builder.sdiv(left, right), builder.srem(left, right)
    signs_differ = builder.icmp_signed("<", builder.xor(remainder, right), zero)
    is_inexact = builder.icmp_signed("!=", remainder, zero)
    needs_adjustment = builder.and_(signs_differ, is_inexact)
    lower = builder.sub(quotient, emitter.constant(1))
    return (
        builder.select(needs_adjustment, lower, quotient),
        builder.select(needs_adjustment, builder.add(remainder, right), remainder),
    )


def _bail_on_div_overflow(emitter: FunctionEmitter, left: Value, right: Value) -> None:
    """Bail out on `INT64_MIN // -1`, which would trap."""
    builder = emitter.builder
    int_min = emitter.constant(-1 << WORD_BITS - 1)
    is_not_min = builder.icmp_signed("!=", left, int_min)
    is_not_minus_one = builder.icmp_signed("!=", right, emitter.constant(-1))
    emitter.bail_out_unless(builder.or_(is_not_min, is_not_minus_one), Bailout.OVERFLOW)


def cannot_overflow(type_: Type) -> bool:
    """Return whether the type's bounds rule out overflow in a sum or difference."""
    match type_:
        case IntType(low=int() as low, high=int() as high):
            return low > -_NO_OVERFLOW_BOUND and high < _NO_OVERFLOW_BOUND
        case _:
            return False


def _is_positive(type_: Type) -> bool:
    return isinstance(type_, IntType) and type_.low is not None and type_.low > 0
