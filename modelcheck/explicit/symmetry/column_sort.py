"""Emit column sorting: Batcher's odd-even merge network, or insertion sort if large."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from modelcheck.explicit.abi.state_layout import WORD_BITS
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I64, Value, storage_int_type
from modelcheck.explicit.codegen.values.packed_access import BitAddress, PackedAccess
from modelcheck.explicit.symmetry.column_layout import StridedBits

_MAX_NETWORK_SIZE: Final = 24
"""The most columns that are sorted by a network, without a loop."""


class ColumnSortEmitter(PackedAccess):
    """Emits code that sorts the columns of a packed state."""

    def sort_columns(
        self, state: Value, segments: tuple[StridedBits, ...], classes: tuple[tuple[int, ...], ...]
    ) -> None:
        """Emit an ascending sort of the columns of each class of elements."""
        for members in classes:
            if len(members) > 1:
                self._sort_class(state, segments, members)

    def _sort_class(
        self, state: Value, segments: tuple[StridedBits, ...], members: tuple[int, ...]
    ) -> None:
        width = sum(segment.width for segment in segments)
        columns = [self._load_column(state, segments, member, width) for member in members]
        if len(members) <= _MAX_NETWORK_SIZE:
            for low, high in batcher_network(len(members)):
                self._compare_exchange(columns, low, high)
        else:
            columns = self._insertion_sort(columns)
        self._clear_columns(state, segments, members)
        for member, column in zip(members, columns, strict=True):
            self._store_column(state, segments, member, column)

    def _load_column(
        self, state: Value, segments: tuple[StridedBits, ...], member: int, width: int
    ) -> Value:
        column = self.emitter.constant(0, width)
        for segment in segments:
            bits = self.load_bits(
                BitAddress(state, segment.start + member * segment.stride), segment.width
            )
            shifted = self.builder.shl(
                column, llvm.Constant(column.type, segment.width % max(width, 1))
            )
            column = self.builder.or_(shifted, self.emitter.resize(bits, width))
        return column

    def _store_column(
        self, state: Value, segments: tuple[StridedBits, ...], member: int, column: Value
    ) -> None:
        offset = 0
        for segment in reversed(segments):
            shifted = self.builder.lshr(column, llvm.Constant(column.type, offset))
            mask = self.emitter.constant((1 << segment.width) - 1)
            bits = self.builder.and_(self.emitter.resize(shifted, WORD_BITS), mask)
            self.store_bits(
                BitAddress(state, segment.start + member * segment.stride), bits, segment.width
            )
            offset += segment.width

    def _clear_columns(
        self, state: Value, segments: tuple[StridedBits, ...], members: tuple[int, ...]
    ) -> None:
        used = 0
        for member in members:
            for segment in segments:
                used |= ((1 << segment.width) - 1) << (segment.start + member * segment.stride)
        for word in range(-(-used.bit_length() // WORD_BITS)):
            mask = used >> word * WORD_BITS & ((1 << WORD_BITS) - 1)
            if mask:
                kept = self.builder.and_(self.load_word(state, word), llvm.Constant(I64, ~mask))
                self.store_word(state, word, kept)

    def _compare_exchange(self, columns: list[Value], low: int, high: int) -> None:
        a, b = columns[low], columns[high]
        ordered = self.builder.icmp_unsigned("<=", a, b)
        columns[low] = self.builder.select(ordered, a, b)
        columns[high] = self.builder.select(ordered, b, a)

    def _insertion_sort(self, columns: list[Value]) -> list[Value]:
        """Emit an insertion sort, which suits columns that a step has left nearly sorted."""
        builder, constant = self.builder, self.emitter.constant
        column_type = storage_int_type(columns[0].type.width)
        array = self.emitter.alloca(llvm.array(column_type, len(columns)))
        first = builder.gep(array, [llvm.Constant(llvm.integer(32), 0)] * 2)

        def address(index: Value) -> Value:
            return builder.gep(first, [index])

        for index, column in enumerate(columns):
            builder.store(column, address(constant(index)))
        free = self.emitter.alloca(I64)

        def insert(index: Value) -> None:
            column = builder.load(address(builder.add(index, constant(1))))
            builder.store(builder.add(index, constant(1)), free)
            head, move, put = (self.emitter.new_block(each) for each in ("gap", "move", "put"))
            compare = self.emitter.new_block("look")
            builder.branch(head)
            builder.position_at_end(head)
            gap = builder.load(free)
            builder.cbranch(builder.icmp_unsigned("==", gap, constant(0)), put, compare)
            builder.position_at_end(compare)
            before = builder.sub(gap, constant(1))
            lower = builder.load(address(before))
            builder.cbranch(builder.icmp_unsigned(">", lower, column), move, put)
            builder.position_at_end(move)
            builder.store(lower, address(gap))
            builder.store(before, free)
            builder.branch(head)
            builder.position_at_end(put)
            builder.store(column, address(builder.load(free)))

        self.emitter.for_range(constant(len(columns) - 1), insert)
        return [builder.load(address(constant(index))) for index in range(len(columns))]


def batcher_network(size: int) -> Iterator[tuple[int, int]]:
    """Yield the comparators of a sorting network for `size` values.

    Source: K. Batcher, "Sorting networks and their applications", AFIPS 1968 (odd-even merge).
    """
    part = 1
    while part < size:
        step = part
        while step >= 1:
            for start in range(step % part, size - step, 2 * step):
                for low in range(start, min(start + step, size - step)):
                    if low // (2 * part) == (low + step) // (2 * part):
                        yield low, low + step
            step //= 2
        part *= 2
