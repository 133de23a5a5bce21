"""Büchi emptiness check under fairness: find a lasso that violates an LTL formula."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.fair_scc import nearest_fair_scc, sample
from modelcheck.explicit.liveness.automata.fairness import FairnessMasks, fairness_masks
from modelcheck.explicit.liveness.automata.graph import FairGraph, LabelledGraph, StateLasso
from modelcheck.explicit.liveness.automata.lasso import lasso_in_scc
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.automata.product import Product
from modelcheck.explicit.liveness.automata.stems import StemDag, shortest_stems
from modelcheck.semantics.ltl.formula import Formula
from modelcheck.semantics.ltl.lasso import Fairness


class EmptinessCheck:
    """The search for runs that break one formula.

    The steps are explored once, as far as they must be, however often runs are asked for.  Where
    `steps` raises, it may be asked again; a search that is interrupted elsewhere may not.
    """

    def __init__(self, formula: Formula, steps: LabelledGraph) -> None:
        """Begin where runs do."""
        self._product = Product(BuchiAutomaton(negate(formula)), steps)

    def fair_run(
        self, fair: FairnessMasks, rests: Callable[[int], bool] | None = None
    ) -> StateLasso | None:
        """Give a run that breaks the formula and is fair to these sets, or `None` if none does.

        `rests` says of a state whether a run may end there; by itself, that is where no step of the
        sets begins.
        """
        product, may_end = self._product, rests or fair.rests
        ends, after = list[int](), 0
        for node in product.ends():
            if ends and node >= after:
                break
            if may_end(product.state(node)):
                ends.append(node)
                after = product.levels(node)[-1]
        if ends:
            stem = product.stem(ends[0])
            return StateLasso(tuple(map(product.state, stem)), len(stem) - 1, tuple(ends))
        found = nearest_fair_scc(product, fair)
        return None if found is None else lasso_in_scc(product, fair, *found)

    def fair_states(
        self, fair: FairnessMasks, rests: Callable[[int], bool], size: int
    ) -> list[int] | None:
        """Return up to `size` states in which a run of `fair_run` may stay, without building it."""
        product = self._product
        end = next(filter(rests, map(product.state, product.ends())), None)
        if end is not None:
            return [end]
        found = nearest_fair_scc(product, fair)
        return None if found is None else [*map(product.state, sample(found[1], size))]

    def bad_prefix(self, cut_labels: Callable[[int], Iterable[int]]) -> list[int] | None:
        """Return a shortest bad prefix but for its last step: see `Product.universal_stem`."""
        return self._product.universal_stem(cut_labels)

    def way_in(self, run: StateLasso, is_fault: Callable[[int, int], bool]) -> StemDag:
        """Give the ways into the loop of a run, or to its end; `is_fault` as for `way_in`."""
        return shortest_stems(self._product, self._product.levels(run.ends[0]), run.ends, is_fault)


def find_lasso(formula: Formula, kinds: Fairness, graph: FairGraph) -> StateLasso | None:
    """Give a fair run for which the formula is false, or `None` if there is none.

    A run that ends is preferred, and has no more steps than any other that ends.  One that does not
    has a short way to a short loop, though there may be a shorter one.
    Cost: linear in the steps of the graph times the states of the formula's automaton; for each
    strong set that is in the way, as much again.
    """
    return EmptinessCheck(formula, graph).fair_run(fairness_masks(kinds, graph))
