"""The run-time library of boxed collections: a bump allocator and sorted-array algorithms.

Each routine is emitted once per module, on first use, and serves every element type: it takes the
entries' `stride` in words and the address of their comparison function (see `canonical_order`).

Arrays are allocated in an arena on the stack of the function that needs them, and are immutable
once built, so values share them freely. A routine that allocates returns 0 if the arena is full.

A field that still has its array is therefore unchanged.  Arrays are freed only after a claim, or
after an expression that yields a number or a truth value and assigns no field.  So a record in an
array is read one attribute at a time, where it is used, and a search for the same key in the same
array is not repeated (`tests/differential/engines/test_generated_nodes.py`).

Algorithm: arena allocation and a galloping merge.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable
from enum import IntFlag
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import Bailout
from modelcheck.engines.native.codegen.values.cells import WORD_BYTES
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.ir.types import Type

ARENA_WORDS: Final = 1 << 16
"""The size of an arena. Its first word is the number of the other words that are in use."""

LESS, EQUAL, GREATER = range(3)
"""The results of a comparison function."""


class Keep(IntFlag):
    """The entries that `merge` keeps. Of two with equal keys, it keeps the right one."""

    LEFT_ONLY = 1 << LESS
    COMMON = 1 << EQUAL
    RIGHT_ONLY = 1 << GREATER


def arena_address(emitter: FunctionEmitter) -> Value:
    """Return the address of the function's arena, which is created on first use."""
    if emitter.arena is None:
        pointer, entry = emitter.builder.alloca(I64, ARENA_WORDS), llvm.IRBuilder(emitter.entry)
        entry.store(emitter.constant(0), pointer)
        emitter.arena = entry.ptrtoint(pointer, I64)
    emitter.allocations += 1
    return emitter.arena


def with_temporary_arrays(emitter: FunctionEmitter, emit: Callable[[], Value]) -> Value:
    """Call `emit`, and free the arrays that its code allocates unless it assigns a field.

    Requires: the result refers to no array.
    """
    builder = emitter.builder
    block, position = builder.block, len(builder.block.instructions)
    allocations, field_stores = emitter.allocations, emitter.field_stores
    result = emit()
    if emitter.allocations != allocations and emitter.field_stores == field_stores:
        # Only now is it known that the code allocates, so the mark is inserted before it.
        with builder.inserting_at(block, position):
            pointer = builder.inttoptr(emitter.arena, I64.as_pointer())
            used = builder.load(pointer)
        builder.store(used, pointer)
        emitter.allocations = allocations
    return result


def call_routine(emitter: FunctionEmitter, routine: Callable[..., None], *values: Value) -> Value:
    """Emit a call of one of the routines below. Python integers become constants."""
    function = _define(emitter.builder.function.module, routine, len(values))
    return emitter.builder.call(function, list(map(emitter.operand, values)))


def call_allocating(
    emitter: FunctionEmitter, routine: Callable[..., None], *values: Value
) -> Value:
    """Emit a call of a routine that takes the arena; bail out if that is full."""
    return nonzero(emitter, call_routine(emitter, routine, arena_address(emitter), *values))


def nonzero(emitter: FunctionEmitter, result: Value) -> Value:
    """Return `result`; bail out if it is 0."""
    emitter.bail_out_unless(emitter.differs(result, 0), Bailout.ARENA)
    return result


def outlined_function(
    caller: FunctionEmitter, purpose: str, type_: Type, arity: int, body: Callable[..., Value]
) -> LLVMObject:
    """Return the module's function for this purpose and type, emitting it on first use.

    `body` receives an emitter and the `i64` arguments, and returns the result. The function returns
    0 when it bails out.
    """
    module = caller.builder.function.module
    name = f"{purpose}.{hashlib.sha256(repr(type_).encode()).hexdigest()[:24]}"
    if name not in module.functions:
        function = llvm.Function(
            module, llvm.FunctionType(I64, (I64,) * arity), name, is_internal=True
        )
        entry, start, bailout = map(function.append_block, ("entry", "start", "slow"))
        emitter = FunctionEmitter(llvm.IRBuilder(start), entry, bailout, bailout)
        emitter.builder.ret(body(emitter, *function.arguments))
        llvm.IRBuilder(bailout).ret(emitter.constant(0))
        llvm.IRBuilder(entry).branch(start)
    return module.functions[name]


def _define(module: LLVMObject, routine: Callable[..., None], arity: int) -> LLVMObject:
    name = f"array.{routine.__name__}"
    if name not in module.functions:
        is_inlined = routine in {allocate, copy, clear, append}
        define_function(module, name, (0,) * arity, routine, is_inlined=is_inlined)
    return module.functions[name]


def _call(code: FunctionBuilder, routine: Callable[..., None], *values: U64) -> U64:
    function = _define(code.module, routine, len(values))
    return U64(code, code.builder.call(function, [value.value for value in values]))


def _words(address: U64) -> Array:
    return Array(address.code, address.code.builder.inttoptr(address.value, I64.as_pointer()))


def _compare(function: U64, left: U64, right: U64) -> U64:
    builder = function.code.builder
    target = builder.inttoptr(function.value, I64.as_pointer())
    return U64(function.code, builder.call_indirect(target, I64, [left.value, right.value]))


def _at(address: U64, index: U64, stride: U64 | int = 1) -> U64:
    return address + index * stride * WORD_BYTES


# The routines


def allocate(code: FunctionBuilder, arena: U64, words: U64) -> None:
    """Return the address of `words` uninitialised words."""
    used = _words(arena)[0]
    with code.when(used + words >= ARENA_WORDS):
        code.ret(0)
    _words(arena)[0] = used + words
    code.ret(_at(arena, used + 1))


def copy(code: FunctionBuilder, target: U64, source: U64, words: U64) -> None:
    """Copy words; the ranges may overlap."""
    code.builder.memmove(target.value, source.value, (words * WORD_BYTES).value)
    code.ret(0)


def clear(code: FunctionBuilder, target: U64, words: U64) -> None:
    """Set words to 0."""
    byte, bit = llvm.integer(8), llvm.integer(1)
    signature = llvm.FunctionType(llvm.VOID, (I64.as_pointer(), byte, I64, bit))
    memset = code.module.get_or_declare("llvm.memset.p0.i64", signature)
    zero, size = llvm.Constant(byte, 0), (words * WORD_BYTES).value
    code.builder.call(memset, [_words(target).address, zero, size, llvm.Constant(bit, 0)])
    code.ret(0)


def splice(
    code: FunctionBuilder, arena: U64, array: U64, words: U64, start: U64, stop: U64, gap: U64
) -> None:
    """Return a copy in which `gap` uninitialised words replace those from `start` to `stop`.

    The arena's last array is extended in place, so that appending in a loop takes linear space.
    """
    with code.when(
        start.equals(words) & _at(array, words).equals(_at(arena, _words(arena)[0] + 1))
    ):
        code.ret(code.select(_call(code, allocate, arena, gap).equals(0), 0, array))
    result = _call(code, allocate, arena, words - stop + start + gap)
    with code.when(result.differs(0)):
        _call(code, copy, result, array, start)
        _call(code, copy, _at(result, start + gap), _at(array, stop), words - stop)
    code.ret(result)


def append(code: FunctionBuilder, arena: U64, vector: U64, stride: U64) -> None:
    """Add an uninitialised entry to `vector`, the words (length, array, capacity); return it.

    The arena's last array grows in place, so a typical comprehension copies nothing.
    """
    header = _words(vector)
    length = header[0]
    with code.when(length.equals(header[2])):
        free = _at(arena, _words(arena)[0] + 1)
        array = code.select(length.equals(0), free, header[1])
        with code.when(_at(array, length, stride).differs(free)):
            code.ret(_call(code, append_by_moving, arena, vector, stride))
        with code.when(_call(code, allocate, arena, stride).equals(0)):
            code.ret(0)
        header[1], header[2] = array, length + 1
    header[0] = length + 1
    code.ret(_at(header[1], length, stride))


def append_by_moving(code: FunctionBuilder, arena: U64, vector: U64, stride: U64) -> None:
    """Like `append`, but move the entries to an array that is over twice as large."""
    header = _words(vector)
    length = header[0]
    capacity = length * 2 + 2
    larger = _call(code, allocate, arena, capacity * stride)
    with code.when(larger.equals(0)):
        code.ret(0)
    _call(code, copy, larger, header[1], length * stride)
    header[0], header[1], header[2] = length + 1, larger, capacity
    code.ret(_at(larger, length, stride))


def insert(code: FunctionBuilder, arena: U64, vector: U64, stride: U64, found: U64) -> None:
    """Make room for an entry in `vector` (see `append`), and return its address.

    `found` is twice the entry's index, plus 1 if it replaces the entry there.
    """
    header, index = _words(vector), found >> 1
    length = header[0]
    with code.when((found & 1).differs(0)):
        code.ret(_at(header[1], index, stride))
    with code.when(_call(code, append, arena, vector, stride).equals(0)):
        code.ret(0)
    slot = _at(header[1], index, stride)
    with code.when(index < length):
        _call(code, copy, _at(slot, stride), slot, (length - index) * stride)
    code.ret(slot)


def sort(code: FunctionBuilder, length: U64, array: U64, stride: U64, order: U64) -> None:
    """Sort an array in place, by insertion."""
    with code.for_range(1, length) as first:
        index = code.variable(first)
        with code.loop() as loop:
            loop.break_if(index.get().equals(0))
            left, right = _at(array, index.get() - 1, stride), _at(array, index.get(), stride)
            loop.break_if(_compare(order, left, right).differs(GREATER))
            one, other = _words(left), _words(right)
            with code.for_range(0, stride) as word:
                one[word], other[word] = other[word], one[word]
            index.set(index.get() - 1)
    code.ret(0)


def merge(
    code: FunctionBuilder,
    left_length: U64,
    left: U64,
    right_length: U64,
    right: U64,
    stride: U64,
    order: U64,
    keep: U64,
    out: U64,
) -> None:
    """Merge two sorted arrays into `out`, and return its length; see `Keep`.

    A step usually adds a few entries to many, so the left entries are copied in runs. A galloping
    search, from the mean length of a run, finds where each ends. That is a binary search for one
    entry, and takes linear time if the lengths are alike.
    """
    start, length = code.variable(0), code.variable(0)
    mean_run = left_length >> right_length.bit_length()  # roughly, since a division is slow

    def output(kind: U64 | int, source: U64, count: U64) -> None:
        with code.when((keep >> kind & 1).differs(0) & count.differs(0)):
            _call(code, copy, _at(out, length.get(), stride), source, count * stride)
            length.set(length.get() + count)

    with code.for_range(0, right_length) as index:
        entry, first = _at(right, index, stride), start.get()
        # The left entries before `low` are less than `entry`, and those from `high` on are not.
        low, high = code.variable(first), code.variable(left_length)
        kind = code.variable(GREATER)
        with code.loop() as search:
            search.break_if(low.get() >= high.get())
            doubled, middle = low.get() * 2 - first + mean_run, (low.get() + high.get()) >> 1
            probe = code.select(doubled < middle, doubled, middle)
            result = _compare(order, _at(left, probe, stride), entry)
            low.set(code.select(result.equals(LESS), probe + 1, low.get()))
            high.set(code.select(result.equals(LESS), high.get(), probe))
            kind.set(code.select(result.equals(EQUAL), EQUAL, kind.get()))
        output(LESS, _at(left, first, stride), low.get() - first)
        output(kind.get(), entry, code.u64(1))
        start.set(low.get() + kind.get().equals(EQUAL).as_u64())
    output(LESS, _at(left, start.get(), stride), left_length - start.get())
    code.ret(length.get())


def compare(
    code: FunctionBuilder, length: U64, left: U64, right: U64, stride: U64, order: U64
) -> None:
    """Compare the first `length` entries of two arrays lexicographically."""
    with code.for_range(0, length) as index:
        result = _compare(order, _at(left, index, stride), _at(right, index, stride))
        with code.when(result.differs(EQUAL)):
            code.ret(result)
    code.ret(EQUAL)
