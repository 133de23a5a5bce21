"""Find a short fair accepting cycle through a node by repeated BFS inside its SCC."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise
from typing import Protocol

from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.source.diagnostic import InternalError


class CycleGraph(Protocol):
    """The nodes that a loop may go through: see `Product`."""

    marks: int
    """The marks that the loop must bear, a bit each."""

    def state(self, node: int) -> int:
        """Give the state of the graph."""
        ...

    def ways(self, node: int) -> Sequence[int]:
        """Give the nodes that a step leads to."""
        ...

    def borne(self, node: int) -> Sequence[int]:
        """Give the marks on each way, in the order of `ways`."""
        ...


def short_accepting_cycle(
    product: CycleGraph, fair: FairnessMasks, start: int, part: frozenset[int]
) -> list[int]:
    """Give the nodes of a loop, from `start` to the last before it returns there.

    It goes to what is farthest first, and takes what lies on the way: it is short, but there may be
    a shorter one.
    Requires: `start` is in the part, and a loop through all of it is accepted and fair.
    Cost: linear in the part, for each mark and each fair set.
    """
    wanted = fair.weak
    while True:
        loop = _covering_cycle(product, fair, wanted, start, part)
        unfair = _violated_strong_fairness(product, fair, loop)
        if not unfair:
            return loop
        wanted |= unfair  # steps of a strong set are not wanted where none is possible


def _violated_strong_fairness(product: CycleGraph, fair: FairnessMasks, loop: list[int]) -> int:
    """Give the strong sets that are possible in a loop and never taken."""
    states = [product.state(node) for node in loop]
    possible, taken = 0, 0
    for before, after in pairwise([*states, states[0]]):
        possible |= fair.possible(before)
        taken |= fair.taken(before, after)
    return fair.strong & possible & ~taken


def _covering_cycle(
    product: CycleGraph, fair: FairnessMasks, wanted: int, start: int, part: frozenset[int]
) -> list[int]:
    """Give a loop that bears all marks, and has what these fair sets ask for."""
    shift = product.marks.bit_length()
    home = 1 << shift + fair.sets.bit_length()

    def steps(node: int) -> Iterator[tuple[int, int]]:
        """Give the ways within the part, each with a bit for all that it gives."""
        before = product.state(node)
        for target, borne in zip(product.ways(node), product.borne(node), strict=True):
            if target in part:
                after = product.state(target)
                idle = fair.weak & ~fair.possible(after)
                given = borne | (fair.taken(before, after) | idle) << shift
                yield target, given & (home - 1) | (home if target == start else 0)

    missing = product.marks | wanted << shift
    loop = [start]
    while missing:
        leg, given = _bfs_to_farthest_goal(loop[-1], steps, missing)
        loop += leg
        missing &= ~given
    if len(loop) == 1 or loop[-1] != start:
        loop += _bfs_to_farthest_goal(loop[-1], steps, home)[0]
    return loop[:-1]


def _bfs_to_farthest_goal(
    start: int, steps: Callable[[int], Iterator[tuple[int, int]]], missing: int
) -> tuple[list[int], int]:
    """Give the nodes after `start` on the way to what is missing and farthest, and all it gives."""
    came: dict[int, tuple[int, int]] = {start: (start, 0)}
    queue = deque((start,))
    while queue:
        node = queue.popleft()
        for target, given in steps(node):
            missing &= ~given
            if not missing:
                leg, gained = [target], given
                while node != start:
                    leg.append(node)
                    node, more = came[node]
                    gained |= more
                return leg[::-1], gained
            if target not in came:
                came[target] = node, given
                queue.append(target)
    message = "a loop was to go through steps that its part does not have"
    raise InternalError(message)
