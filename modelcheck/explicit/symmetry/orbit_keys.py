"""Inexact canonicalisation in Python, by one round of colour refinement.

Elements are sorted by the places in which they occur, with ties broken by index.  The key is a
permuted state, so equal keys prove two states symmetric; symmetric states can have different keys.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.explicit.symmetry.group import sorts_in, symmetry_group
from modelcheck.explicit.symmetry.value_permutation import permute_state
from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, BagValue, MapValue, Record

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from modelcheck.explicit.symmetry.permutations import SortPartition
    from modelcheck.ir.module import Module
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State

MAX_SORT_SIZE: Final = 256
"""Detecting the group takes time quadratic in the size of a sort."""


def small_partitions(module: Module) -> tuple[SortPartition, ...]:
    """Return the classes of interchangeable elements; none if the spec has a large sort."""
    if not module.has_bodies:
        return ()
    declared = (each.type for each in module.named if isinstance(each.type, SortType))
    used = (sort for each in module.fields for sort in sorts_in(each.type))
    if any(each.symmetric and each.size > MAX_SORT_SIZE for each in (*declared, *used)):
        return ()
    return symmetry_group(module).sorts


def orbit_key(
    state: State, partitions: Sequence[SortPartition], free: Mapping[str, frozenset[int]]
) -> State:
    """Return an image of `state` under a symmetry that moves only the `free` indexes of sorts."""
    colouring = _Colouring(free)
    _, colours = colouring.of_items(enumerate(state))
    renaming: dict[str, tuple[int, ...]] = {}
    for partition in partitions:
        name = partition.sort.name
        images = list(range(partition.sort.size))
        for members in partition.classes:
            movable = [each for each in members if each in free[name]]
            ranked = sorted((colours[name, each], each) for each in movable)
            for image, (_, each) in zip(movable, ranked, strict=True):
                images[each] = image
        renaming[name] = tuple(images)
    return permute_state(state, renaming)


_Colours = Counter[tuple[str, int]]


class _Colouring:
    """Hashes a value without the identities of free elements, and each element by its places."""

    def __init__(self, free: Mapping[str, frozenset[int]]) -> None:
        self._free = free

    def of_value(self, value: Value) -> tuple[int, Mapping[tuple[str, int], int]]:
        match value:
            case Atom(type_name=name, index=index):
                if index in self._free.get(name, ()):
                    return hash(name), {(name, index): 1}
                return hash((name, index)), {}
            case None | bool() | int() | str():
                return hash(value), {}
            case Record(type_name=name, values=values):
                return self.of_items(enumerate((name, *values)))
            case tuple():
                return self.of_items(enumerate(value))
            case frozenset():
                return self.of_items((0, each) for each in value)
            case MapValue(items=pairs) | BagValue(counts=pairs):
                return self.of_items((0, each) for each in pairs)
            case _:
                assert_never(value)

    def of_items(self, items: Iterable[tuple[int, Value]]) -> tuple[int, _Colours]:
        shape, colours = 0, _Colours()
        for label, item in items:
            inner_shape, inner_colours = self.of_value(item)
            shape += hash((label, inner_shape))
            for element, colour in inner_colours.items():
                colours[element] += hash((label, inner_shape, colour))
        return shape, colours
