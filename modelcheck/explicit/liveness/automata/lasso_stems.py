"""The DAG of shortest lasso stems, with the fewest remaining faults at each node."""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


class ProductGraph(Protocol):
    """The nodes and edges of a product graph."""

    def state(self, node: int, /) -> int:
        """Return the node's state id."""
        ...

    def successors(self, node: int, /) -> Sequence[int]:
        """Return the node's successors."""
        ...


@dataclass(frozen=True)
class StemDag:
    """All shortest paths to a set of nodes.

    `level_starts` has the first node of each BFS level, and of the level after the last. `faults`
    returns one more than the fewest remaining faults at a node, or 0 if the node is on no such
    path.
    """

    nodes: ProductGraph
    level_starts: Sequence[int]
    faults: Callable[[int], int]

    def remaining_faults(self, depth: int, node: int) -> int | None:
        """Return the fewest remaining faults, or `None` if no stem has `node` at this depth."""
        if not self.level_starts[depth] <= node < self.level_starts[depth + 1]:
            return None
        entry = self.faults(node)
        return entry - 1 if entry else None

    def next_nodes(self, depth: int, node: int | None) -> Sequence[int]:
        """Return the stem nodes at `depth` that follow `node`; for `None`, the initial ones."""
        nodes = range(self.level_starts[1]) if node is None else self.nodes.successors(node)
        return [each for each in nodes if self.remaining_faults(depth, each) is not None]


def bfs_level_starts(parent: Callable[[int], int], node_count: int, last: int) -> list[int]:
    """Return the first node of each BFS level, up to the level after that of `last`.

    Requires: nodes are numbered in BFS order, and the `parent` of an initial node is negative.
    """
    level_starts = [0]
    while level_starts[-1] <= last:
        level_starts.append(bisect_left(range(node_count), level_starts[-1], key=parent))
    return level_starts


def shortest_stems(
    nodes: ProductGraph,
    level_starts: Sequence[int],
    ends: Sequence[int],
    is_fault: Callable[[int, int], bool],
) -> StemDag:
    """Build the DAG backwards from `ends`, which are in the last level.

    `is_fault(a, b)` returns whether only faults lead from state a to state b.
    """
    faults = dict.fromkeys(range(level_starts[-1]), 0) | dict.fromkeys(ends, 1)
    for level in reversed(range(len(level_starts) - 2)):
        later = range(level_starts[level + 1], level_starts[level + 2])
        for node in range(level_starts[level], level_starts[level + 1]):
            state = nodes.state(node)
            on_stem = [each for each in nodes.successors(node) if each in later and faults[each]]
            counts = (faults[each] + is_fault(state, nodes.state(each)) for each in on_stem)
            faults[node] = min(counts, default=0)
    return StemDag(nodes, level_starts, faults.__getitem__)
