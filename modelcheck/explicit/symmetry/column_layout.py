"""Find sorts whose state splits into one column per element, so sorting canonicalises.

    rm: dict[Manager, Phase]       |  Manager1   Manager2   Manager3
    prepared: set[Manager]         |  working    prepared   prepared    column: its bits in
    messages: set[Prepared]        |     -      present        -        all fields, in order

A permutation of such a sort only permutes its columns, so the sorted arrangement is canonical.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from modelcheck.explicit.abi.state_layout import WORD_BITS, Layout
from modelcheck.explicit.abi.value_ranking import field_strides, union_members_in_order
from modelcheck.explicit.symmetry.group import sorts_in
from modelcheck.explicit.symmetry.permutations import SymmetryGroup
from modelcheck.ir.bit_width import bit_width, cardinality
from modelcheck.ir.sparse_types import SparseBagType, SparseListType, SparseMapType, SparseSetType
from modelcheck.ir.types import (
    BagType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)


@dataclass(frozen=True, slots=True)
class StridedBits:
    """A segment of every element's column: `width` bits from `start + element * stride`."""

    start: int
    stride: int
    width: int


class _NotSeparable(Exception):  # control flow, not an error
    """Some bits refer to two elements at once, or an element is stored as a value."""


def find_columns(
    sort: SortType, group: SymmetryGroup, layout: Layout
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


@dataclass(frozen=True, slots=True)
class _ColumnFinder:
    sort: str
    permuted_sorts: frozenset[str]

    def column_segments(self, type_: Type, offset: int) -> Iterator[StridedBits]:
        """Yield the column segments of a value whose bits begin at `offset`."""
        if not self._mentions_sort(type_):
            return
        match type_:
            case SparseSetType() | SparseMapType() | SparseBagType() | SparseListType():
                raise _NotSeparable
            case RecordType(fields=fields):
                for _, part in fields:
                    yield from self.column_segments(part, offset)
                    offset += bit_width(part)
            case SetType(element=element):
                for first, stride in self._rank_progressions(element):
                    yield StridedBits(offset + first, stride, 1)
            case BagType(element=element):
                width = bit_width(type_) // cardinality(element)
                for first, stride in self._rank_progressions(element):
                    yield from _split_into_words(
                        StridedBits(offset + first * width, stride * width, width)
                    )
            case MapType(key=key, value=value):
                yield from self._map_segments(key, value, offset)
            case ListType(element=element, max_length=int() as capacity):
                start = offset + capacity.bit_length()
                for position in range(capacity):
                    yield from self.column_segments(element, start + position * bit_width(element))
            case _:
                raise _NotSeparable

    def _map_segments(self, key: Type, value: Type, offset: int) -> Iterator[StridedBits]:
        values, width = offset + cardinality(key), bit_width(value)
        if not self._mentions_sort(key):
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
            case SortType(name=self.sort):
                return [(0, 1)]
            case RecordType(fields=fields):
                return self._record_rank_progressions(fields)
            case UnionType():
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
        return any(sort.name == self.sort for sort in sorts_in(type_))

    def _has_no_permuted_sort(self, type_: Type) -> bool:
        return all(sort.name not in self.permuted_sorts for sort in sorts_in(type_))


def _split_into_words(segment: StridedBits) -> Iterator[StridedBits]:
    """Split a segment into pieces of at most one word."""
    for start in range(0, segment.width, WORD_BITS):
        yield StridedBits(
            segment.start + start, segment.stride, min(WORD_BITS, segment.width - start)
        )
