"""Find a fair accepting SCC by recursive SCC decomposition (Streett emptiness)."""

from __future__ import annotations

from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.explicit.liveness.automata.product import Product
from modelcheck.explicit.liveness.automata.scc import nontrivial_sccs


def nearest_fair_scc(product: Product, fair: FairnessMasks) -> tuple[int, frozenset[int]] | None:
    """Give the nearest node on an accepted fair loop, and a part that a loop may go all around.

    A loop through all ways of the part is accepted and fair.  Parts are looked at one by one, as
    long as they may have a nearer node.
    Cost: linear in the product; for each strong set that is in the way, once more.
    """
    best: tuple[int, frozenset[int]] | None = None
    for whole in product.parts:
        left = [whole]
        while left:
            nodes = left.pop()
            nearest = min(nodes)
            if best is not None and best[0] <= nearest:
                continue
            part = frozenset(nodes)
            if not product.bears_all(part):
                continue
            missing = _unsatisfied_fairness(product, fair, part)
            # A loop in this part takes no step of the missing sets.  It is fair to strong ones only
            # where they are impossible; weak ones are possible everywhere, which leaves nothing.
            kept = frozenset(n for n in part if not fair.possible(product.state(n)) & missing)
            if kept == part:
                best = nearest, part
            else:
                left += nontrivial_sccs(kept, product.ways)
    return best


def sample(part: frozenset[int], size: int) -> list[int]:
    """Return at most `size` evenly spaced nodes of an SCC."""
    return sorted(part)[:: -(-len(part) // size)]


def _unsatisfied_fairness(product: Product, fair: FairnessMasks, part: frozenset[int]) -> int:
    """Give the sets that no step in a part is in, without the weak ones that it need not take."""
    missing = fair.sets
    for node in part:
        if not missing & fair.weak:
            break
        missing &= ~(fair.weak & ~fair.possible(product.state(node)))
    for node in part:
        if not missing:
            break
        for target in product.ways(node):
            if target in part:
                missing &= ~fair.taken(product.state(node), product.state(target))
    return missing
