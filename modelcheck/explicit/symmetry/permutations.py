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
    """A sort and its elements, by index, in classes of interchangeable ones.

    Classes come in the order of their first elements, elements in the order of the sort.
    """

    sort: SortType
    classes: tuple[tuple[int, ...], ...]


@dataclass(frozen=True, slots=True)
class SymmetryGroup:
    """The symmetries of a spec: the sorts of which some elements are interchangeable."""

    sorts: tuple[SortPartition, ...]

    @property
    def order(self) -> int:
        """How many permutations there are, the one that changes nothing included."""
        return prod(factorial(len(each)) for sort in self.sorts for each in sort.classes)

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the sorts, in the order of the spec."""
        return tuple(each.sort.name for each in self.sorts)


def is_orbit_minimum(values: Sequence[Value], group: SymmetryGroup) -> bool:
    """Tell whether no permutation leads from these values to some that come before them.

    So it is where the elements of each class are named in their order.
    Requires: each value is an element of a sort, or speaks of none.
    """
    named = tuple(dict.fromkeys(each for each in values if isinstance(each, Atom)))
    for sort in group.sorts:
        for members in sort.classes:
            of_class = [
                each.index
                for each in named
                if each.type_name == sort.sort.name and each.index in members
            ]
            if tuple(of_class) != members[: len(of_class)]:
                return False
    return True


TRIVIAL_GROUP: Final = SymmetryGroup(())
"""The group that leaves every element where it is: every state is visited."""
