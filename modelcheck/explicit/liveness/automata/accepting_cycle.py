"""Find a short fair accepting cycle through a node by repeated BFS inside its SCC."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise
from typing import Protocol

from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.source.diagnostic import InternalError


class CycleGraph(Protocol):
    """The graph in which a cycle is sought; see `Product`."""

    acceptance_mask: int
    """The mask of all acceptance sets."""

    def state(self, node: int) -> int:
        """Return the node's state id."""
        ...

    def successors(self, node: int) -> Sequence[int]:
        """Return the node's successors."""
        ...

    def edge_acceptance(self, node: int) -> Sequence[int]:
        """Return the acceptance mask of each edge, in the order of `successors`."""
        ...


def short_accepting_cycle(
    product: CycleGraph, fair: FairnessMasks, start: int, scc: frozenset[int]
) -> list[int]:
    """Return the nodes of a fair accepting cycle, from `start` to its predecessor.

    The cycle heads for the farthest goal first and collects the others on the way. It is short, but
    not necessarily shortest.

    Requires: `start` is in the SCC, and a cycle through all of the SCC is accepting and fair.

    Cost: linear in the SCC, for each acceptance set and each fairness constraint.
    """
    required = fair.weak
    while True:
        cycle = _covering_cycle(product, fair, required, start, scc)
        unfair = _violated_strong_fairness(product, fair, cycle)
        if not unfair:
            return cycle
        required |= unfair  # a strong constraint matters only if the cycle enables it


def _violated_strong_fairness(product: CycleGraph, fair: FairnessMasks, cycle: list[int]) -> int:
    """Return the strong constraints that the cycle enables but never takes."""
    states = [product.state(node) for node in cycle]
    enabled, taken = 0, 0
    for before, after in pairwise([*states, states[0]]):
        enabled |= fair.enabled(before)
        taken |= fair.taken(before, after)
    return fair.strong & enabled & ~taken


def _covering_cycle(
    product: CycleGraph, fair: FairnessMasks, required: int, start: int, scc: frozenset[int]
) -> list[int]:
    """Return a cycle that visits all acceptance sets and satisfies these constraints."""
    shift = product.acceptance_mask.bit_length()
    start_bit = 1 << shift + fair.all_constraints.bit_length()

    def edges(node: int) -> Iterator[tuple[int, int]]:
        """Yield the edges within the SCC, each with the mask of the goals that it meets."""
        before = product.state(node)
        for target, acceptance in zip(
            product.successors(node), product.edge_acceptance(node), strict=True
        ):
            if target in scc:
                after = product.state(target)
                disabled = fair.weak & ~fair.enabled(after)
                goals = acceptance | (fair.taken(before, after) | disabled) << shift
                yield target, goals & (start_bit - 1) | (start_bit if target == start else 0)

    missing = product.acceptance_mask | required << shift
    cycle = [start]
    while missing:
        leg, goals = _bfs_to_farthest_goal(cycle[-1], edges, missing)
        cycle += leg
        missing &= ~goals
    if len(cycle) == 1 or cycle[-1] != start:
        cycle += _bfs_to_farthest_goal(cycle[-1], edges, start_bit)[0]
    return cycle[:-1]


def _bfs_to_farthest_goal(
    start: int, edges: Callable[[int], Iterator[tuple[int, int]]], missing: int
) -> tuple[list[int], int]:
    """Return the path to the farthest missing goal, without `start`, and the goals it meets."""
    parents: dict[int, tuple[int, int]] = {start: (start, 0)}
    queue = deque((start,))
    while queue:
        node = queue.popleft()
        for target, goals in edges(node):
            missing &= ~goals
            if not missing:
                leg, gained = [target], goals
                while node != start:
                    leg.append(node)
                    node, edge_goals = parents[node]
                    gained |= edge_goals
                return leg[::-1], gained
            if target not in parents:
                parents[target] = node, goals
                queue.append(target)
    message = "the SCC has no cycle that meets all goals"
    raise InternalError(message)
