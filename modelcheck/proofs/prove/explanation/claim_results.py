"""Convert the outcome of an induction for all sizes into the results that the report shows.

`commands/prove/all_sizes.py` calls `explain_claims` with the final prover.  A claim that failed
gets a counterexample or a message from `failures.py`.  For a proved claim, `WitnessSearch` reports
which of the spec's assumptions it needs.

A claim becomes `Proved` here only if the induction has proved it.

Tests: `test_failure_explanations.py` and `test_assumption_witnesses.py` in `tests/unit/proofs`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import NamedTuple

from modelcheck.proofs.every_size.solving.induction import InductionResult, ProvedForAllSizes
from modelcheck.proofs.one_size.induction.k_induction import (
    Goal,
    ProofResult,
    Proofs,
    Proved,
)
from modelcheck.proofs.prove.assumptions.assumption_witnesses import WitnessSearch
from modelcheck.proofs.prove.explanation.failures import FailureExplainer
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.smt.cancellation import catch_cancellation
from modelcheck.results.proof import AssumptionNecessity, LivenessHints


class ClaimResults(NamedTuple):
    """What the report says about the claims."""

    proofs: Proofs
    """The result of each claim.  Its goal only names it: the formula is a placeholder."""
    needs: Mapping[str, tuple[AssumptionNecessity, ...]]
    """For each proved claim that is not a lemma, whether it needs each assumption."""


def explain_claims(
    prover: ParameterizedProver,
    omitted: Collection[str] = (),
    add_note: Callable[[str], None] = lambda _: None,
) -> ClaimResults:
    """Call `prover.prove`, and return the results of its selected claims that are not `omitted`.

    `add_note` receives a remark if the search for a counterexample runs out of budget.
    """
    run = prover.prove()
    explainer = make_explainer(prover, add_note)
    wanted = {*(prover.selected or run.results)}.difference(omitted)
    results = {name: result for name, result in run.results.items() if name in wanted}
    # `module.claims` has neither the temporal claims nor the built-in claim `evaluation`.
    claims = {claim.name: claim for claim in prover.spec.loaded.module.claims}
    goals = [
        Goal(name, formula=True, over_steps=name in claims and claims[name].over_steps)
        for name in results
    ]
    proofs = tuple((goal, _explain(prover, goal, results[goal.name], explainer)) for goal in goals)

    main_claims = [name for name in results if name in claims and not claims[name].lemma]
    main_claims += [name for name in prover.temporal_names if name in results]
    proved = [name for name in main_claims if isinstance(results[name], ProvedForAllSizes)]
    used_assumptions = run.induction.needed_assumptions(proved)
    unbounded = prover.encoding.source.unbounded
    search = WitnessSearch(prover.spec, prover.conditions, unbounded, prover.deadline)
    return ClaimResults(proofs, needs=search.report(used_assumptions))


def make_explainer(
    prover: ParameterizedProver, add_note: Callable[[str], None]
) -> FailureExplainer:
    """Call `prover.prove`, and return an explainer for the failures of that run."""
    induction = prover.prove().induction
    quotas = prover.encoding.source.quotas
    hints = prover.queries.liveness_hints or LivenessHints()
    return FailureExplainer(
        prover.spec, prover.names, prover.queries.rule, induction, quotas, add_note, hints
    )


def _explain(
    prover: ParameterizedProver, goal: Goal, result: InductionResult, explainer: FailureExplainer
) -> ProofResult:
    """Convert a first-order result, and explain a failure at the sizes of its model."""
    if known := prover.refuted.get(goal.name) or prover.encoding.unprovable.get(goal.name):
        return known
    if isinstance(result, ProvedForAllSizes):
        return Proved(k=1, lemmas=tuple(sorted(result.lemmas)))
    with catch_cancellation(prover.deadline):
        return explainer.explain(goal, result)
    # A limit has cancelled the explanation.  With `deadline.stopped` set, this does no search.
    return explainer.explain(goal, result)
