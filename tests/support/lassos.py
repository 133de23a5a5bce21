"""The emptiness check as one call, for graphs that the tests build."""

from __future__ import annotations

from modelcheck.liveness.automata.emptiness import EmptinessCheck
from modelcheck.liveness.automata.graph import FairGraph, StateLasso, fairness_masks
from modelcheck.semantics.ltl import Fairness, Formula


def find_lasso(formula: Formula, kinds: Fairness, graph: FairGraph) -> StateLasso | None:
    """Return a fair lasso that violates the formula, or `None` if there is none."""
    return EmptinessCheck(formula, graph).find_fair_lasso(fairness_masks(kinds, graph))
