"""Rank and unrank values in canonical order, to index bit sets and maps.

Ranks follow the canonical order of values, so iterating by rank agrees with the Python engine. A
record's first field is the most significant, union members are ordered by `canonical_key`, and
smaller sets and maps come first.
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
    StrType,
    Type,
    UnionType,
)

_TYPE_ORDER: dict[type, int] = {
    NoneType: 0,
    BoolType: 1,
    IntType: 2,
    SortType: 3,
    EnumType: 3,
    StrType: 3,
    RecordType: 4,
    ListType: 5,
    SetType: 6,
    MapType: 7,
}


def union_members_in_order(union: UnionType) -> tuple[Type, ...]:
    """Return the members of a union in the canonical order of their values."""
    return tuple(sorted(union.options, key=_member_sort_key))


def _member_sort_key(member: Type) -> tuple[int, str, int]:
    name = member.name if isinstance(member, SortType | EnumType | RecordType) else ""
    return (
        _TYPE_ORDER.get(type(member), 9),
        name,
        (member.low or 0) if isinstance(member, IntType) else 0,
    )


def field_strides(fields: tuple[tuple[str, Type], ...]) -> Iterator[int]:
    """Return the weight of each field in a record's mixed-radix rank, in field order."""
    total = 1
    weights: list[int] = []
    for _, type_ in reversed(fields):
        weights.append(total)
        total *= cardinality(type_)
    return reversed(weights)


# NOTE(number-of-a-map): a set is ranked as a map from its members to the single value 0. A map with
# n items is preceded by all maps with fewer items, then by those whose first key is smaller, then
# by those with that key and a smaller value, and so on for the other items. There are `comb(k, n) *
# v**n` maps with n of k keys and v values.


def rank_map(items: Iterable[tuple[int, int]], keys: int, values: int) -> int:
    """Return the rank of a map, given the ranks of its keys and values.

    `keys` and `values` are the cardinalities of the key and value types. Cost: linear in `keys`.
    """
    entries = dict(items)
    remaining = len(entries)
    rank = sum(comb(keys, size) * values**size for size in range(remaining))
    for key in range(keys if entries else 0):
        completions = comb(keys - key - 1, remaining - 1) * values ** (remaining - 1)
        if key not in entries:
            rank += completions * values
            continue
        rank += entries[key] * completions
        remaining -= 1
        if remaining == 0:
            break
    return rank


def unrank_map(rank: int, keys: int, values: int) -> Iterator[tuple[int, int]]:
    """Yield the items of the map that has this rank: the inverse of `rank_map`."""
    remaining = 0
    while rank >= comb(keys, remaining) * values**remaining:
        rank -= comb(keys, remaining) * values**remaining
        remaining += 1
    for key in range(keys if remaining else 0):
        completions = comb(keys - key - 1, remaining - 1) * values ** (remaining - 1)
        if rank >= completions * values:
            rank -= completions * values
            continue
        value, rank = divmod(rank, completions)
        yield key, value
        remaining -= 1
        if remaining == 0:
            return
