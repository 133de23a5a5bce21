"""Build a short lasso (stem and cycle) from a fair accepting SCC."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from modelcheck.explicit.liveness.automata.accepting_cycle import CycleGraph, short_accepting_cycle
from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.explicit.liveness.automata.graph import StateLasso


class StemGraph(CycleGraph, Protocol):
    """The nodes of a part, and how they are reached."""

    def stem(self, node: int) -> Sequence[int]:
        """Give the nodes on a shortest way from a start to this one."""
        ...


def lasso_in_scc(
    nodes: StemGraph, fair: FairnessMasks, nearest: int, part: frozenset[int]
) -> StateLasso:
    """Give a run with a short way to a short loop in a part, in which one is accepted and fair.

    Requires: a loop through all ways of the part is; `nearest` is its node nearest to a start.
    """
    loop = short_accepting_cycle(nodes, fair, nearest, part)
    # The nearest node may lie off the shortest loop; what the loop is for is far from there.
    farthest = loop[len(loop) // 2]
    runs = [
        _make_lasso(nodes, loop),
        _make_lasso(nodes, short_accepting_cycle(nodes, fair, farthest, part)),
    ]
    return min(runs, key=lambda run: len(run.states))


def _make_lasso(nodes: StemGraph, loop: list[int]) -> StateLasso:
    """Give the run that goes to a loop and round in it."""
    stem = nodes.stem(loop[0])
    states = [nodes.state(node) for node in [*stem, *loop[1:]]]
    states, start = _normalise_lasso(states, len(stem) - 1)
    return StateLasso(tuple(states), start, (stem[start],))


def _normalise_lasso(states: list[int], loop: int) -> tuple[list[int], int]:
    """Give the same run with its loop as early and as short as it can be written."""
    around = states[loop:]
    sizes = (size for size in range(1, len(around) + 1) if len(around) % size == 0)
    size = next(size for size in sizes if around == around[:size] * (len(around) // size))
    del states[loop + size :]
    while loop > 0 and states[loop - 1] == states[-1]:
        states.pop()
        loop -= 1
    return states, loop
