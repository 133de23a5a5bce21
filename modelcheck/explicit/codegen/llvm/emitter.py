"""Structured control flow, stack variables and bailout exits for one LLVM function."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final, TypeAlias

from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.binding import LLVMObject

Value: TypeAlias = Any
"""An `llvm.Operand`. This alias and the next two are `Any`: IR types are checked at run time."""

LLVMType: TypeAlias = Any
"""An LLVM type."""

Block: TypeAlias = Any
"""An LLVM basic block."""

I1: Final = llvm.integer(1)
I64: Final = llvm.integer(64)


# NOTE(widths): for n-bit integers, LLVM 22 compiles `x >> c == x & mask`, where the mask has the
# low n - c bits, to a comparison of x with itself rotated by c. That is wrong unless c divides n
# (for example on 3-bit integers). So every width we emit is a power of two, and the unused bits of
# a value are 0.
def storage_int_type(bits: int) -> LLVMType:
    """Return the integer type that stores `bits` bits: `i1`, or a power of two from `i8` up."""
    return llvm.integer(1 if bits <= 1 else max(8, 1 << (bits - 1).bit_length()))


@dataclass
class FunctionEmitter:
    """Emits one function.

    `bailout` is the block that hands the step or claim to the Python engine, after an evaluation
    error or a value with no bit encoding. `disabled` is the target of a false guard. `probe_hits`
    has one accumulator per 64 coverage probes.
    """

    builder: LLVMObject
    entry: Block
    slow: Block
    disabled: Block
    marks: dict[int, Value] = field(default_factory=dict[int, Any])

    def number(self, value: int, bits: int = 64) -> Value:
        return llvm.Constant(storage_int_type(bits), value)

    def true(self) -> Value:
        return llvm.Constant(I1, 1)

    def false(self) -> Value:
        return llvm.Constant(I1, 0)

    def resized(self, value: Value, bits: int) -> Value:
        """Truncate or zero-extend `value` to `bits` bits."""
        target = storage_int_type(bits)
        if value.type.width > target.width:
            value = self.builder.trunc(value, target)
        elif value.type.width < target.width:
            value = self.builder.zext(value, target)
        if bits in {0, target.width}:
            return value
        return self.builder.and_(value, llvm.Constant(target, (1 << bits) - 1))

    def variable(self, ir_type: LLVMType, name: str = "") -> Value:
        """Allocate a stack variable and return its address."""
        return self.builder.alloca(ir_type, name=name)

    def looked_up(self, name: str, entries: Sequence[int], index: Value) -> Value:
        """Emit a lookup in a table of 32-bit constants; an index out of range yields 0.

        The table becomes a global of the module, identified by `name`.
        """
        ir_type = llvm.array(llvm.integer(32), len(entries))
        module = self.builder.function.module
        table = module.shared.get(name) or module.share(name, ir_type, entries, own=True)
        in_range = self.builder.icmp_unsigned("<", index, self.number(len(entries)))
        safe_index = self.builder.select(in_range, index, self.number(0))
        entry = self.builder.load(self.builder.gep(table, [self.number(0), safe_index]))
        return self.builder.select(in_range, self.resized(entry, 64), self.number(0))

    def mark(self, probe: int) -> None:
        """Emit code that records a hit of a coverage probe."""
        word, bit = divmod(probe, I64.width)
        if word not in self.marks:
            self.marks[word] = self.variable(I64)
            llvm.IRBuilder(self.entry).store(self.number(0), self.marks[word])
        hits = self.builder.load(self.marks[word])
        self.builder.store(self.builder.or_(hits, self.number(1 << bit)), self.marks[word])

    def slow_unless(self, condition: Value) -> None:
        """Hand the step to the Python engine if the condition is false."""
        self._exit_unless(condition, self.slow)

    def disable_unless(self, condition: Value) -> None:
        """Abandon the step as disabled if the condition is false."""
        self._exit_unless(condition, self.disabled)

    def _exit_unless(self, condition: Value, target: Block) -> None:
        next_block = self.builder.function.block("go_on")
        self.builder.cbranch(condition, next_block, target)
        self.builder.go_to(next_block)

    def leave(self, block: Block) -> None:
        """Jump to `block`. Code emitted next is unreachable."""
        self.builder.branch(block)
        self.builder.go_to(self.builder.function.block("unreached"))

    @contextmanager
    def where(self, condition: Value) -> Generator[None]:
        """Emit an `if` statement around the body of the `with` block."""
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
        return self.builder.function.block(name)

    def go_on_in(self, block: Block) -> None:
        """Jump to `block` and continue emitting there."""
        self.builder.branch(block)
        self.builder.go_to(block)

    def count_up(self, stop: Value, body: Callable[[Value], None]) -> None:
        """Emit a loop over `range(stop)`; `body` receives the index."""
        counter = self.variable(I64)
        self.builder.store(self.number(0), counter)
        head = self.builder.function.block("head")
        inside = self.builder.function.block("inside")
        step = self.builder.function.block("step")
        after = self.builder.function.block("after")
        self.builder.branch(head)
        self.builder.go_to(head)
        index = self.builder.load(counter)
        self.builder.cbranch(self.builder.icmp_signed("<", index, stop), inside, after)
        self.builder.go_to(inside)
        body(index)
        self.builder.branch(step)
        self.builder.go_to(step)
        self.builder.store(self.builder.add(index, self.number(1)), counter)
        self.builder.branch(head)
        self.builder.go_to(after)
