"""The two kinds of evidence for a side condition: an induction, and an exhaustive search."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.engines.options import EngineOptions, Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    Goal,
    Proved,
    prove_by_induction,
)
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.results.verdict import Limits, Reason, Result
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec

_MAX_K: Final = 3
_MAX_SEARCHED_STATES: Final = 200_000


def prove_side_goal(context: k_induction.ProofContext, goal: Goal) -> k_induction.ProofResult:
    """Prove `goal` by itself, or else from the spec's inductive lemmas and invariants."""
    proof = prove_by_induction(context, goal, 1)
    if isinstance(proof, Proved | k_induction.Refuted):
        return proof
    return prove_by_induction(_with_inductive_claims(context), goal, _MAX_K)


def prove_side_goals(context: k_induction.ProofContext, goals: list[Goal], max_k: int) -> set[str]:
    """Return the names of the goals that are proved, each of which may help the others."""
    context, max_k = _with_inductive_claims(context), max(max_k, _MAX_K)
    while proved := [
        goal
        for goal in goals
        if goal.name not in context.known_names
        and isinstance(prove_by_induction(context, goal, max_k), Proved)
    ]:
        context = replace(context, invariants=(*context.invariants, *proved))
    return context.known_names


def _with_inductive_claims(context: k_induction.ProofContext) -> k_induction.ProofContext:
    claims = (claim for claim in k_induction.claim_goals(context.system) if not claim.over_steps)
    invariants, _ = k_induction.houdini(
        context, (*k_induction.candidate_lemmas(context.system), *claims)
    )
    return replace(context, invariants=(*context.invariants, *invariants))


def explores_without_error(
    spec: PreparedSpec, for_all: tuple[str, ...], deadline: Deadline, limits: Limits | None = None
) -> bool:
    """Return whether an exhaustive search of the only model shows that nothing raises.

    With symbolic parameters there are other models, so the search can only find an error.
    Raises: as `explore`.
    """
    if for_all and not counterexamples.assumptions_hold(spec):
        return False
    result = explore(spec, deadline, limits)
    return result.complete and not has_error(result) and not for_all


def explore(
    spec: PreparedSpec, deadline: Deadline, limits: Limits | None = None, only: str | None = None
) -> Result:
    """Search for errors in the steps, and in the claim `only` or else in all claims.

    Raises: `SpecError` (MC409) if the order of a search hides an error; `ConfigError` if the
    spec cannot be searched; `CancelledError`.
    """
    deadline.check_cancelled()
    # A claim is evaluated only if it is selected.
    claims = spec.loaded.module.claims
    names = {
        claim.name for claim in claims if claim.kind.is_safety or claim.kind is ClaimKind.COVER
    }
    if only is not None:
        names = {only}
    limits = limits or deadline.search_limits(_MAX_SEARCHED_STATES)
    properties = frozenset({EVALUATION, *names})
    options = Options(limits, keep_going=True, properties=properties, picks_best_traces=False)
    result = search_and_cross_check(spec, options, EngineOptions(cross_check=0))
    if result.stopped is Reason.INTERRUPTED:
        raise CancelledError(Reason.INTERRUPTED)
    return result


def has_error(result: Result) -> bool:
    """Return whether a search has found an evaluation error."""
    return any(claim.kind is ClaimKind.EVALUATION for claim in result.properties)
