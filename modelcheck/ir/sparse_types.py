"""Storage types of the collections that a state holds as arrays with a capacity.

They occur only in the field types of a module that `sparse.sparsify` has returned.  A capacity is
not a claim: a state that exceeds it needs a wider layout.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

from modelcheck.ir.types import (
    NEVER,
    BagType,
    IntType,
    IterableType,
    ListType,
    MapType,
    SetType,
    Type,
    tuple_type,
)


@dataclass(frozen=True, slots=True)
class SparseSetType(SetType):
    """A set of at most `capacity` members."""

    capacity: int = 0


@dataclass(frozen=True, slots=True)
class SparseMapType(MapType):
    """A map of at most `capacity` keys."""

    capacity: int = 0


@dataclass(frozen=True, slots=True)
class SparseBagType(BagType):
    """A bag of at most `capacity` distinct elements."""

    capacity: int = 0


@dataclass(frozen=True, slots=True)
class SparseListType(ListType):
    """A list of at most `capacity` elements, far fewer than its declared `max_length`."""

    capacity: int = 0


SparseType: TypeAlias = SparseSetType | SparseMapType | SparseBagType | SparseListType


def entry_type(collection: Type) -> Type:
    """Return the type of an array entry: an element, or a pair of a key and its value or count."""
    match collection:
        case MapType(key=key, value=value):
            return tuple_type((key, value))
        case BagType(element=element, max_count=max_count):
            return tuple_type((element, IntType(0, max_count)))
        case SetType(element=element) | ListType(element=element) | IterableType(element=element):
            return element
        case _:
            return NEVER


def as_entry_list(type_: SparseType) -> ListType:
    """Return the list type that has the same bit encoding."""
    return ListType(entry_type(type_), type_.capacity)
