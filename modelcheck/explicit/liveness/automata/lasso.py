"""Build a short lasso (stem and cycle) from a fair accepting SCC."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Protocol

from modelcheck.explicit.liveness.automata.accepting_cycle import CycleGraph, short_accepting_cycle
from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.explicit.liveness.automata.graph import StateLasso


class StemGraph(CycleGraph, Protocol):
    """A `CycleGraph` that also knows how each node is reached."""

    def stem(self, node: int) -> Sequence[int]:
        """Return a shortest path from an initial node to this one."""
        ...


def lasso_in_scc(
    nodes: StemGraph, fair: FairnessMasks, nearest: int, scc: frozenset[int]
) -> StateLasso:
    """Return a lasso with a short stem and a short fair accepting cycle in an SCC.

    Requires: a cycle through all edges of the SCC is fair and accepting; `nearest` is the SCC's
    node of least depth.
    """
    cycle = short_accepting_cycle(nodes, fair, nearest, scc)
    # The nearest node may be off the shortest cycle, so also try one far from it.
    farthest = cycle[len(cycle) // 2]
    lassos = [
        _make_lasso(nodes, cycle),
        _make_lasso(nodes, short_accepting_cycle(nodes, fair, farthest, scc)),
    ]
    return min(lassos, key=lambda lasso: len(lasso.states))


def _make_lasso(nodes: StemGraph, cycle: list[int]) -> StateLasso:
    """Return the lasso that reaches a cycle and repeats it."""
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
