"""Emit canonical labelling by individualisation and refinement, after McKay.

    void @least(i64* state)                                    in place
    void @search(i64* state, i64* order, i64* colours, i64 cells, i64* best)
    i64 @refine(i64* state, i64* order, i64* colours)          returns the number of cells
    i1 @swaps(i64* state, i64 a, i64 b)                        whether the swap is an automorphism

The search maintains an ordered partition.  `order` has the element at each position; the elements
of a cell are adjacent, and their colour is the position of the first.  The initial cells are the
classes of interchangeable elements.  Then:

- Refine: split and order the cells by signature (see `colour_refinement`), up to a fixpoint.
- Individualise: in the first cell with two elements whose swap changes the state, move each
  element in turn to a cell of its own, and recurse.  Of elements whose swap is an automorphism,
  one suffices.
- Leaf: if there is no such cell, rename each element to the one that initially held its
  position.  The least state over all leaves is canonical.

Signatures and swaps are invariant under renaming, so all states of an orbit have the same leaves.
A signature collision costs time, never correctness.
Source: B. McKay, "Practical graph isomorphism", 1981, without its pruning.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from modelcheck.explicit.abi.layout import Layout
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import (
    I1,
    I64,
    Block,
    FunctionEmitter,
    LLVMObject,
    Value,
)
from modelcheck.explicit.symmetry.colour_refinement import ColourRefinementEmitter
from modelcheck.explicit.symmetry.packed_access import BitAddress, PackedAccess
from modelcheck.explicit.symmetry.permutations import SymmetryGroup
from modelcheck.explicit.symmetry.state_permutation import PermutationEmitter

_WORDS: Final = I64.as_pointer()
_VOID: Final = llvm.VOID
_TWO: Final = 2


def emit_canonical_labelling(
    module: LLVMObject, layout: Layout, group: SymmetryGroup
) -> LLVMObject:
    """Add the labelling functions to a module, and return `@least`.

    Requires: the group has at least one sort.

    Raises: `Unsupported` if a field has no bit encoding.
    """
    return _LabellingEmitter(module, layout, group).write()


class _LabellingEmitter:
    def __init__(self, module: LLVMObject, layout: Layout, group: SymmetryGroup) -> None:
        self.module = module
        self.layout = layout
        self.words = layout.words
        self.group = group
        self.bases: dict[str, int] = {}
        self.home: list[int] = []
        """The element that initially holds each position."""
        self.start: list[int] = []
        """For each position, the first position of its class."""
        self.index: list[int] = []
        """The index of each element within its sort."""
        for classes in group.sorts:
            base = len(self.index)
            self.bases[classes.sort.name] = base
            self.index += range(classes.sort.size)
            for members in classes.classes:
                self.start += [len(self.home)] * len(members)
                self.home += [base + member for member in members]
        self.size = len(self.index)

    def write(self) -> LLVMObject:
        self.permuted = self._permuted()
        if self.group.order == _TWO:
            return self._lesser()
        self.refine = self._refine()
        self.swaps = self._swaps()
        self.search = self._search()
        return self._least()

    def _function(
        self, name: str, result: llvm.Type, arguments: list[llvm.Type], *, apart: bool = False
    ) -> llvm.Function:
        signature = llvm.FunctionType(result, tuple(arguments))
        # Inlining would double the compile time and run no faster.
        attribute = "noinline"
        return llvm.Function(self.module, signature, name, attribute, is_internal=True, apart=apart)

    def _begin(self, function: LLVMObject) -> tuple[FunctionEmitter, Block]:
        entry = function.block("entry")
        start = function.block("start")
        return FunctionEmitter(llvm.IRBuilder(start), entry, start, start), start

    # Permuting

    def _permuted(self) -> LLVMObject:
        function = self._function("permuted", _VOID, [_WORDS, _WORDS, _WORDS], apart=True)
        state, out, images = function.arguments
        emitter, start = self._begin(function)
        permuting = PermutationEmitter(emitter, self.bases, images)
        permuting.clear(out, self.words)
        for slot in self.layout.slots:
            source, target = BitAddress(state, slot.offset), BitAddress(out, slot.offset)
            permuting.permute(slot.field.type, source, target)
        emitter.builder.ret_void()
        _finalise_function(emitter, start)
        return function

    def _lesser(self) -> LLVMObject:
        """Emit `@least` for a group of order 2: compare the state with its one image."""
        function = self._function("least", _VOID, [_WORDS])
        (state,) = function.arguments
        emitter, start = self._begin(function)
        memory = PackedAccess(emitter)
        original, other, images = (
            memory.buffer(self.words),
            memory.buffer(self.words),
            memory.buffer(self.size),
        )
        self._copy(memory, state, original, self.words)
        memory.put_word(original, self.words, emitter.number(0))
        self._put_identity(memory, images)
        first = next(
            position for position in range(1, self.size) if self.start[position] != position
        )
        a, b = self.home[first - 1], self.home[first]
        memory.put_word(images, a, emitter.number(self.index[b]))
        memory.put_word(images, b, emitter.number(self.index[a]))
        emitter.builder.call(self.permuted, [original, other, images])
        with emitter.where(self._is_less(memory, other, original)):
            self._copy(memory, other, state, self.words)
        emitter.builder.ret_void()
        _finalise_function(emitter, start)
        return function

    # Memory

    def _copy(self, memory: PackedAccess, source: Value, target: Value, count: int) -> None:
        memory.emitter.count_up(
            memory.emitter.number(count),
            lambda index: memory.put_word(target, index, memory.word(source, index)),
        )

    def _put_identity(self, memory: PackedAccess, images: Value) -> None:
        for element, index in enumerate(self.index):
            memory.put_word(images, element, memory.emitter.number(index))

    def _is_less(self, memory: PackedAccess, a: Value, b: Value) -> Value:
        """Emit a lexicographic comparison of two packed states."""
        emitter, builder = memory.emitter, memory.builder
        less = emitter.variable(I1)
        builder.store(emitter.false(), less)
        done = emitter.block("compared")

        def visit(index: Value) -> None:
            here, there = memory.word(a, index), memory.word(b, index)
            with emitter.where(builder.icmp_unsigned("!=", here, there)):
                builder.store(builder.icmp_unsigned("<", here, there), less)
                emitter.leave(done)

        emitter.count_up(emitter.number(self.words), visit)
        emitter.go_on_in(done)
        return builder.load(less)

    # Refinement

    def _refine(self) -> LLVMObject:
        function = self._function("refine", I64, [_WORDS, _WORDS, _WORDS])
        state, order, colours = function.arguments
        emitter, start = self._begin(function)
        signatures = PackedAccess(emitter).buffer(self.size)
        colouring = ColourRefinementEmitter(emitter, self.bases, colours, signatures)
        colouring.clear(signatures, self.size)
        for number, slot in enumerate(self.layout.slots):
            spot = BitAddress(state, slot.offset)
            colouring.mark(slot.field.type, spot, emitter.number(number + 1))
        self._sort(colouring, order, colours, signatures)
        emitter.builder.ret(self._split(colouring, order, colours, signatures))
        _finalise_function(emitter, start)
        return function

    def _sort(self, memory: PackedAccess, order: Value, colours: Value, signatures: Value) -> None:
        """Emit an insertion sort of each cell by signature."""
        emitter, builder = memory.emitter, memory.builder
        one = emitter.number(1)
        free = emitter.variable(I64)

        def insert(position: Value) -> None:
            index = builder.add(position, one)
            element = memory.word(order, index)
            colour, signature = memory.word(colours, element), memory.word(signatures, element)
            builder.store(index, free)

            def step(stop: Block) -> None:
                current = builder.load(free)
                # A cell's colour is its first position.
                _branch_if(emitter, stop, builder.icmp_unsigned("<=", current, colour))
                before = memory.word(order, builder.sub(current, one))
                lower = memory.word(signatures, before)
                _branch_if(emitter, stop, builder.icmp_unsigned("<=", lower, signature))
                memory.put_word(order, current, before)
                builder.store(builder.sub(current, one), free)

            _loop(emitter, step)
            memory.put_word(order, builder.load(free), element)

        emitter.count_up(emitter.number(self.size - 1), insert)

    def _split(
        self, memory: PackedAccess, order: Value, colours: Value, signatures: Value
    ) -> Value:
        """Emit code that recolours the elements by signature, and return the number of cells."""
        emitter, builder = memory.emitter, memory.builder
        cells, first, colour, signature = (emitter.variable(I64) for _ in range(4))
        builder.store(emitter.number(0), cells)
        builder.store(emitter.number(0), first)
        builder.store(emitter.number(-1), colour)
        builder.store(emitter.number(0), signature)

        def visit(position: Value) -> None:
            element = memory.word(order, position)
            old, here = memory.word(colours, element), memory.word(signatures, element)
            differs = builder.or_(
                builder.icmp_unsigned("!=", old, builder.load(colour)),
                builder.icmp_unsigned("!=", here, builder.load(signature)),
            )
            builder.store(builder.select(differs, position, builder.load(first)), first)
            new_count = builder.add(builder.load(cells), builder.zext(differs, I64))
            builder.store(new_count, cells)
            builder.store(old, colour)
            builder.store(here, signature)
            memory.put_word(colours, element, builder.load(first))

        emitter.count_up(emitter.number(self.size), visit)
        return builder.load(cells)

    def _swaps(self) -> LLVMObject:
        function = self._function("swaps", I1, [_WORDS, I64, I64])
        state, a, b = function.arguments
        emitter, start = self._begin(function)
        builder, memory = emitter.builder, PackedAccess(emitter)
        images, other = memory.buffer(self.size), memory.buffer(self.words)
        self._put_identity(memory, images)
        of_a, of_b = memory.word(images, a), memory.word(images, b)
        memory.put_word(images, a, of_b)
        memory.put_word(images, b, of_a)
        builder.call(self.permuted, [state, other, images])

        def visit(index: Value) -> None:
            here, there = memory.word(state, index), memory.word(other, index)
            with emitter.where(builder.icmp_unsigned("!=", here, there)):
                builder.ret(emitter.false())
                builder.go_to(builder.function.block("unreached"))

        emitter.count_up(emitter.number(self.words), visit)
        builder.ret(emitter.true())
        _finalise_function(emitter, start)
        return function

    # Individualisation

    def _search(self) -> LLVMObject:
        function = self._function("search", _VOID, [_WORDS, _WORDS, _WORDS, I64, _WORDS])
        state, order, colours, initial_cells, best = function.arguments
        emitter, start = self._begin(function)
        builder, memory = emitter.builder, PackedAccess(emitter)
        leaf = emitter.block("found")
        cells = emitter.variable(I64)
        builder.store(initial_cells, cells)

        def refine(stop: Block) -> None:
            current = builder.call(self.refine, [state, order, colours])
            size = emitter.number(self.size)
            _branch_if(emitter, leaf, builder.icmp_unsigned("==", current, size))
            _branch_if(emitter, stop, builder.icmp_unsigned("==", current, builder.load(cells)))
            builder.store(current, cells)

        _loop(emitter, refine)
        self._look_at_groups(memory, function, builder.load(cells))
        emitter.go_on_in(leaf)
        self._arrive(memory, state, order, best)
        builder.ret_void()
        _finalise_function(emitter, start)
        return function

    def _look_at_groups(self, memory: PackedAccess, function: LLVMObject, cells: Value) -> None:
        """Emit code that branches on the first cell that needs splitting, if there is one."""
        emitter, builder = memory.emitter, memory.builder
        state, order, colours, _, _ = function.arguments
        one, size = emitter.number(1), emitter.number(self.size)
        first = emitter.variable(I64)
        builder.store(emitter.number(0), first)

        def scan_cell(stop: Block) -> None:
            start = builder.load(first)
            _branch_if(emitter, stop, builder.icmp_unsigned(">=", start, size))
            last = emitter.variable(I64)
            builder.store(start, last)

            def member(end: Block) -> None:
                current = builder.load(last)
                following = builder.add(current, one)
                _branch_if(emitter, end, builder.icmp_unsigned(">=", following, size))
                other = memory.word(order, following)
                is_in = builder.icmp_unsigned("==", memory.word(colours, other), start)
                _branch_if(emitter, end, builder.not_(is_in))
                same = builder.call(self.swaps, [state, memory.word(order, current), other])
                with emitter.where(builder.not_(same)):
                    self._branch(memory, function, start, cells)
                builder.store(following, last)

            _loop(emitter, member)
            builder.store(builder.add(builder.load(last), one), first)

        _loop(emitter, scan_cell)

    def _branch(
        self, memory: PackedAccess, function: LLVMObject, start: Value, cells: Value
    ) -> None:
        """Emit code that individualises each element of a cell in turn, and then returns."""
        emitter, builder = memory.emitter, memory.builder
        state, order, colours, _, best = function.arguments
        one, size = emitter.number(1), emitter.number(self.size)
        inner_order, inner_colours = memory.buffer(self.size), memory.buffer(self.size)
        inner_cells = builder.add(cells, one)
        index = emitter.variable(I64)
        builder.store(start, index)

        def choose(stop: Block) -> None:
            position = builder.load(index)
            _branch_if(emitter, stop, builder.icmp_unsigned(">=", position, size))
            chosen = memory.word(order, position)
            is_in = builder.icmp_unsigned("==", memory.word(colours, chosen), start)
            _branch_if(emitter, stop, builder.not_(is_in))
            builder.store(builder.add(position, one), index)
            with emitter.where(self._is_first_of_its_kind(memory, state, order, start, position)):
                self._put_first(
                    memory, (order, colours), (inner_order, inner_colours), start, position
                )
                arguments = [state, inner_order, inner_colours, inner_cells, best]
                builder.call(function, arguments)

        _loop(emitter, choose)
        builder.ret_void()
        builder.go_to(builder.function.block("unreached"))

    def _is_first_of_its_kind(
        self, memory: PackedAccess, state: Value, order: Value, start: Value, position: Value
    ) -> Value:
        """Emit a test that no swap with an earlier element of the cell is an automorphism."""
        emitter, builder = memory.emitter, memory.builder
        result, index = emitter.variable(I1), emitter.variable(I64)
        builder.store(emitter.true(), result)
        builder.store(start, index)

        def visit(stop: Block) -> None:
            current = builder.load(index)
            _branch_if(emitter, stop, builder.icmp_unsigned(">=", current, position))
            pair = [memory.word(order, current), memory.word(order, position)]
            same = builder.call(self.swaps, [state, *pair])
            builder.store(builder.not_(same), result)
            _branch_if(emitter, stop, same)
            builder.store(builder.add(current, emitter.number(1)), index)

        _loop(emitter, visit)
        return builder.load(result)

    def _put_first(
        self,
        memory: PackedAccess,
        outer: tuple[Value, Value],
        inner: tuple[Value, Value],
        start: Value,
        position: Value,
    ) -> None:
        """Emit a copy of the partition in which one element has a cell of its own."""
        emitter, builder = memory.emitter, memory.builder
        (order, colours), (inner_order, inner_colours) = outer, inner
        one = emitter.number(1)

        def copy(index: Value) -> None:
            element = memory.word(order, index)
            after_start = builder.icmp_unsigned(">=", index, start)
            is_shifted = builder.and_(after_start, builder.icmp_unsigned("<", index, position))
            target = builder.select(is_shifted, builder.add(index, one), index)
            is_chosen = builder.icmp_unsigned("==", index, position)
            target = builder.select(is_chosen, start, target)
            memory.put_word(inner_order, target, element)
            colour = memory.word(colours, element)
            is_left = builder.and_(
                builder.icmp_unsigned("==", colour, start), builder.not_(is_chosen)
            )
            colour = builder.select(is_left, builder.add(start, one), colour)
            memory.put_word(inner_colours, element, colour)

        emitter.count_up(emitter.number(self.size), copy)

    def _arrive(self, memory: PackedAccess, state: Value, order: Value, best: Value) -> None:
        """Emit a leaf: rename the elements by position, and keep the result if it is the least.

        The word after `best` says whether it holds a state yet.
        """
        emitter, builder = memory.emitter, memory.builder
        images, other = memory.buffer(self.size), memory.buffer(self.words)
        for position, home in enumerate(self.home):
            element = memory.word(order, position)
            memory.put_word(images, element, emitter.number(self.index[home]))
        builder.call(self.permuted, [state, other, images])
        empty = builder.icmp_unsigned("==", memory.word(best, self.words), emitter.number(0))
        better = builder.or_(empty, self._is_less(memory, other, best))
        with emitter.where(better):
            self._copy(memory, other, best, self.words)
            memory.put_word(best, self.words, emitter.number(1))

    def _least(self) -> LLVMObject:
        function = self._function("least", _VOID, [_WORDS])
        (state,) = function.arguments
        emitter, start = self._begin(function)
        memory = PackedAccess(emitter)
        original, best = memory.buffer(self.words), memory.buffer(self.words)
        order, colours = memory.buffer(self.size), memory.buffer(self.size)
        self._copy(memory, state, original, self.words)
        memory.put_word(original, self.words, emitter.number(0))
        memory.put_word(best, self.words, emitter.number(0))
        for position, (home, first) in enumerate(zip(self.home, self.start, strict=True)):
            memory.put_word(order, position, emitter.number(home))
            memory.put_word(colours, home, emitter.number(first))
        cells = emitter.number(len(set(self.start)))
        emitter.builder.call(self.search, [original, order, colours, cells, best])
        self._copy(memory, best, state, self.words)
        emitter.builder.ret_void()
        _finalise_function(emitter, start)
        return function


def _loop(emitter: FunctionEmitter, body: Callable[[Block], None]) -> None:
    """Emit an infinite loop; `body` receives the exit block."""
    head, after = emitter.block("again"), emitter.block("enough")
    emitter.go_on_in(head)
    body(after)
    emitter.builder.branch(head)
    emitter.builder.go_to(after)


def _branch_if(emitter: FunctionEmitter, block: Block, condition: Value) -> None:
    next_block = emitter.block("go_on")
    emitter.builder.cbranch(condition, block, next_block)
    emitter.builder.go_to(next_block)


def _finalise_function(emitter: FunctionEmitter, start: Block) -> None:
    """Branch from the entry block (the allocas) to the body, and terminate unreachable blocks."""
    llvm.IRBuilder(emitter.entry).branch(start)
    for block in emitter.builder.function.blocks:
        if not block.is_terminated:
            llvm.IRBuilder(block).unreachable()
