"""Refute the claims that hold only because the declared quotas are small.

A *quota* is a parameter with an integer for each element of a sort, as in `K = each(Node, (1, 1))`,
and a proof covers any such integers.  "A node sends at most once" may hold only because `K` is 1.
`refuted_by_larger_quotas` finds that out before the proof, with one node and a quota of 2.

A refuted claim is neither tried nor assumed, so nothing here can make a false proof.

Other searches for counterexamples use the declared quota, cut or repeated to fit the size.  Every
trace is replayed on the class as it is written.

Tests: `tests/unit/proofs/test_proof_form.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.parameters.symbolic_parameters import UnboundedSorts
from modelcheck.proofs.one_size.induction.k_induction import Refuted
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.results.verdict import Violated
from modelcheck.runner.spec_loading import PreparedSpec

LARGER_QUOTA: Final = 2
"""The least quota with which an element can act twice."""


def refuted_by_larger_quotas(
    spec: PreparedSpec, unbounded: UnboundedSorts, names: Collection[str], deadline: Deadline
) -> Mapping[str, Refuted]:
    """Return the claims among `names` that a brief search refutes with one element in each sort."""
    if not (quotas := unbounded.arbitrary.quotas):
        return {}
    # A sort in `unbounded.sizes` has a size that is computed from other parameters.
    sizes = {name: 1 for name in unbounded.sorts if name not in unbounded.sizes}
    sizes |= dict.fromkeys(quotas, LARGER_QUOTA)
    if not names or (small := counterexamples.try_instantiate_spec(spec, sizes)) is None:
        return {}
    max_states = counterexamples.PYTHON_SEARCH_STATES
    search = counterexamples.find_counterexamples(small, names, deadline, max_states)
    return {
        name: Refuted(result.verdict.trace, sizes)
        for name, result in search.violations.items()
        if isinstance(result.verdict, Violated)
    }
