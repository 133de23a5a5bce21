"""Structured control flow, stack variables and bailout exits for one LLVM function."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from typing import Any, Final, TypeAlias

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import SITE_SYMBOL, Bailout
from modelcheck.engines.native.llvm.binding import LLVMObject
from modelcheck.results.slowdown import Cause
from modelcheck.source.span import NO_SPAN, Span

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
@cache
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
    bailout: Block
    disabled: Block
    probe_hits: dict[int, Value] = field(default_factory=dict[int, Any])
    branch_count: int | None = None
    """The number of probes on branches, if the function has those."""
    has_guard: bool = False
    """Whether a guard of the current action has been emitted."""
    has_branched: bool = False
    """Whether an `if` or a loop has been emitted, so that a step may bypass the current code."""
    arena: Value = None
    """The address of the memory for boxed collections; see `values.array_runtime`."""
    allocations: int = 0
    """The number of emitted allocations in the arena that are not yet freed."""
    field_stores: int = 0
    """The number of emitted assignments to fields."""
    repetitions: int = 1
    """An estimate of how often the current code runs in one call, from the bounds of its loops."""
    loop_head: Block = None
    """The first block of the innermost `loop` or `for_range` around the current code."""
    type_numbers: dict[object, int] = field(default_factory=dict[object, int])
    """Short names for the spec's types, in the keys of `IRBuilder.remember`."""
    sites: list[Cause] | None = None
    """If given, it receives each bailout, and the code records which it takes first."""
    span: Span = NO_SPAN
    """The source of the code that is being emitted."""

    @property
    def arguments(self) -> list[Value]:
        return self.builder.function.arguments

    def constant(self, value: int, bits: int = 64) -> Value:
        return llvm.Constant(storage_int_type(bits), value)

    def operand(self, value: int | Value) -> Value:
        """Return a Python integer as a 64-bit constant, and any other value unchanged."""
        return self.constant(value) if isinstance(value, int) else value

    def equals(self, value: Value, number: int) -> Value:
        return self.builder.icmp_unsigned("==", value, llvm.Constant(value.type, number))

    def differs(self, value: Value, number: int) -> Value:
        return self.builder.icmp_unsigned("!=", value, llvm.Constant(value.type, number))

    def element(self, array: Value, index: int | Value) -> Value:
        """Emit the address of an element, given that of the first."""
        return self.builder.gep(array, [self.operand(index)])

    def boolean(self, value: bool) -> Value:
        return llvm.Constant(I1, int(value))

    def true(self) -> Value:
        return llvm.Constant(I1, 1)

    def false(self) -> Value:
        return llvm.Constant(I1, 0)

    def resize(self, value: Value, bits: int) -> Value:
        """Truncate or zero-extend `value` to `bits` bits."""
        target = storage_int_type(bits)
        if value.type.width > target.width:
            value = self.builder.trunc(value, target)
        elif value.type.width < target.width:
            value = self.builder.zext(value, target)
        if bits in {0, target.width}:
            return value
        return self.builder.and_(value, llvm.Constant(target, (1 << bits) - 1))

    def alloca(self, ir_type: LLVMType, name: str = "") -> Value:
        """Allocate a stack variable and return its address."""
        return self.builder.alloca(ir_type, name=name)

    def variable(self, initial: int | Value) -> Value:
        """Allocate a stack variable that holds `initial`, and return its address."""
        value = self.operand(initial)
        address = self.builder.alloca(value.type)
        self.builder.store(value, address)
        return address

    def alloca_array(self, count: int, element: LLVMType = I64) -> Value:
        """Allocate an uninitialised array on the stack; return the address of its first element."""
        return self.builder.gep(self.alloca(llvm.array(element, count)), [self.constant(0)] * 2)

    def table_lookup(self, entries: Sequence[int], index: Value) -> Value:
        """Emit a lookup in a table of 32-bit constants; an index out of range yields 0.

        The table becomes a global of the module, identified by its entries.
        """
        name = f"table.{hashlib.sha256(repr([*entries]).encode()).hexdigest()[:24]}"
        ir_type = llvm.array(llvm.integer(32), len(entries))
        module = self.builder.function.module
        table = module.globals.get(name) or module.add_global_array(
            name, ir_type, entries, is_internal=True
        )
        in_range = self.builder.icmp_unsigned("<", index, self.constant(len(entries)))
        safe_index = self.builder.select(in_range, index, self.constant(0))
        entry = self.builder.load(self.builder.gep(table, [self.constant(0), safe_index]))
        return self.builder.select(in_range, self.resize(entry, 64), self.constant(0))

    def hit_probe(self, probe: int) -> None:
        """Emit code that records a hit of a coverage probe."""
        word, bit = divmod(probe, I64.width)
        self._accumulate(word, self.constant(1 << bit))

    def probe_outcome(self, condition: Value) -> None:
        """Emit code that records whether a condition is true, if the function probes branches."""
        if self.branch_count is not None and not isinstance(condition, llvm.Constant):
            word, bit = divmod(self._new_branches(), I64.width)
            if_true, if_false = self.constant(1 << bit), self.constant(2 << bit)
            self._accumulate(word, self.builder.select(condition, if_true, if_false))

    def probe_failure(self, guard: Value) -> None:
        """Emit code that records that a guard is false, if the function probes branches."""
        if self.branch_count is not None and not self.builder.is_assumed(guard):
            word, bit = divmod(self._new_branches(), I64.width)
            none, if_false = self.constant(0), self.constant(1 << bit)
            self._accumulate(word, self.builder.select(guard, none, if_false))

    def probe_branch(self) -> None:
        """Emit code that records that it is reached, if the function probes branches."""
        if self.branch_count is not None:
            self.hit_probe(self._new_branches())

    def _new_branches(self) -> int:
        """Return the first of two new probes, which are in one word."""
        first = self.branch_count or 0
        self.branch_count = first + 2
        return first

    def new_accumulator(self) -> Value:
        """Return the address of a word that is 0 when the function starts."""
        address = self.alloca(I64)
        llvm.IRBuilder(self.entry).store(self.constant(0), address)
        return address

    def _accumulate(self, word: int, bits: Value) -> None:
        if word not in self.probe_hits:
            self.probe_hits[word] = self.new_accumulator()
        hits = self.builder.load(self.probe_hits[word])
        self.builder.store(self.builder.or_(hits, bits), self.probe_hits[word])

    def locate(self, span: Span) -> Span:
        """Attribute the next code to `span`, unless that is synthetic; return the previous span."""
        outer = self.span
        if span.line:
            self.span = span
        return outer

    def bail_out_unless(self, condition: Value, kind: Bailout = Bailout.BOUNDS) -> None:
        """Hand the step to the Python engine if the condition is false."""
        self._exit_unless(condition, self.bailout_block(kind))

    def bailout_block(self, kind: Bailout) -> Block:
        """Return the block to jump to for a bailout from the current source."""
        if self.sites is None:
            return self.bailout
        self.sites.append(kind.at(self.span))
        module, block = self.builder.function.module, self.new_block("site")
        sites = module.globals.get(SITE_SYMBOL) or module.add_global_array(
            SITE_SYMBOL, llvm.array(I64, 1), [0]
        )
        builder, zero = llvm.IRBuilder(block, self.builder.block), self.constant(0)
        address = builder.gep(sites, [zero, zero])
        first = builder.load(address)
        is_unset = builder.icmp_unsigned("==", first, zero)
        builder.store(builder.select(is_unset, self.constant(len(self.sites)), first), address)
        builder.branch(self.bailout)
        return block

    def disable_unless(self, condition: Value) -> None:
        """Abandon the step as disabled if the condition is false."""
        self._exit_unless(condition, self.disabled)
        if self.has_branched:  # What follows needs a witness, even if a later guard always fails.
            self.probe_branch()

    def _exit_unless(self, condition: Value, target: Block) -> None:
        if self.builder.is_assumed(condition):
            return
        next_block = self.new_block("go_on")
        self.builder.cbranch(condition, next_block, target)
        self.builder.position_at_end(next_block)
        self.builder.assume(condition)

    def jump(self, block: Block) -> None:
        """Jump to `block`. Code emitted next is unreachable."""
        self.builder.branch(block)
        self.builder.position_at_end(self.new_block("unreached"))

    def jump_if(self, condition: Value, block: Block) -> None:
        next_block = self.new_block("go_on")
        self.builder.cbranch(condition, block, next_block)
        self.builder.position_at_end(next_block)

    @contextmanager
    def if_then(self, condition: Value) -> Generator[None]:
        """Emit an `if` statement around the body of the `with` block."""
        then, after = self.new_block("then"), self.new_block("after")
        self.builder.cbranch(condition, then, after)
        self.builder.position_at_end(then)
        yield
        self.continue_in(after)

    def if_else(
        self, condition: Value, then: Callable[[], object], otherwise: Callable[[], object]
    ) -> None:
        yes, no, after = map(self.new_block, ("yes", "no", "after"))
        self.builder.cbranch(condition, yes, no)
        self.builder.position_at_end(yes)
        then()
        self.builder.branch(after)
        self.builder.position_at_end(no)
        otherwise()
        self.continue_in(after)

    def new_block(self, name: str) -> Block:
        return self.builder.function.append_block(name)

    def continue_in(self, block: Block) -> None:
        """Jump to `block` and continue emitting there."""
        self.builder.branch(block)
        self.builder.position_at_end(block)

    @contextmanager
    def loop(self) -> Generator[Block]:
        """Emit an infinite loop around the body of the `with` block, which gets the exit block."""
        head, after = self.new_block("again"), self.new_block("enough")
        self.continue_in(head)
        outer, self.loop_head = self.loop_head, head
        yield after
        self.loop_head = outer
        self.builder.branch(head)
        self.builder.position_at_end(after)

    @contextmanager
    def repeating(self, repetitions: int) -> Generator[None]:
        """Set `repetitions` for the body of the `with` block."""
        outer, self.repetitions = self.repetitions, repetitions
        yield
        self.repetitions = outer

    @contextmanager
    def for_range(self, stop: int | Value) -> Generator[Value]:
        """Emit a loop over `range(stop)` around the body of the `with` block."""
        limit, counter = self.operand(stop), self.variable(0)
        head, inside, step, after = map(self.new_block, ("head", "inside", "step", "after"))
        self.continue_in(head)
        index = self.builder.load(counter)
        self.builder.cbranch(self.builder.icmp_signed("<", index, limit), inside, after)
        self.builder.position_at_end(inside)
        outer, self.loop_head = self.loop_head, head
        with self.repeating(self.repetitions * limit.maximum):
            yield llvm.bounded(index, max(0, limit.maximum - 1))
        self.loop_head = outer
        self.continue_in(step)
        self.builder.store(self.builder.add(index, self.constant(1)), counter)
        self.builder.branch(head)
        self.builder.position_at_end(after)

    def finalise(self) -> LLVMObject:
        """Branch from the entry block to the body, terminate dead blocks; return the function."""
        function = self.builder.function
        # Last, because the arena and the probe accumulators are initialised there on first use.
        llvm.IRBuilder(self.entry).branch(function.blocks[1])
        for block in function.blocks:
            if not block.is_terminated:
                llvm.IRBuilder(block).unreachable()
        return function
