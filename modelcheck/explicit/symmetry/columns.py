"""Find sorts whose state splits into one column per element, so sorting canonicalises.

    rm: dict[Manager, Phase]       |  Manager1   Manager2   Manager3
    prepared: set[Manager]         |  working    prepared   prepared    column: its bits in
    messages: set[Prepared]        |     -       there         -        all fields, in order

A permutation of such a sort permutes its columns, whatever the rest of the state is: the least
arrangement is the sorted one.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from modelcheck.explicit.abi.layout import WORD_BITS, Layout
from modelcheck.explicit.abi.ranking import strides, union_members_in_order
from modelcheck.explicit.symmetry.group import sorts_in
from modelcheck.explicit.symmetry.permutations import SymmetryGroup
from modelcheck.ir.bit_width import bit_width, cardinality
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
    """Bits of every element's column: `width` of them, from `start + element * stride`."""

    start: int
    stride: int
    width: int


class _NotSeparable(Exception):  # a fact about a type, no error of it
    """Some bits speak of two elements at once, or an element is itself a value."""


def columns_of(
    sort: SortType, group: SymmetryGroup, layout: Layout
) -> tuple[StridedBits, ...] | None:
    """Give the runs of bits that speak of each element, in the order of the fields.

    Give `None` where the sort has no columns: where some bits speak of two of its elements, or
    of one and an element of another sort of the group, or where an element stands as a value.
    """
    finder = _ColumnFinder(sort.name, frozenset(group.names))
    try:
        return tuple(
            run for slot in layout.slots for run in finder.runs(slot.field.type, slot.offset)
        )
    except _NotSeparable:
        return None


@dataclass(frozen=True, slots=True)
class _ColumnFinder:
    sort: str
    moved: frozenset[str]

    def runs(self, type_: Type, offset: int) -> Iterator[StridedBits]:
        """Give the runs of a value of a type whose bits begin at `offset`."""
        if not self._speaks_of_it(type_):
            return
        match type_:
            case RecordType(fields=fields):
                for _, part in fields:
                    yield from self.runs(part, offset)
                    offset += bit_width(part)
            case SetType(element=element):
                for first, stride in self._numbers(element):
                    yield StridedBits(offset + first, stride, 1)
            case BagType(element=element):
                width = bit_width(type_) // cardinality(element)
                for first, stride in self._numbers(element):
                    yield from _chunks(StridedBits(offset + first * width, stride * width, width))
            case MapType(key=key, value=value):
                yield from self._map_runs(key, value, offset)
            case ListType(element=element, max_length=int() as most):
                start = offset + most.bit_length()
                for position in range(most):
                    yield from self.runs(element, start + position * bit_width(element))
            case _:
                raise _NotSeparable

    def _map_runs(self, key: Type, value: Type, offset: int) -> Iterator[StridedBits]:
        values, width = offset + cardinality(key), bit_width(value)
        if not self._speaks_of_it(key):
            if not self._is_free(key):
                raise _NotSeparable
            for number in range(cardinality(key)):
                yield from self.runs(value, values + number * width)
            return
        if not self._is_free(value):
            raise _NotSeparable
        for first, stride in self._numbers(key):
            yield StridedBits(offset + first, stride, 1)
            yield from _chunks(StridedBits(values + first * width, stride * width, width))

    def _numbers(self, type_: Type) -> list[tuple[int, int]]:
        """Give the numbers of the type's values that speak of element e: `first + e * stride`."""
        match type_:
            case SortType(name=self.sort):
                return [(0, 1)]
            case RecordType(fields=fields):
                return self._record_numbers(fields)
            case UnionType():
                found: list[tuple[int, int]] = []
                before = 0
                for option in union_members_in_order(type_):
                    if self._speaks_of_it(option):
                        found += [(before + a, stride) for a, stride in self._numbers(option)]
                    before += cardinality(option)
                return found
            case _:
                raise _NotSeparable

    def _record_numbers(self, fields: tuple[tuple[str, Type], ...]) -> list[tuple[int, int]]:
        found = [(0, 0)]
        for (_, part), stride in zip(fields, strides(fields), strict=True):
            if self._speaks_of_it(part):
                if any(step for _, step in found):
                    raise _NotSeparable
                here = self._numbers(part)
            elif self._is_free(part):
                here = [(number, 0) for number in range(cardinality(part))]
            else:
                raise _NotSeparable
            found = [
                (first + number * stride, step or inner * stride)
                for first, step in found
                for number, inner in here
            ]
        return found

    def _speaks_of_it(self, type_: Type) -> bool:
        return any(sort.name == self.sort for sort in sorts_in(type_))

    def _is_free(self, type_: Type) -> bool:
        return all(sort.name not in self.moved for sort in sorts_in(type_))


def _chunks(run: StridedBits) -> Iterator[StridedBits]:
    """Give a run in parts of at most a word."""
    for start in range(0, run.width, WORD_BITS):
        yield StridedBits(run.start + start, run.stride, min(WORD_BITS, run.width - start))
