"""Find a fair accepting SCC by recursive SCC decomposition (Streett emptiness)."""

from __future__ import annotations

from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.explicit.liveness.automata.product import Product
from modelcheck.explicit.liveness.automata.scc import nontrivial_sccs


def nearest_fair_scc(product: Product, fair: FairnessMasks) -> tuple[int, frozenset[int]] | None:
    """Return the nearest node on a fair accepting cycle, and an SCC that contains it.

    A cycle through all edges of the SCC is accepting and fair. SCCs that cannot have a nearer node
    are skipped.

    Cost: linear in the product, plus as much again for each strong fairness constraint that forces
    a decomposition.
    """
    best: tuple[int, frozenset[int]] | None = None
    for maximal_scc in product.accepting_sccs:
        worklist = [maximal_scc]
        while worklist:
            nodes = worklist.pop()
            nearest = min(nodes)
            if best is not None and best[0] <= nearest:
                continue
            scc = frozenset(nodes)
            if not product.is_accepting(scc):
                continue
            missing = _unsatisfied_fairness(product, fair, scc)
            # No cycle in this SCC takes the missing constraints. It is fair to a strong one only if
            # it avoids the states that enable it; a weak one is enabled everywhere, which leaves
            # nothing.
            remaining = frozenset(n for n in scc if not fair.enabled(product.state(n)) & missing)
            if remaining == scc:
                best = nearest, scc
            else:
                worklist += nontrivial_sccs(remaining, product.successors)
    return best


def sample_nodes(scc: frozenset[int], size: int) -> list[int]:
    """Return at most `size` evenly spaced nodes of an SCC."""
    return sorted(scc)[:: -(-len(scc) // size)]


def _unsatisfied_fairness(product: Product, fair: FairnessMasks, scc: frozenset[int]) -> int:
    """Return the constraints that the SCC never takes, less the weak ones it ever disables."""
    missing = fair.all_constraints
    for node in scc:
        if not missing & fair.weak:
            break
        missing &= ~(fair.weak & ~fair.enabled(product.state(node)))
    for node in scc:
        if not missing:
            break
        for target in product.successors(node):
            if target in scc:
                missing &= ~fair.taken(product.state(node), product.state(target))
    return missing
