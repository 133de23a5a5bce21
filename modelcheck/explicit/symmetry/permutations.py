"""A symmetry group as a product of symmetric groups on classes of sort elements."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from math import factorial, prod
from typing import Final

from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, Value


@dataclass(frozen=True, slots=True)
class SortPartition:
    """A sort's elements, by index, partitioned into classes of interchangeable ones.

    Classes are ordered by their first element, and elements by index.
    """

    sort: SortType
    classes: tuple[tuple[int, ...], ...]


@dataclass(frozen=True, slots=True)
class SymmetryGroup:
    """The symmetries of a spec: the sorts that have interchangeable elements."""

    sorts: tuple[SortPartition, ...]

    @property
    def order(self) -> int:
        """The number of permutations, including the identity."""
        return prod(factorial(len(each)) for sort in self.sorts for each in sort.classes)

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the sorts, in declaration order."""
        return tuple(each.sort.name for each in self.sorts)


def is_orbit_minimum(values: Sequence[Value], group: SymmetryGroup) -> bool:
    """Return whether `values` is the lexicographically least tuple of its orbit.

    That is so if the elements of each class first occur in order.

    Requires: each value is a sort element or contains none.
    """
    distinct_atoms = tuple(dict.fromkeys(each for each in values if isinstance(each, Atom)))
    for sort in group.sorts:
        for members in sort.classes:
            of_class = [
                each.index
                for each in distinct_atoms
                if each.type_name == sort.sort.name and each.index in members
            ]
            if tuple(of_class) != members[: len(of_class)]:
                return False
    return True


TRIVIAL_GROUP: Final = SymmetryGroup(())
"""The identity alone: no symmetry reduction."""
