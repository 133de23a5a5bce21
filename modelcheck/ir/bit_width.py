"""Cardinality and packed bit width of dense and sparse types, in saturating arithmetic."""

from __future__ import annotations

from functools import lru_cache, reduce
from typing import Final, TypeAlias

from modelcheck.ir import types as ty
from modelcheck.ir.types import Type
from modelcheck.source.frozen import frozen

SATURATION_LIMIT: Final = 1 << 62
"""Cardinalities and widths are exact below this value and saturate at it."""


def is_bounded(type_: Type) -> bool:
    """Return whether the type has a fixed-width encoding."""
    match type_:
        case ty.IntType(low, high):
            return low is not None and high is not None
        case ty.StrType(members=()):
            return False
        case ty.BoolType() | ty.EnumType() | ty.SortType() | ty.NoneType():
            return True
        case ty.RecordType(fields=fields):
            return all(is_bounded(part) for _, part in fields)
        case ty.UnionType(options=options):
            return all(map(is_bounded, options))
        case ty.SetType(element=element):
            return is_bounded(element)
        case ty.MapType(key=key, value=value):
            return is_bounded(key) and is_bounded(value)
        case ty.ListType(element=element, max_length=capacity):
            return capacity is not None and is_bounded(element)
        case ty.BagType(element=element, max_count=capacity):
            return capacity is not None and is_bounded(element)
        case _:
            return isinstance(type_, ty.NeverType)


@lru_cache(maxsize=4096)
def cardinality(type_: Type) -> int:
    """Return the number of values of a type, saturating at `SATURATION_LIMIT`.

    An unbounded type saturates.
    """
    return min(_unclamped_cardinality(type_), SATURATION_LIMIT)


def _unclamped_cardinality(type_: Type) -> int:
    match type_:
        case ty.NeverType():
            return 0
        case ty.NoneType():
            return 1
        case ty.BoolType():
            return 2
        case ty.IntType(low=int() as low, high=int() as high):
            return high - low + 1
        case ty.IntType() | ty.TupleType() | ty.IterableType() | ty.StrType(members=()):
            return SATURATION_LIMIT
        case ty.EnumType(members=members):
            return len(members)
        case ty.SortType(size=size):
            return size
        case ty.RecordType(fields=fields):
            return reduce(_saturating_mul, (cardinality(field_type) for _, field_type in fields), 1)
        case ty.UnionType(options=alternatives):
            return sum(map(cardinality, alternatives))
        case ty.MapType(key=key, value=value):
            return _saturating_pow(cardinality(value) + 1, cardinality(key))
        case _:
            return _saturating_pow(2, bit_width(type_))


def _saturating_mul(left: int, right: int) -> int:
    return min(left * right, SATURATION_LIMIT)


def _saturating_pow(base: int, exponent: int) -> int:
    if base == 1:
        return 1
    if exponent >= SATURATION_LIMIT.bit_length():  # do not compute a power that is too large
        return SATURATION_LIMIT
    return min(base**exponent, SATURATION_LIMIT)


@lru_cache(maxsize=4096)
def bit_width(type_: Type) -> int:
    """Return the width of a packed value in bits, saturating at `SATURATION_LIMIT`.

    A set takes one bit per possible element, a map one value and a presence bit per key, and a list
    its maximum number of elements plus a length field.  A sparse collection is a list of its
    entries.  An unbounded type saturates.
    """
    match type_:
        case SparseSetType() | SparseMapType() | SparseBagType() | SparseListType():
            return bit_width(as_entry_list(type_))
        case ty.SetType(element=element):
            return cardinality(element)
        case ty.MapType(key=key, value=value):
            return _saturating_mul(cardinality(key), bit_width(value) + 1)
        case ty.BagType(element=element, max_count=limit):
            return _saturating_mul(
                cardinality(element), SATURATION_LIMIT if limit is None else limit.bit_length()
            )
        case ty.ListType(element=element, max_length=limit):
            if limit is None:
                return SATURATION_LIMIT
            return min(
                _saturating_mul(bit_width(element), limit) + limit.bit_length(), SATURATION_LIMIT
            )
        case ty.RecordType(fields=fields):
            return min(sum(bit_width(field_type) for _, field_type in fields), SATURATION_LIMIT)
        case ty.UnionType(options=members):
            tag_bits = (len(members) - 1).bit_length()
            return tag_bits + max(bit_width(member) for member in members)
        case ty.IntType(low=int() as low, high=int() as high):
            return (high - low).bit_length()
        case _:
            return (cardinality(type_) - 1).bit_length() if cardinality(type_) else 0


def set_bits(mask: int) -> list[int]:
    """Return the indexes of the bits that are set in a non-negative mask, in ascending order."""
    # A shift for each index would take quadratic time, and a mask may have a bit for each sample.
    return [index for index, digit in enumerate(reversed(f"{mask:b}")) if digit == "1"]


# --- Storage types of the collections that a state holds as arrays with a capacity.
#
# They occur only in the field types of a module that `sparse.sparsify` has returned.  A capacity is
# not a claim: a state that exceeds it needs a wider layout.


@frozen(slots=True)
class SparseSetType(ty.SetType):
    """A set of at most `capacity` members."""

    capacity: int = 0


@frozen(slots=True)
class SparseMapType(ty.MapType):
    """A map of at most `capacity` keys."""

    capacity: int = 0


@frozen(slots=True)
class SparseBagType(ty.BagType):
    """A bag of at most `capacity` distinct elements."""

    capacity: int = 0


@frozen(slots=True)
class SparseListType(ty.ListType):
    """A list of at most `capacity` elements, far fewer than its declared `max_length`."""

    capacity: int = 0


SparseType: TypeAlias = SparseSetType | SparseMapType | SparseBagType | SparseListType


def entry_type(collection: Type) -> Type:
    """Return the type of an array entry: an element, or a pair of a key and its value or count."""
    match collection:
        case ty.MapType(key=key, value=value):
            return ty.tuple_type((key, value))
        case ty.BagType(element=element, max_count=max_count):
            return ty.tuple_type((element, ty.IntType(0, max_count)))
        case (
            ty.SetType(element=element)
            | ty.ListType(element=element)
            | ty.IterableType(element=element)
        ):
            return element
        case _:
            return ty.NEVER


def as_entry_list(type_: SparseType) -> ty.ListType:
    """Return the list type that has the same bit encoding."""
    return ty.ListType(entry_type(type_), type_.capacity)
