"""Refute claims by brief searches of the spec with other parameters than the declared ones.

A proof for every size may fail because the claim is false with three nodes, though two are
declared.  The solver's model is no trace of the class, but it suggests those parameters.  So
`Refuter` loads the spec with three nodes and searches it.

A *quota* is a parameter with an integer for each element of a sort, such as how often it may send.

Every `Refuted` has a trace from an initial state, and the parameters with which to replay it.  The
searches have small budgets, so finding nothing proves nothing.

Tests: `tests/unit/proofs/test_failure_explanations.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache

from modelcheck.limits import Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.one_size.induction.k_induction import InductionFailure, Refuted
from modelcheck.proofs.prove.assumptions.assumption_witnesses import SMALL_SIZE
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.explicit.larger_quotas import LARGER_QUOTA
from modelcheck.proofs.prove.induction import FixedSizeProver
from modelcheck.results.verdict import Reason, Violated
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError


@dataclass(eq=False)
class Refuter:
    """Searches for violations of single claims, at most once for each choice of parameters."""

    spec: PreparedSpec
    integers: Collection[str]
    """The integer constants that the proof leaves open."""
    quotas: Collection[str]
    deadline: Deadline
    add_note: Callable[[str], None]
    """Receives a remark if a search runs out of budget."""

    def __post_init__(self) -> None:
        self._search_once = cache(self._search)

    def refute_at_sizes(self, name: str, sizes: Mapping[str, int]) -> Refuted | None:
        """Search sorts of these sizes with the declared constants, and then with larger quotas."""
        larger = {**sizes, **dict.fromkeys(self.quotas, LARGER_QUOTA)}
        return self.refute(name, sizes) or self.refute(name, larger)

    def refute(self, name: str, values: Mapping[str, int]) -> Refuted | None:
        """Return a violation of a claim, if a brief search finds one with these parameters."""
        if any(abs(values.get(integer, 0)) > SMALL_SIZE for integer in self.integers):
            return None  # such a model may be too large to search
        if (violation := self._search_once(name, **values)) is None:
            return None
        return Refuted(violation.trace, values, lasso=violation if violation.loop else None)

    def refute_initially(self, name: str, failure: InductionFailure) -> Refuted | InductionFailure:
        """Ask z3 for the choices of `@init` that violate a claim, since a search may miss them.

        `failure` shows such an initial state.  It is returned if z3 finds no trace to one.
        """
        with suppress(ConfigError):  # not every spec has an encoding at a fixed size
            if spec := counterexamples.try_instantiate_spec(self.spec, failure.values):
                # This prover is for one size, so its models are traces.
                (_, proof), *_ = FixedSizeProver(spec, self.deadline).prove_claims([name])
                if isinstance(proof, Refuted):
                    return replace(proof, values=failure.values)
        return failure

    def _search(self, name: str, /, **values: int) -> Violated | None:
        """Search one model.  `values` are keywords because `_search_once` cannot hash a dict."""
        if (spec := counterexamples.try_instantiate_spec(self.spec, values)) is None:
            return None
        deadline = self.deadline.with_processor_budget(budgets.REFUTATION_S)
        search = counterexamples.find_counterexamples(spec, [name], deadline)
        result = search.violations.get(name)
        if not result and search.stopped is Reason.TIME and not self.deadline.has_expired:
            self.add_note(counterexamples.OVER_BUDGET_NOTE)
        return result.verdict if result and isinstance(result.verdict, Violated) else None
