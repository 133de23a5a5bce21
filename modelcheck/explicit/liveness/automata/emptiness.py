"""Büchi emptiness check under fairness: find a lasso that violates an LTL formula."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.fair_scc import nearest_fair_scc, sample_nodes
from modelcheck.explicit.liveness.automata.fairness import FairnessMasks, fairness_masks
from modelcheck.explicit.liveness.automata.graph import FairGraph, LabelledGraph, StateLasso
from modelcheck.explicit.liveness.automata.lasso import lasso_in_scc
from modelcheck.explicit.liveness.automata.lasso_stems import StemDag, shortest_stems
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.automata.product import Product
from modelcheck.semantics.ltl.formula import Formula
from modelcheck.semantics.ltl.lasso import Fairness


class EmptinessCheck:
    """Searches for lassos that violate one formula.

    The product is explored lazily and only once, however many queries are made. A query may be
    retried after `graph` raises, but not after an interrupt elsewhere.
    """

    def __init__(self, formula: Formula, graph: LabelledGraph) -> None:
        self._product = Product(BuchiAutomaton(negate(formula)), graph)

    def find_fair_lasso(
        self, fair: FairnessMasks, may_stutter: Callable[[int], bool] | None = None
    ) -> StateLasso | None:
        """Return a lasso that violates the formula and is fair to `fair`, or `None`.

        `may_stutter` says whether an execution may end in a state. By default it may where none of
        the constraints is enabled.
        """
        product, may_end = self._product, may_stutter or fair.may_stutter
        ends, after = list[int](), 0
        for node in product.stutter_accepting_nodes():
            if ends and node >= after:
                break
            if may_end(product.state(node)):
                ends.append(node)
                after = product.level_starts(node)[-1]
        if ends:
            stem = product.stem(ends[0])
            return StateLasso(tuple(map(product.state, stem)), len(stem) - 1, tuple(ends))
        return self.find_fair_cycle(fair)

    def find_fair_cycle(self, fair: FairnessMasks) -> StateLasso | None:
        """Return a lasso as in `find_fair_lasso`, but only one that does not stutter."""
        fair_scc = nearest_fair_scc(self._product, fair)
        return None if fair_scc is None else lasso_in_scc(self._product, fair, *fair_scc)

    def fair_states(
        self, fair: FairnessMasks, may_stutter: Callable[[int], bool], size: int
    ) -> list[int] | None:
        """Return up to `size` states of the cycle's SCC, without building a lasso."""
        product = self._product
        end = next(filter(may_stutter, map(product.state, product.stutter_accepting_nodes())), None)
        if end is not None:
            return [end]
        fair_scc = nearest_fair_scc(product, fair)
        return None if fair_scc is None else [*map(product.state, sample_nodes(fair_scc[1], size))]

    def bad_prefix(self, cut_labels: Callable[[int], Iterable[int]]) -> list[int] | None:
        """Return a shortest bad prefix but for its last step: see `Product.universal_stem`."""
        return self._product.universal_stem(cut_labels)

    def stem_dag(self, lasso: StateLasso, is_fault: Callable[[int, int], bool]) -> StemDag:
        """Return the DAG of the shortest stems of a lasso; see `shortest_stems`."""
        return shortest_stems(
            self._product, self._product.level_starts(lasso.ends[0]), lasso.ends, is_fault
        )


def find_lasso(formula: Formula, kinds: Fairness, graph: FairGraph) -> StateLasso | None:
    """Return a fair lasso that violates the formula, or `None` if there is none.

    A lasso that ends in stuttering is preferred, and is a shortest such one. Any other has a short
    stem and a short cycle, but is not necessarily shortest.

    Cost: linear in the size of the product, plus as much again for each strong fairness constraint
    that forces a decomposition.
    """
    return EmptinessCheck(formula, graph).find_fair_lasso(fairness_masks(kinds, graph))
