"""Build a short lasso from a fair accepting SCC by repeated BFS, and the DAG of its stems."""

from __future__ import annotations

from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise
from typing import Final, NamedTuple, Protocol, TypeAlias

from modelcheck.liveness.automata.graph import FairnessMasks, StateLasso
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen


class ProductGraph(Protocol):
    """The nodes and edges of a product graph."""

    def state(self, node: int, /) -> int:
        """Return the node's state id."""
        ...

    def successors(self, node: int, /) -> Sequence[int]:
        """Return the node's successors."""
        ...


class StemGraph(ProductGraph, Protocol):
    """A product with its acceptance sets and BFS tree; see `Product`."""

    acceptance_mask: int
    """The mask of all acceptance sets."""

    def edge_acceptance(self, node: int, /) -> Sequence[int]:
        """Return the acceptance mask of each edge, in the order of `successors`."""
        ...

    def stem(self, node: int, /) -> Sequence[int]:
        """Return a shortest path from an initial node to this one."""
        ...


class Goals(NamedTuple):
    """What a cycle has yet to meet: masks of acceptance sets and of constraints, and a node."""

    acceptance: int = 0
    constraints: int = 0
    node: int | None = None


_NO_GOALS: Final = Goals()

GoalSearch: TypeAlias = Callable[[int, Goals], list[int]]
"""`path_to_farthest_goal` within one SCC."""


def _short_accepting_cycle(
    product: StemGraph, fair: FairnessMasks, start: int, search: GoalSearch
) -> list[int]:
    """Return the nodes of a fair accepting cycle, from `start` to its predecessor.

    The cycle heads for the farthest goal first and collects the others on the way. It is short, but
    not necessarily shortest.

    Requires: `start` is in the SCC, and a cycle through all of the SCC is accepting and fair.

    Cost: linear in the SCC, for each acceptance set and each fairness constraint.
    """
    required = fair.weak
    while True:
        cycle = _covering_cycle(product, fair, required, start, search)
        unfair = _violated_strong_fairness(product, fair, cycle)
        if not unfair:
            return cycle
        required |= unfair  # a strong constraint matters only if the cycle enables it


def _violated_strong_fairness(product: StemGraph, fair: FairnessMasks, cycle: list[int]) -> int:
    """Return the strong constraints that the cycle enables but never takes."""
    states = [product.state(node) for node in cycle]
    enabled, taken = 0, 0
    for before, after in pairwise([*states, states[0]]):
        enabled |= fair.enabled(before)
        taken |= fair.taken(before, after)
    return fair.strong & enabled & ~taken


def _covering_cycle(
    product: StemGraph, fair: FairnessMasks, required: int, start: int, search: GoalSearch
) -> list[int]:
    """Return a cycle that visits all acceptance sets and satisfies these constraints."""
    missing, cycle = Goals(product.acceptance_mask, required), [start]
    while missing != _NO_GOALS or len(cycle) == 1 or cycle[-1] != start:
        leg = search(cycle[-1], Goals(node=start) if missing == _NO_GOALS else missing)
        if not leg:
            message = "the SCC has no cycle that meets all goals"
            raise InternalError(message)
        for node, following in pairwise((cycle[-1], *leg)):
            # All parallel edges count, since the passes of a cycle can take them in turn.
            for target, acceptance in _edges(product, node):
                if target == following:
                    missing = _goals_after(product, fair, missing, node, target, acceptance)
        cycle += leg
    return cycle[:-1]


def _edges(product: StemGraph, node: int) -> Iterator[tuple[int, int]]:
    return zip(product.successors(node), product.edge_acceptance(node), strict=True)


def _goals_after(
    product: StemGraph, fair: FairnessMasks, goals: Goals, node: int, target: int, acceptance: int
) -> Goals:
    """Return the goals that an edge does not meet."""
    before, after = product.state(node), product.state(target)
    satisfied = fair.weak & ~fair.enabled(after) | fair.taken(before, after)
    end = None if target == goals.node else goals.node
    return Goals(goals.acceptance & ~acceptance, goals.constraints & ~satisfied, end)


def path_to_farthest_goal(
    product: StemGraph, fair: FairnessMasks, scc: frozenset[int], start: int, missing: Goals
) -> list[int]:
    """Return the path, without `start`, to the goal that a BFS meets last, or else `[]`."""
    parents = {start: start}
    queue = deque((start,))
    while queue:
        node = queue.popleft()
        for target, acceptance in _edges(product, node):
            if target not in scc:
                continue
            missing = _goals_after(product, fair, missing, node, target, acceptance)
            if missing == _NO_GOALS:
                leg = [target]
                while node != start:
                    leg.append(node)
                    node = parents[node]
                return leg[::-1]
            if target not in parents:
                parents[target] = node
                queue.append(target)
    return []


def lasso_in_scc(
    nodes: StemGraph, fair: FairnessMasks, nearest: int, search: GoalSearch
) -> StateLasso:
    """Return a lasso with a short stem and a short fair accepting cycle in an SCC.

    Requires: a cycle through all edges of the SCC is fair and accepting; `nearest` is the SCC's
    node of least depth.
    """
    cycle = _short_accepting_cycle(nodes, fair, nearest, search)
    # The nearest node may be off the shortest cycle, so also try one far from it.
    farthest = cycle[len(cycle) // 2]
    lassos = [
        _make_lasso(nodes, cycle),
        _make_lasso(nodes, _short_accepting_cycle(nodes, fair, farthest, search)),
    ]
    return min(lassos, key=lambda lasso: len(lasso.states))


def _make_lasso(nodes: StemGraph, cycle: list[int]) -> StateLasso:
    stem = nodes.stem(cycle[0])
    states = [nodes.state(node) for node in [*stem, *cycle[1:]]]
    states, start = _normalise_lasso(states, len(stem) - 1)
    return StateLasso(tuple(states), start, (stem[start],))


def _normalise_lasso(states: list[int], loop: int) -> tuple[list[int], int]:
    """Return the same execution with the shortest cycle and the shortest stem."""
    cycle = states[loop:]
    sizes = (size for size in range(1, len(cycle) + 1) if len(cycle) % size == 0)
    size = next(size for size in sizes if cycle == cycle[:size] * (len(cycle) // size))
    del states[loop + size :]
    while loop > 0 and states[loop - 1] == states[-1]:
        states.pop()
        loop -= 1
    return states, loop


@frozen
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
        return [target for target in nodes if self.remaining_faults(depth, target) is not None]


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
            on_stem = [end for end in nodes.successors(node) if end in later and faults[end]]
            counts = (faults[target] + is_fault(state, nodes.state(target)) for target in on_stem)
            faults[node] = min(counts, default=0)
    return StemDag(nodes, level_starts, faults.__getitem__)
