"""Structured control flow, stack variables and bailout exits for one LLVM function."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.binding import LLVMObject

Value: TypeAlias = Any
"""A value, as `llvm.Operand`; here and below, what writes code does not say more of its types."""

LLVMType: TypeAlias = Any
"""A type of LLVM."""

Block: TypeAlias = Any
"""A basic block of LLVM."""

I1: Final = llvm.integer(1)
I64: Final = llvm.integer(64)


# NOTE(widths): LLVM 22 compiles `x >> c == x & mask` on integers of n bits, where the mask has
# the lowest n - c, to a comparison of x with itself rotated by c; that is wrong unless c divides
# n, and so on integers of 3 bits, say.  Every width that it gets to see is a power of two; the
# bits of a value that its type has no use for are 0.
def storage_int_type(bits: int) -> LLVMType:
    """Give the integer type for `bits` bits: of one bit, or of as many bytes as a power of two."""
    return llvm.integer(1 if bits <= 1 else max(8, 1 << (bits - 1).bit_length()))


@dataclass
class FunctionEmitter:
    """Writes one function.

    `slow` is where control goes when the step, or claim, must be left to the reference
    engine: an evaluation error, or a value that no bits stand for.  `disabled` is where it
    goes when a guard is false.  `marks` has a variable for every 64 marks that may be come by.
    """

    builder: LLVMObject
    entry: Block
    slow: Block
    disabled: Block
    marks: dict[int, Value] = field(default_factory=dict[int, Any])

    def number(self, value: int, bits: int = 64) -> Value:
        """Give a constant."""
        return llvm.Constant(storage_int_type(bits), value)

    def true(self) -> Value:
        """Give the constant true."""
        return llvm.Constant(I1, 1)

    def false(self) -> Value:
        """Give the constant false."""
        return llvm.Constant(I1, 0)

    def resized(self, value: Value, bits: int) -> Value:
        """Give the value with another number of bits: cut off, or filled up with zeros."""
        target = storage_int_type(bits)
        if value.type.width > target.width:
            value = self.builder.trunc(value, target)
        elif value.type.width < target.width:
            value = self.builder.zext(value, target)
        if bits in {0, target.width}:
            return value
        return self.builder.and_(value, llvm.Constant(target, (1 << bits) - 1))

    def variable(self, kind: LLVMType, name: str = "") -> Value:
        """Give the address of a new variable, which lives as long as the call does."""
        return self.builder.alloca(kind, name=name)

    def looked_up(self, name: str, numbers: Sequence[int], place: Value) -> Value:
        """Give one of some constant numbers, by its place; 0 where there is none.

        They become a part of the module; `name` tells them from all others of it.
        """
        kind = llvm.array(llvm.integer(32), len(numbers))
        module = self.builder.function.module
        table = module.shared.get(name) or module.share(name, kind, numbers, own=True)
        there = self.builder.icmp_unsigned("<", place, self.number(len(numbers)))
        at = self.builder.select(there, place, self.number(0))
        found = self.builder.load(self.builder.gep(table, [self.number(0), at]))
        return self.builder.select(there, self.resized(found, 64), self.number(0))

    def mark(self, number: int) -> None:
        """Keep in mind that control comes by here."""
        word, bit = divmod(number, I64.width)
        if word not in self.marks:
            self.marks[word] = self.variable(I64)
            llvm.IRBuilder(self.entry).store(self.number(0), self.marks[word])
        passed = self.builder.load(self.marks[word])
        self.builder.store(self.builder.or_(passed, self.number(1 << bit)), self.marks[word])

    def slow_unless(self, condition: Value) -> None:
        """Leave the step to the reference engine where the condition is false."""
        self._exit_unless(condition, self.slow)

    def disable_unless(self, condition: Value) -> None:
        """End the step, which does not exist, where the condition is false."""
        self._exit_unless(condition, self.disabled)

    def _exit_unless(self, condition: Value, target: Block) -> None:
        go_on = self.builder.function.block("go_on")
        self.builder.cbranch(condition, go_on, target)
        self.builder.go_to(go_on)

    def leave(self, block: Block) -> None:
        """Jump to `block`; what is written next is never reached."""
        self.builder.branch(block)
        self.builder.go_to(self.builder.function.block("unreached"))

    @contextmanager
    def where(self, condition: Value) -> Generator[None]:
        """Write what runs only where the condition is true."""
        then = self.builder.function.block("then")
        after = self.builder.function.block("after")
        self.builder.cbranch(condition, then, after)
        self.builder.go_to(then)
        yield
        self.builder.branch(after)
        self.builder.go_to(after)

    def branches(
        self, condition: Value, then: Callable[[], None], otherwise: Callable[[], None]
    ) -> None:
        """Write both branches of a condition."""
        yes = self.builder.function.block("yes")
        no = self.builder.function.block("no")
        after = self.builder.function.block("after")
        self.builder.cbranch(condition, yes, no)
        self.builder.go_to(yes)
        then()
        self.builder.branch(after)
        self.builder.go_to(no)
        otherwise()
        self.builder.branch(after)
        self.builder.go_to(after)

    def block(self, name: str) -> Block:
        """Give a new block."""
        return self.builder.function.block(name)

    def go_on_in(self, block: Block) -> None:
        """Jump to `block`, and write what follows there."""
        self.builder.branch(block)
        self.builder.go_to(block)

    def count_up(self, stop: Value, body: Callable[[Value], None]) -> None:
        """Write a loop for 0 up to `stop`; the body is given the number."""
        at = self.variable(I64)
        self.builder.store(self.number(0), at)
        head = self.builder.function.block("head")
        inside = self.builder.function.block("inside")
        step = self.builder.function.block("step")
        after = self.builder.function.block("after")
        self.builder.branch(head)
        self.builder.go_to(head)
        now = self.builder.load(at)
        self.builder.cbranch(self.builder.icmp_signed("<", now, stop), inside, after)
        self.builder.go_to(inside)
        body(now)
        self.builder.branch(step)
        self.builder.go_to(step)
        self.builder.store(self.builder.add(now, self.number(1)), at)
        self.builder.branch(head)
        self.builder.go_to(after)
