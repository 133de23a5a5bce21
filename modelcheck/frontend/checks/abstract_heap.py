"""The abstract domain of alias analysis: allocation-site regions per nesting level.

Mutable containers nest linearly: a `dict[P, list[set[Q]]]` has a dict at level 0, lists at level 1
and sets at level 2.  A `Shape` is the points-to set of each level.  A `Region` summarises the
objects at one level of a field, or those allocated at one site.  The fields of a mutable record
share the level below it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import combinations, zip_longest
from typing import TypeAlias

from modelcheck.ir.types import (
    BagType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    TupleType,
    Type,
    UnionType,
)


@dataclass(frozen=True, slots=True)
class Region:
    """An abstract heap object that summarises a set of concrete ones.

    `owner` is the field or constant that held them on entry (`self.log`), or empty for objects that
    the body allocates at `site`.  `recent` distinguishes the latest allocation (recency
    abstraction).
    """

    owner: str
    level: int
    site: tuple[int, ...] = ()
    recent: bool = False


@dataclass(frozen=True, slots=True)
class Level:
    """The points-to set of one level; `repeated` if an object may occur in it more than once."""

    objects: frozenset[Region] = frozenset()
    repeated: bool = False


Shape: TypeAlias = tuple[Level, ...]

EMPTY_SHAPE: Shape = ()
"""The shape of a deeply immutable value."""


def mutable_depth(type_: Type) -> int:
    """Return the number of nesting levels at which the type may have mutable containers."""
    match type_:
        case SetType(frozen=frozen):
            return 0 if frozen else 1
        case BagType():
            return 1
        case ListType(element=element) | IterableType(element=element):
            return 1 + mutable_depth(element)
        case MapType(value=value, frozen=frozen):
            return 0 if frozen else 1 + mutable_depth(value)
        case RecordType(fields=fields, mutable=True):
            return 1 + max((mutable_depth(each) for _, each in fields), default=0)
        case UnionType(options):
            return max(map(mutable_depth, options))
        case TupleType(items):
            return max(map(mutable_depth, items), default=0)
        case _:
            return 0


def allocated_at(type_: Type, site: tuple[int, ...]) -> Shape:
    """Return the shape of a value whose objects are all allocated at `site`."""
    return tuple(
        Level(frozenset({Region("", level, site, recent=True)}))
        for level in range(mutable_depth(type_))
    )


def entry_shape(type_: Type, owner: str) -> Shape:
    """Return the shape of a field or constant at the start of a step."""
    return tuple(Level(frozenset({Region(owner, level)})) for level in range(mutable_depth(type_)))


def join(*shapes: Shape) -> Shape:
    """Return the least upper bound of the shapes."""
    return tuple(
        Level(
            frozenset(region for each in levels for region in each.objects),
            any(each.repeated for each in levels),
        )
        for levels in zip_longest(*shapes, fillvalue=Level())
    )


def join_siblings(*shapes: Shape) -> Shape:
    """Join the shapes of elements of one container; shared objects become `repeated`."""
    merged: list[Level] = []
    for level, levels in zip(join(*shapes), zip_longest(*shapes, fillvalue=Level()), strict=True):
        is_shared = any(left.objects & right.objects for left, right in combinations(levels, 2))
        merged.append(replace(level, repeated=level.repeated or is_shared))
    return tuple(merged)


def mark_repeats_across_levels(shape: Shape) -> Shape:
    """Mark the levels that share objects with another, as the fields of a record can."""
    counts = Counter(region for level in shape for region in level.objects)
    return tuple(
        replace(level, repeated=True) if any(counts[each] > 1 for each in level.objects) else level
        for level in shape
    )


def element_shape(shape: Shape) -> Shape:
    """Return the shape of a container's elements or values."""
    return shape[1:]


def age_allocations(shape: Shape) -> Shape:
    """Clear `recent` on all regions, because their sites may allocate again."""
    return tuple(
        replace(level, objects=frozenset(replace(each, recent=False) for each in level.objects))
        for level in shape
    )


def shape_after_insert(shape: Shape, nesting: int, item: Shape) -> Shape:
    """Return a container's shape after `item` is inserted at nesting level `nesting`."""
    return _outer_levels(shape, nesting) + join_siblings(shape[nesting:], item)


def shape_after_update(shape: Shape, nesting: int, changed: Shape) -> Shape:
    """Return a container's shape after a weak update to `changed` at level `nesting`."""
    return _outer_levels(shape, nesting) + join(shape[nesting:], changed)


def _outer_levels(shape: Shape, nesting: int) -> Shape:
    return tuple(shape[level] if level < len(shape) else Level() for level in range(nesting))


def is_repeated_up_to(shape: Shape, level: int) -> bool:
    """Return whether a mutation at `level` may be visible through several paths."""
    return any(each.repeated for each in shape[: level + 1])


def first_shared_level(shape: Shape, objects: Iterable[Region]) -> int | None:
    """Return the first level of `shape` that may contain one of the objects."""
    regions = frozenset(objects)
    indexes = (index for index, level in enumerate(shape) if level.objects & regions)
    return next(indexes, None)
