"""Instruction builder for textual LLVM IR, with constant folding.

What is known already is not written: numbers are computed where all operands are constants, and
what changes nothing is left out.  LLVM would find that out as well, after reading it all.
"""

from __future__ import annotations

import operator
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.codegen.llvm.module import FunctionType
from modelcheck.explicit.codegen.llvm.types import VOID, Type, integer
from modelcheck.explicit.codegen.llvm.values import Constant, Operand, Value

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from modelcheck.explicit.codegen.llvm.module import BasicBlock, Function

_BIT: Final = integer(1)
_ICMP_PREDICATES: Final[Mapping[str, tuple[str, Callable[[int, int], bool]]]] = {
    "<": ("lt", operator.lt),
    "<=": ("le", operator.le),
    ">": ("gt", operator.gt),
    ">=": ("ge", operator.ge),
    "==": ("eq", operator.eq),
    "!=": ("ne", operator.ne),
}


class IRBuilder:
    """Adds instructions to the end of a block; of a sort that gives a value, it gives that."""

    __slots__ = ("block", "function")

    def __init__(self, block: BasicBlock) -> None:
        """Write to the end of `block`."""
        self.block = block
        self.function = block.function

    def _add(self, instruction: str) -> None:
        self.block.instructions.append(instruction)

    def _give(self, type_: Type, instruction: str) -> Value:
        """Add an instruction that gives a value of this type."""
        function = self.function
        function.values += 1
        text = f"%.{function.values}"
        self.block.instructions.append(f"{text} = {instruction}")
        return Value(type_, text)

    def _binary(self, name: str, left: Operand, right: Operand) -> Value:
        kind = _common_type(left, right)
        return self._give(kind, f"{name} {kind.text} {left.text}, {right.text}")

    # Blocks

    def go_to(self, block: BasicBlock) -> None:
        """Go on at the end of another block."""
        self.block = block

    def _end(self, instruction: str) -> None:
        self._add(instruction)
        self.block.is_terminated = True

    def branch(self, target: BasicBlock) -> None:
        """Jump to a block."""
        self._end(f"br label {target.text}")

    def cbranch(self, condition: Operand, then: BasicBlock, otherwise: BasicBlock) -> None:
        """Jump to one of two blocks."""
        self._end(f"br i1 {condition.text}, label {then.text}, label {otherwise.text}")

    def ret(self, value: Operand) -> None:
        """End the function with a value."""
        self._end(f"ret {value.type.text} {value.text}")

    def ret_void(self) -> None:
        """End the function."""
        self._end("ret void")

    def unreachable(self) -> None:
        """Say that control never comes here."""
        self._end("unreachable")

    # Arithmetic

    def add(self, left: Operand, right: Operand) -> Operand:
        """Give a sum, which wraps around."""
        if isinstance(right, Constant):
            if not right.constant:
                return left
            if isinstance(left, Constant):
                return Constant(_common_type(left, right), left.constant + right.constant)
        elif isinstance(left, Constant) and not left.constant:
            return right
        return self._binary("add", left, right)

    def sub(self, left: Operand, right: Operand) -> Operand:
        """Give a difference, which wraps around."""
        if isinstance(right, Constant):
            if not right.constant:
                return left
            if isinstance(left, Constant):
                return Constant(_common_type(left, right), left.constant - right.constant)
        return self._binary("sub", left, right)

    def mul(self, left: Operand, right: Operand) -> Operand:
        """Give a product, which wraps around."""
        if isinstance(right, Constant):
            if isinstance(left, Constant):
                return Constant(_common_type(left, right), left.constant * right.constant)
            if right.constant == 1:
                return left
        return self._binary("mul", left, right)

    def udiv(self, left: Operand, right: Operand) -> Value:
        """Give a quotient; numbers have no sign."""
        return self._binary("udiv", left, right)

    def urem(self, left: Operand, right: Operand) -> Value:
        """Give a remainder; numbers have no sign."""
        return self._binary("urem", left, right)

    def sdiv(self, left: Operand, right: Operand) -> Value:
        """Give a quotient, rounded towards 0."""
        return self._binary("sdiv", left, right)

    def srem(self, left: Operand, right: Operand) -> Value:
        """Give a remainder, with the sign of `left`."""
        return self._binary("srem", left, right)

    def overflowing(self, name: str, left: Operand, right: Operand) -> Value:
        """Give the pair of what `sadd`, `ssub` or `smul` gives, and whether that wrapped around."""
        kind = _common_type(left, right)
        pair = Type(f"{{ {kind.text}, i1 }}")
        named = f"llvm.{name}.with.overflow.{kind.text}"
        return self.call(self._intrinsic(named, pair, kind, kind), [left, right])

    def part(self, pair: Value, at: int, type_: Type) -> Value:
        """Give a part of a pair; it has this type."""
        return self._give(type_, f"extractvalue {pair.type.text} {pair.text}, {at}")

    # Bits

    def and_(self, left: Operand, right: Operand) -> Operand:
        """Give the bits that are set in both."""
        if isinstance(left, Constant):
            left, right = right, left
        if isinstance(right, Constant):
            if isinstance(left, Constant):
                return Constant(_common_type(left, right), left.constant & right.constant)
            if not right.constant:
                return right
            if right.constant == (1 << right.type.width) - 1:
                return left
        return self._binary("and", left, right)

    def or_(self, left: Operand, right: Operand) -> Operand:
        """Give the bits that are set in any."""
        if isinstance(left, Constant):
            left, right = right, left
        if isinstance(right, Constant):
            if isinstance(left, Constant):
                return Constant(_common_type(left, right), left.constant | right.constant)
            if not right.constant:
                return left
            if right.constant == (1 << right.type.width) - 1:
                return right
        return self._binary("or", left, right)

    def xor(self, left: Operand, right: Operand) -> Operand:
        """Give the bits that are set in one of both."""
        if isinstance(right, Constant):
            if isinstance(left, Constant):
                return Constant(_common_type(left, right), left.constant ^ right.constant)
            if not right.constant:
                return left
        return self._binary("xor", left, right)

    def not_(self, value: Operand) -> Operand:
        """Give the value with every bit turned over."""
        return self.xor(value, Constant(value.type, -1))

    def shl(self, value: Operand, amount: Operand) -> Operand:
        """Give the bits moved up; by as many as there are, nothing is known of the result."""
        if isinstance(amount, Constant):
            if not amount.constant:
                return value
            if isinstance(value, Constant) and amount.constant < value.type.width:
                return Constant(_common_type(value, amount), value.constant << amount.constant)
        return self._binary("shl", value, amount)

    def lshr(self, value: Operand, amount: Operand) -> Operand:
        """Give the bits moved down; by as many as there are, nothing is known of the result."""
        if isinstance(amount, Constant):
            if not amount.constant:
                return value
            if isinstance(value, Constant) and amount.constant < value.type.width:
                return Constant(_common_type(value, amount), value.constant >> amount.constant)
        return self._binary("lshr", value, amount)

    def trunc(self, value: Operand, type_: Type) -> Operand:
        """Give the lowest bits, as many as the type has."""
        if value.type.width == type_.width:
            return value
        if isinstance(value, Constant):
            return Constant(type_, value.constant)
        return self._give(type_, f"trunc {value.type.text} {value.text} to {type_.text}")

    def zext(self, value: Operand, type_: Type) -> Operand:
        """Give the number as one of a wider type."""
        if value.type.width == type_.width:
            return value
        if isinstance(value, Constant):
            return Constant(type_, value.constant)
        return self._give(type_, f"zext {value.type.text} {value.text} to {type_.text}")

    def ctpop(self, value: Operand) -> Value:
        """Give how many bits are set."""
        kind = value.type
        return self.call(self._intrinsic(f"llvm.ctpop.{kind.text}", kind, kind), [value])

    def cttz(self, value: Operand, is_never_zero: Operand) -> Value:
        """Give the place of the lowest bit that is set."""
        kind = value.type
        counting = self._intrinsic(f"llvm.cttz.{kind.text}", kind, kind, _BIT)
        return self.call(counting, [value, is_never_zero])

    # Comparisons

    def icmp_unsigned(self, relation: str, left: Operand, right: Operand) -> Operand:
        """Tell how numbers without a sign compare, or the lanes of vectors."""
        name, holds = _ICMP_PREDICATES[relation]
        kind = _common_type(left, right)
        if isinstance(left, Constant) and isinstance(right, Constant):
            return Constant(_BIT, holds(left.constant, right.constant))
        prefix = "" if relation in {"==", "!="} else "u"
        return self._give(_BIT, f"icmp {prefix}{name} {kind.text} {left.text}, {right.text}")

    def icmp_signed(self, relation: str, left: Operand, right: Operand) -> Operand:
        """Tell how numbers with a sign compare."""
        name, holds = _ICMP_PREDICATES[relation]
        kind = _common_type(left, right)
        if isinstance(left, Constant) and isinstance(right, Constant):
            return Constant(_BIT, holds(left.signed, right.signed))
        prefix = "" if relation in {"==", "!="} else "s"
        return self._give(_BIT, f"icmp {prefix}{name} {kind.text} {left.text}, {right.text}")

    def select(self, condition: Operand, then: Operand, otherwise: Operand) -> Operand:
        """Give one of two values."""
        kind = _common_type(then, otherwise)
        if isinstance(condition, Constant):
            return then if condition.constant else otherwise
        if then is otherwise:
            return then
        choice = f"{kind.text} {then.text}, {kind.text} {otherwise.text}"
        return self._give(kind, f"select i1 {condition.text}, {choice}")

    # Memory

    def alloca(self, type_: Type, count: int = 1, name: str = "") -> Value:
        """Give the address of room for so many values, which lasts as long as the call does."""
        function = self.function
        text = function.named(name)
        many = "" if count == 1 else f", i32 {count}"
        function.variables.append(f"{text} = alloca {type_.text}{many}")
        return Value(type_.as_pointer(), text)

    def gep(self, address: Value, places: Sequence[Operand]) -> Value:
        """Give the address of an element; each place after the first leads further inside."""
        inside = address.type.inner
        found = inside
        for _ in places[1:]:
            found = found.inner
        if all(isinstance(each, Constant) and not each.constant for each in places):
            return Value(found.as_pointer(), address.text)
        shown = ", ".join(f"{each.type.text} {each.text}" for each in places)
        step = f"getelementptr {inside.text}, ptr {address.text}, {shown}"
        return self._give(found.as_pointer(), step)

    def load(self, address: Value, align: int = 0) -> Value:
        """Read what is at an address."""
        kind = address.type.inner
        how = f", align {align}" if align else ""
        return self._give(kind, f"load {kind.text}, ptr {address.text}{how}")

    def store(self, value: Operand, address: Value) -> None:
        """Write a value to an address."""
        kind = value.type.text
        if kind != address.type.inner.text:
            message = f"{kind} is not what is stored where {address.type.inner.text} are"
            raise TypeError(message)
        self._add(f"store {kind} {value.text}, ptr {address.text}")

    def load_atomic(self, address: Value, order: str, align: int) -> Value:
        """Read what other threads may write."""
        kind = address.type.inner
        how = f"{order}, align {align}"
        return self._give(kind, f"load atomic {kind.text}, ptr {address.text} {how}")

    def store_atomic(self, value: Operand, address: Value, order: str, align: int) -> None:
        """Write what other threads may read."""
        kind = value.type.text
        self._add(f"store atomic {kind} {value.text}, ptr {address.text} {order}, align {align}")

    def atomic_rmw(self, name: str, address: Value, value: Operand, order: str) -> Value:
        """Change what is at an address in one go, and give what it was."""
        kind = value.type
        change = f"ptr {address.text}, {kind.text} {value.text} {order}"
        return self._give(kind, f"atomicrmw {name} {change}")

    def inttoptr(self, value: Operand, type_: Type) -> Value:
        """Give a number as an address."""
        return self._give(type_, f"inttoptr {value.type.text} {value.text} to ptr")

    # The rest

    def call(self, function: Function, arguments: Sequence[Operand]) -> Value:
        """Call a function, and give what it gives."""
        signature = function.signature
        pairs = zip(signature.arguments, arguments, strict=True)
        if any(kind.text != each.type.text for kind, each in pairs):
            message = f"{function.text} is not called with such arguments"
            raise TypeError(message)
        shown = ", ".join(f"{each.type.text} {each.text}" for each in arguments)
        text = f"call {signature.result.text} {function.text}({shown})"
        if signature.result is VOID:
            self._add(text)
            return Value(VOID, "")
        return self._give(signature.result, text)

    def _intrinsic(self, name: str, result: Type, *arguments: Type) -> Function:
        return self.function.module.declared(name, FunctionType(result, arguments))

    def splat(self, value: Operand, lanes: Type, count: int) -> Value:
        """Give a vector with the value in every lane."""
        one = f"{lanes.text} undef, {value.type.text} {value.text}, i32 0"
        first = self._give(lanes, f"insertelement {one}")
        nowhere = f"<{count} x i32> zeroinitializer"
        shuffled = f"{lanes.text} {first.text}, {lanes.text} undef, {nowhere}"
        return self._give(lanes, f"shufflevector {shuffled}")

    def mask(self, left: Value, right: Value, type_: Type) -> Value:
        """Give a bit for each lane in which two vectors are equal, as a number of this type."""
        lanes = f"<{type_.width} x i1>"
        kind = _common_type(left, right)
        equal = self._give(kind, f"icmp eq {kind.text} {left.text}, {right.text}")
        return self._give(type_, f"bitcast {lanes} {equal.text} to {type_.text}")


def _common_type(left: Operand, right: Operand) -> Type:
    """Give the type that both have."""
    if left.type.text != right.type.text:
        message = f"{left.type.text} and {right.type.text} do not go together"
        raise TypeError(message)
    return left.type
