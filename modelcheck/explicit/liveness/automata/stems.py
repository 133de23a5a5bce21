"""The DAG of shortest lasso stems, with the fewest remaining faults at each node."""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


class ProductGraph(Protocol):
    """Nodes, of a state and what is owed there, and the steps between them."""

    def state(self, node: int, /) -> int:
        """Give the state of a node."""
        ...

    def ways(self, node: int, /) -> Sequence[int]:
        """Give the nodes that a step leads to."""
        ...


@dataclass(frozen=True)
class StemDag:
    """The ways to some nodes that are as short as any.

    `begins` has the first node of each level, by the distance from a start, and of the one after
    the last.  `faults` gives one more than the fewest faults still to come in a node, or 0 where it
    is not on such a way.
    """

    nodes: ProductGraph
    begins: Sequence[int]
    faults: Callable[[int], int]

    def left(self, number: int, node: int) -> int | None:
        """Give the fewest faults still to come in a node, where a way is there after so many steps.

        `None` where none is.
        """
        if not self.begins[number] <= node < self.begins[number + 1]:
            return None
        found = self.faults(node)
        return found - 1 if found else None

    def on(self, number: int, node: int | None) -> Sequence[int]:
        """Give the nodes that step `number` may lead to; from `None`, those in which runs begin."""
        nodes = range(self.begins[1]) if node is None else self.nodes.ways(node)
        return [each for each in nodes if self.left(number, each) is not None]


def bfs_level_starts(parent: Callable[[int], int], nodes: int, last: int) -> list[int]:
    """Give the first node of each level up to that of `last`, and of the one after it.

    Requires: the `nodes` are numbered breadth first; the `parent` of one in which runs begin is
    less than 0.
    """
    begins = [0]
    while begins[-1] <= last:
        begins.append(bisect_left(range(nodes), begins[-1], key=parent))
    return begins


def shortest_stems(
    nodes: ProductGraph,
    begins: Sequence[int],
    ends: Sequence[int],
    is_fault: Callable[[int, int], bool],
) -> StemDag:
    """Look back from `ends`, which are in the last level.

    `is_fault` tells of two states whether only faults lead from the one to the other.
    """
    faults = dict.fromkeys(range(begins[-1]), 0) | dict.fromkeys(ends, 1)
    for level in reversed(range(len(begins) - 2)):
        later = range(begins[level + 1], begins[level + 2])
        for node in range(begins[level], begins[level + 1]):
            state = nodes.state(node)
            on = [each for each in nodes.ways(node) if each in later and faults[each]]
            found = (faults[each] + is_fault(state, nodes.state(each)) for each in on)
            faults[node] = min(found, default=0)
    return StemDag(nodes, begins, faults.__getitem__)
