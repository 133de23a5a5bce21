"""Rank and unrank values in canonical order, to index bit sets and maps.

Numbers follow the canonical order of values, so what goes through them in their order does what
the class does: the first field of a record counts most, the options of a union come in the order
that `order_key` ranks them, and of sets and maps those with fewer elements come first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import comb

from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.types import (
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)

_RANKS: dict[type, int] = {
    NoneType: 0,
    BoolType: 1,
    IntType: 2,
    SortType: 3,
    EnumType: 3,
    RecordType: 4,
    ListType: 5,
    SetType: 6,
    MapType: 7,
}


def union_members_in_order(union: UnionType) -> tuple[Type, ...]:
    """Give the options of a union in the canonical order of their values."""
    return tuple(sorted(union.options, key=_kind_order))


def _kind_order(option: Type) -> tuple[int, str]:
    name = option.name if isinstance(option, SortType | EnumType | RecordType) else ""
    return _RANKS.get(type(option), 9), name


def strides(fields: tuple[tuple[str, Type], ...]) -> Iterator[int]:
    """Give what each field of a record counts in the record's number, first field first."""
    total = 1
    found: list[int] = []
    for _, type_ in reversed(fields):
        found.append(total)
        total *= cardinality(type_)
    return reversed(found)


# NOTE(number-of-a-map): a set is numbered as a map whose keys are its members, each with the one
# value 0.  Before a map with n items come all with fewer; then those whose first key is smaller;
# then those with that key and a smaller value; and so on with the rest of the items.  There are
# `comb(k, n) * v**n` maps with n of k keys and v values.


def rank_map(items: Iterable[tuple[int, int]], keys: int, values: int) -> int:
    """Give the number of a map, given the numbers of its keys, in order, and of their values.

    `keys` and `values` are how many of each its type has.  Cost: time in `keys`.
    """
    given = dict(items)
    left = len(given)
    number = sum(comb(keys, size) * values**size for size in range(left))
    for key in range(keys if given else 0):
        rest = comb(keys - key - 1, left - 1) * values ** (left - 1)
        if key not in given:
            number += rest * values
            continue
        number += given[key] * rest
        left -= 1
        if left == 0:
            break
    return number


def unrank_map(number: int, keys: int, values: int) -> Iterator[tuple[int, int]]:
    """Give the items of the map with this number; the inverse of `rank_map`."""
    left = 0
    while number >= comb(keys, left) * values**left:
        number -= comb(keys, left) * values**left
        left += 1
    for key in range(keys if left else 0):
        rest = comb(keys - key - 1, left - 1) * values ** (left - 1)
        if number >= rest * values:
            number -= rest * values
            continue
        value, number = divmod(number, rest)
        yield key, value
        left -= 1
        if left == 0:
            return
