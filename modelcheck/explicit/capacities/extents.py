"""The ranges of the integers and the sizes of the collections that have been seen, by place.

A place is a position in the type of a field, such as `log/value/element`.  The field of a named
record is one place wherever the record occurs, so that its values need no conversion.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import TypeAlias

from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.module import Field
from modelcheck.ir.sparse import collection_sizes
from modelcheck.ir.types import (
    BagType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
)
from modelcheck.ir.values import BagValue, MapValue, Record, Value, is_tuple
from modelcheck.semantics.interpreter.domains import bounds_violation, is_instance

FieldValue: TypeAlias = tuple[Field, Value]
"""A field as it is declared, and a value of it."""


@dataclass(slots=True)
class Extents:
    """What a layout must hold.  It only grows."""

    ranges: dict[str, tuple[int, int]] = field(default_factory=dict[str, tuple[int, int]])
    """The least and greatest value of each unbounded integer."""
    lengths: dict[str, int] = field(default_factory=dict[str, int])
    """The greatest length of each list that has an unbounded part."""
    sizes: dict[str, int] = field(default_factory=dict[str, int])
    """The most entries of each set, map and bag, by the places of `ir.sparse`."""

    def add_values(self, values: Iterable[FieldValue]) -> None:
        for declared, value in values:
            self._measure(value, declared.type, declared.name)
            for place, size in collection_sizes(declared, value).items():
                self.sizes[place] = max(size, self.sizes.get(place, 0))

    def merge(self, other: Extents) -> None:
        for place, bounds in other.ranges.items():
            for bound in bounds:
                self.add_number(place, bound)
        for own, theirs in ((self.lengths, other.lengths), (self.sizes, other.sizes)):
            own.update({place: max(size, own.get(place, 0)) for place, size in theirs.items()})

    def add_number(self, place: str, number: int) -> None:
        low, high = self.ranges.get(place, (number, number))
        self.ranges[place] = min(low, number), max(high, number)

    def exceeds(self, magnitude: int, size: float = math.inf) -> bool:
        """Return whether an integer is beyond `magnitude`, or a collection larger than `size`."""
        sizes = (*self.lengths.values(), *self.sizes.values())
        return any(each > size for each in sizes) or any(
            max(~low, high) > magnitude for low, high in self.ranges.values()
        )

    def _measure(self, value: Value, type_: Type, place: str) -> None:
        if is_bounded(type_):
            return
        match [type_, value]:
            case IntType(), int() as number:
                self.add_number(place, number)
            case RecordType() as record, Record(values=values):
                for (name, part), inner in zip(record.fields, values, strict=True):
                    self._measure(inner, part, record_place(place, record, name))
            case UnionType(options=options), _:
                for index, option in enumerate(options):
                    is_other_range = isinstance(option, IntType) and bounds_violation(
                        value, option, ""
                    )
                    if is_instance(value, option) and not is_other_range:
                        self._measure(value, option, f"{place}/{index}")
            case ListType(element=element), tuple() as items:
                self.lengths[place] = max(len(items), self.lengths.get(place, 0))
                for item in items:
                    self._measure(item, element, f"{place}/element")
            case SetType(element=element), frozenset() as members:
                for member in members:
                    self._measure(member, element, f"{place}/key")
            case MapType(key=key, value=item), MapValue(items=entries):
                for name, inner in entries:
                    self._measure(name, key, f"{place}/key")
                    self._measure(inner, item, f"{place}/value")
            case BagType(element=element), BagValue(counts=counts):
                for member, _ in counts:
                    self._measure(member, element, f"{place}/key")
            case _:
                return


def record_place(place: str, record: RecordType, name: str) -> str:
    """Return the place of the field `name` of the record at `place`."""
    return f"{place}/{name}" if is_tuple(record.name) else f"{record.name}:{name}"


def extents_of(values: Iterable[FieldValue]) -> Extents:
    extents = Extents()
    extents.add_values(values)
    return extents
