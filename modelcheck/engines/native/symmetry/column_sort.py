"""Canonicalise by sorting one column per element, with Batcher's network or insertion sort.

Algorithm: an odd-even merge sorting network.

Source: Batcher, AFIPS 1968.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.packing import field_strides, union_members_in_order
from modelcheck.engines.native.abi.state_layout import WORD_BITS, Layout
from modelcheck.engines.native.codegen.values.packed_access import BitAddress, PackedAccess
from modelcheck.engines.native.llvm.emitter import I64, Value, storage_int_type
from modelcheck.engines.symmetry_group import SymmetryGroup, mentions_sort
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import SparseType, bit_width, cardinality
from modelcheck.ir.types import Type
from modelcheck.source.frozen import frozen

_MAX_NETWORK_SIZE: Final = 24
"""The most columns that are sorted by a network, without a loop."""


class ColumnSortEmitter(PackedAccess):
    """Emits code that sorts the columns of a packed state."""

    def sort_columns(
        self,
        state: Value,
        segments: tuple[StridedBits, ...],
        classes: tuple[tuple[int, ...], ...],
        output: tuple[Value, int] | None = None,
    ) -> None:
        """Emit an ascending sort of the columns of each class of elements.

        `output` is an array for the permutation, and the number of the sort's first element.
        """
        for members in classes:
            if len(members) > 1:
                if output is not None:
                    self._store_permutation(state, segments, members, *output)
                self._sort_class(state, segments, members)

    def _store_permutation(
        self,
        state: Value,
        segments: tuple[StridedBits, ...],
        members: tuple[int, ...],
        images: Value,
        base: int,
    ) -> None:
        """Emit a sort of copies of the columns, each with its element in the low bits."""
        emitter, builder, tag_bits = self.emitter, self.builder, (base + max(members)).bit_length()
        width, columns = sum(segment.width for segment in segments) + tag_bits, list[Value]()
        for member in members:
            column = self._load_column(state, segments, member, width)
            column = builder.shl(column, emitter.constant(tag_bits, width))
            columns.append(builder.or_(column, emitter.constant(base + member, width)))
        for member, column in zip(members, self._insertion_sort(columns), strict=True):
            element = emitter.resize(emitter.resize(column, tag_bits), WORD_BITS)
            self.store_word(images, element, emitter.constant(base + member))

    def _sort_class(
        self, state: Value, segments: tuple[StridedBits, ...], members: tuple[int, ...]
    ) -> None:
        width = sum(segment.width for segment in segments)
        # A column becomes one wide integer.  Any total order on them would do, and equal columns
        # are interchangeable, so the sort need not be stable.
        columns = [self._load_column(state, segments, member, width) for member in members]
        if len(members) <= _MAX_NETWORK_SIZE:
            for low, high in batcher_network(len(members)):
                self._compare_exchange(columns, low, high)
        else:
            columns = self._insertion_sort(columns)
        # All columns are loaded by now, so their old bits can go.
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
            # A shift by the full width is poison; it occurs only while the column is still 0.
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
        address = partial(
            self.emitter.element, self.emitter.alloca_array(len(columns), column_type)
        )

        for index, column in enumerate(columns):
            builder.store(column, address(constant(index)))
        free = self.emitter.alloca(I64)
        with self.emitter.for_range(len(columns) - 1) as index:
            column = builder.load(address(builder.add(index, constant(1))))
            builder.store(builder.add(index, constant(1)), free)
            with self.emitter.loop() as stop:
                gap = builder.load(free)
                self.emitter.jump_if(self.emitter.equals(gap, 0), stop)
                before = builder.sub(gap, constant(1))
                lower = builder.load(address(before))
                self.emitter.jump_if(builder.icmp_unsigned("<=", lower, column), stop)
                builder.store(lower, address(gap))
                builder.store(before, free)
            builder.store(column, address(builder.load(free)))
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


# --- Find sorts whose state splits into one column per element, so sorting canonicalises.
#
#     rm: dict[Manager, Phase]       |  Manager1   Manager2   Manager3
#     prepared: set[Manager]         |  working    prepared   prepared    column: its bits in
#     messages: set[Prepared]        |     -      present        -        all fields, in order
#
# A permutation of such a sort only permutes its columns, so the sorted arrangement is canonical.


@frozen(slots=True)
class StridedBits:
    """A segment of every element's column: `width` bits from `start + element * stride`."""

    start: int
    stride: int
    width: int


class _NotSeparable(Exception):  # control flow, not an error
    """Some bits refer to two elements at once, or an element is stored as a value."""


def find_columns(
    sort: ty.SortType, group: SymmetryGroup, layout: Layout
) -> tuple[StridedBits, ...] | None:
    """Return the segments of the sort's columns, in field order.

    Return `None` if the sort has no columns: some bits refer to two of its elements, or to one of
    them and an element of another permuted sort, or an element is stored as a value.
    """
    finder = _ColumnFinder(sort.name, frozenset(group.names))
    try:
        return tuple(
            segment
            for slot in layout.slots
            for segment in finder.column_segments(slot.field.type, slot.offset)
        )
    except _NotSeparable:
        return None


@frozen(slots=True)
class _ColumnFinder:
    sort: str
    permuted_sorts: frozenset[str]

    def column_segments(self, type_: Type, offset: int) -> Iterator[StridedBits]:
        """Yield the column segments of a value whose bits begin at `offset`."""
        if not self._mentions_sort(type_):
            return
        match type_:
            case _ if isinstance(type_, SparseType):
                raise _NotSeparable
            case ty.RecordType(fields=fields):
                for _, part in fields:
                    yield from self.column_segments(part, offset)
                    offset += bit_width(part)
            case ty.SetType(element=element):
                for first, stride in self._rank_progressions(element):
                    yield StridedBits(offset + first, stride, 1)
            case ty.BagType(element=element):
                width = bit_width(type_) // cardinality(element)
                for first, stride in self._rank_progressions(element):
                    yield from _split_into_words(
                        StridedBits(offset + first * width, stride * width, width)
                    )
            case ty.MapType(key=key, value=value):
                yield from self._map_segments(key, value, offset)
            case ty.ListType(element=element, max_length=int() as capacity):
                start = offset + capacity.bit_length()
                for position in range(capacity):
                    yield from self.column_segments(element, start + position * bit_width(element))
            case _:
                raise _NotSeparable

    def _map_segments(self, key: Type, value: Type, offset: int) -> Iterator[StridedBits]:
        values, width = offset + cardinality(key), bit_width(value)
        if not self._mentions_sort(key):
            # Permuting the key's sort would move these bits between segments.
            if not self._has_no_permuted_sort(key):
                raise _NotSeparable
            for rank in range(cardinality(key)):
                yield from self.column_segments(value, values + rank * width)
            return
        if not self._has_no_permuted_sort(value):
            raise _NotSeparable
        for first, stride in self._rank_progressions(key):
            yield StridedBits(offset + first, stride, 1)
            yield from _split_into_words(StridedBits(values + first * width, stride * width, width))

    def _rank_progressions(self, type_: Type) -> list[tuple[int, int]]:
        """Return pairs `(first, stride)`: the value of rank `first + e * stride` refers to e."""
        match type_:
            case ty.SortType(name=self.sort):
                return [(0, 1)]
            case ty.RecordType(fields=fields):
                return self._record_rank_progressions(fields)
            case ty.UnionType():
                progressions: list[tuple[int, int]] = []
                before = 0
                for member in union_members_in_order(type_):
                    if self._mentions_sort(member):
                        progressions += [
                            (before + a, stride) for a, stride in self._rank_progressions(member)
                        ]
                    before += cardinality(member)
                return progressions
            case _:
                raise _NotSeparable

    def _record_rank_progressions(
        self, fields: tuple[tuple[str, Type], ...]
    ) -> list[tuple[int, int]]:
        progressions = [(0, 0)]
        for (_, part), stride in zip(fields, field_strides(fields), strict=True):
            if self._mentions_sort(part):
                # A second field of this sort: the rank would refer to two elements.
                if any(step for _, step in progressions):
                    raise _NotSeparable
                field_progressions = self._rank_progressions(part)
            elif self._has_no_permuted_sort(part):
                field_progressions = [(rank, 0) for rank in range(cardinality(part))]
            else:
                raise _NotSeparable
            progressions = [
                (first + rank * stride, step or inner * stride)
                for first, step in progressions
                for rank, inner in field_progressions
            ]
        return progressions

    def _mentions_sort(self, type_: Type) -> bool:
        return mentions_sort(type_, {self.sort})

    def _has_no_permuted_sort(self, type_: Type) -> bool:
        return not mentions_sort(type_, self.permuted_sorts)


def _split_into_words(segment: StridedBits) -> Iterator[StridedBits]:
    """Split a segment into pieces of at most one word."""
    for start in range(0, segment.width, WORD_BITS):
        yield StridedBits(
            segment.start + start, segment.stride, min(WORD_BITS, segment.width - start)
        )
