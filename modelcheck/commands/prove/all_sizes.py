"""Prove claims for sorts of every size, and with `--find` adopt the lemmas that a search proposes.

`command` calls `prove_for_all_sizes` when `--for-all` names a sort, or leaves a collection without
a bound (`is_first_order`).  Without `--find`, `ParameterizedProver` does all the work.  With it,
there are three stages:

1. Try the spec's own lemmas, and search the declared size for violations of the open claims,
   also with each constant at 0 and -1.  No lemma is sought for a claim that none can help.
2. Let `find/all_sizes_search.py` submit candidates, for safety before any temporal claim is tried.
   A `Trial` is one run of the induction with some candidates.  The best one is the result.
3. Let `TrialProof` paste the lemmas that the trial needed into the spec, and prove that spec.  If
   the trial has proved a claim from 3 of its 40 candidates, the user sees those 3.

Each stage extends an `Attempt`, an immutable record of findings that `verdicts` makes a result of.

A limit can end any stage by an exception.  So each stage also *records* in the task what it has
decided, and a claim that the limit leaves open gets the latest recorded verdict.  Records are read
nowhere here, and each is judged alone: a missing one can lose a verdict, but not make a false one.
`test_a_proof_stopped_in_any_phase_keeps_its_verdicts` tests this.

Throughout, `plain` is the prover of the spec as the user wrote it, without inferred lemmas.  A
prover keeps the runs of `prove_safety` and `prove`, so a second call of either costs nothing.

Tests: test_unbounded_proofs.py, test_inferred_lemmas.py and test_settled_verdicts.py, all in
tests/unit/proofs.
"""

from __future__ import annotations

from collections.abc import Container
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from modelcheck.commands.prove.induction_attempts import (
    record_proofs,
    with_evidence,
)
from modelcheck.commands.prove.trial_proofs import TrialProof
from modelcheck.limits import Deadline, stop_reason
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.solving.certificate_obligations import proof_outline
from modelcheck.proofs.find.all_sizes_search import search_lemmas, search_with_liveness
from modelcheck.proofs.find.lemma_trials import LemmaTrials, Trial
from modelcheck.proofs.one_size.induction.k_induction import (
    Goal,
    ProofResult,
    Refuted,
    is_decided,
)
from modelcheck.proofs.prove.assumptions.missing_bounds import (
    sufficient_bounds,
    violations_below_bounds,
)
from modelcheck.proofs.prove.attempt import TIME_SHARE_DIVISOR, Attempt, ProofTask
from modelcheck.proofs.prove.explanation.claim_results import explain_claims
from modelcheck.proofs.prove.explicit.counterexamples import (
    assumptions_hold,
)
from modelcheck.proofs.prove.loop_form import choose_loop_form
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_inferred_lemmas
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    with_inferred_lemmas,
)
from modelcheck.proofs.smt.cancellation import (
    CANCELLATIONS,
    time_share,
    translate_z3_errors,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import (
    InferredLemma,
    LowerBound,
)
from modelcheck.results.verdict import Reason
from modelcheck.source.quoting import quote_names

_OUT_OF_TIME_NOTE: Final = "the search for lemmas ran out of time; allow more with `--time`"


class _SearchOutcome(NamedTuple):
    """What stages 1 and 2 have found."""

    attempt: Attempt
    """Has no proved claim.  Its `violations` refute claims at the declared size, and its `proofs`
    at other sizes.  Its `lemmas` are reported if stage 3 is cancelled."""
    best: Trial
    untried: tuple[InferredLemma, ...] = ()
    """The candidates of a trial that ran out of time, if claims are still open."""


def prove_for_all_sizes(task: ProofTask) -> Attempt:
    """Prove the claims by mutual induction, with the sorts in `for_all` at every size.

    Raises: `ConfigError` as `ParameterizedProver` does; `KeyboardInterrupt`.
    """
    request = task.request
    attempt = Attempt(violations=task.find_violated_lemmas())
    initial = ParameterizedProver(
        task.spec,
        request.for_all,
        task.proof_deadline,  # This leaves a few seconds of `task.deadline` for the report.
        for_certificate=request.wants_certificate,
        refuted=task.refuted,
        selected=request.properties,
        proves_liveness=request.liveness,
    )
    # If a limit ends the block, the handler reports `attempt` and `untried` as they are then.
    untried: tuple[InferredLemma, ...] = ()
    try:
        with translate_z3_errors(task.deadline.is_out_of_memory):
            plain = _try_own_lemmas(task, initial, attempt)
            if request.find and plain.stopped is not Reason.INTERRUPTED:
                attempt, best, untried = _find_best_trial(task, plain, attempt)
                if attempt.is_abandoned:
                    return attempt
                attempt, final = TrialProof(task, plain, best).adopt(attempt)
                omitted = _refuted_or_inferred(attempt)
            else:
                record_proofs(task, plain.prove(), attempt)
                final, omitted = plain, set[str]()
            task.report("explaining the results")
            proofs, needs = explain_claims(final, omitted, task.notes.append)
            bounds = {**attempt.missing_bounds, **sufficient_bounds(final)}
    except CANCELLATIONS as error:
        return _with_candidates(task, attempt, untried).abandon(stop_reason(error))
    explained = replace(
        attempt, proofs=(*attempt.proofs, *proofs), needs=needs, missing_bounds=bounds
    )
    return _with_candidates(task, _finish(task, final, explained), untried)


def _try_own_lemmas(
    task: ProofTask, prover: ParameterizedProver, attempt: Attempt
) -> ParameterizedProver:
    """Start stage 1: record the proofs of safety, and return the prover that has made them."""
    task.report("trying the spec's own lemmas" if task.request.find else "proving the claims")
    record = partial(record_proofs, task, attempt=attempt)
    plain = choose_loop_form(prover, record, seeks_lemmas=task.request.find)
    record(plain.prove_safety())
    return plain


def _refuted_or_inferred(attempt: Attempt) -> set[str]:
    """Return the claims and lemmas that need no explanation after stage 3."""
    refuted_at_other_sizes = (goal.name for goal, _ in attempt.proofs)
    inferred = (lemma.name for lemma in attempt.lemmas)
    return {*attempt.violations, *refuted_at_other_sizes, *inferred}


def _finish(task: ProofTask, final: ParameterizedProver, explained: Attempt) -> Attempt:
    """Add the formulas for the cross-check, and the certificate."""
    complete = with_evidence(final.prove(), explained)
    task.record(complete)
    certified = _with_certificate(task, final, complete)
    if certified.stopped is not None:
        return certified
    return _without_unneeded_lemmas(task, certified)


def _with_certificate(task: ProofTask, prover: ParameterizedProver, attempt: Attempt) -> Attempt:
    """Add the certificate, if one is wanted.  It carries the source of the inferred lemmas."""
    outline = proof_outline(prover.conditions, prover.prove().results)
    attempt = task.certify(attempt, outline, partial(build_parameterized_certificate, prover))
    if attempt.certificate is not None:
        methods = [lemma.method for lemma in attempt.lemmas]
        certificate = with_inferred_lemmas(attempt.certificate, task.spec, methods)
        attempt = replace(attempt, certificate=certificate)
    return attempt


def _with_candidates(
    task: ProofTask, attempt: Attempt, candidates: tuple[InferredLemma, ...]
) -> Attempt:
    """Report the candidates that there was no time to try too, as a start for the user."""
    taken = {text for lemma in attempt.lemmas for text in (lemma.name, lemma.condition)}
    if new := [lemma for lemma in candidates if taken.isdisjoint((lemma.name, lemma.condition))]:
        with suppress(InvalidLemmaError):
            lemmas = (*attempt.lemmas, *new)
            add_inferred_lemmas(task.spec, lemmas)  # This raises if they cannot be pasted.
            note = f"{attempt.note}; unproved lemmas: the last {len(new)} of {len(lemmas)}"
            return replace(attempt, lemmas=lemmas, note=note)
    return attempt


def _without_unneeded_lemmas(task: ProofTask, attempt: Attempt) -> Attempt:
    """Move undecided lemmas of the spec to a note, if every selected claim is decided.

    Without `--find`, they must all lack an encoding: the user can repair any other.
    """
    undecided = {
        goal.name: proof
        for goal, proof in attempt.proofs
        if not is_decided(proof) and goal.name not in attempt.violations
    }
    is_claim_open = not undecided.keys().isdisjoint(task.selected_names)
    # With `--property`, the report has only the named claims anyway.
    if task.request.properties or not undecided or is_claim_open:
        return attempt
    if not task.request.find and not all(map(_lacks_encoding, undecided.values())):
        return attempt
    proofs = [(goal, proof) for goal, proof in attempt.proofs if is_decided(proof)]
    # This replaces any note of stage 2, which is about claims that are no longer open.
    note = f"not proved, and not needed: {quote_names(undecided)}"
    return replace(attempt, proofs=proofs, note=note)


def _lacks_encoding(proof: ProofResult) -> bool:
    return isinstance(proof, Unknown) and proof.reason is Reason.NOT_ENCODABLE


def _find_best_trial(
    task: ProofTask, plain: ParameterizedProver, attempt: Attempt
) -> _SearchOutcome:
    """Finish stage 1, and run stage 2 if it leaves claims open."""
    hopeless = plain.queries.claims_that_no_lemma_helps()
    claims = tuple(name for name in task.selected_names if name not in hopeless)
    trial = Trial(claims, lemmas=(), results=plain.prove_safety().results)
    if {*trial.open_claims} <= {*plain.temporal_names}:  # safety is settled
        run = plain.prove()
        record_proofs(task, run, attempt)
        trial = replace(trial, results=run.results)
    if trial.open_claims and assumptions_hold(task.spec):
        search = task.search(trial.open_claims, task.proof_deadline)
        attempt = replace(attempt, violations={**attempt.violations, **search.violations})
    trial = _without_claims(trial, attempt.violations)
    # These are left to the final proof, whose explanation refutes them at the solver's sizes.
    induction = plain.prove_safety().induction
    trial = _without_claims(trial, {*filter(induction.fails_at_start, trial.open_claims)})
    refuted: dict[str, Refuted] = {}
    bounds: dict[str, tuple[LowerBound, ...]] = {}
    for name, refutation, bound in violations_below_bounds(plain, trial.open_claims):
        refuted[name], bounds[name] = refutation, (bound,)
    refutations = task.with_goals(refuted)
    task.record(Attempt(proofs=refutations, missing_bounds=bounds))
    outcome = _SearchOutcome(attempt, _without_claims(trial, refuted))
    if outcome.best.open_claims:
        outcome = _search_for_lemmas(task, plain, attempt, outcome.best)
    proofs = (*refutations, *outcome.attempt.proofs)
    return outcome._replace(attempt=replace(outcome.attempt, proofs=proofs, missing_bounds=bounds))


def _without_claims(trial: Trial, names: Container[str]) -> Trial:
    return replace(trial, claims=tuple(name for name in trial.claims if name not in names))


def _search_deadline(task: ProofTask, open_claim_count: int) -> Deadline:
    """Return the end of stage 2: a share of `--time` that leaves some for stage 3, or a budget."""
    deadline = time_share(task.proof_deadline, 1 - 1 / TIME_SHARE_DIVISOR)
    if deadline.can_expire:
        return deadline
    return deadline.with_processor_budget(budgets.LEMMAS_PER_CLAIM_S * open_claim_count)


def _search_for_lemmas(
    task: ProofTask, plain: ParameterizedProver, attempt: Attempt, trial: Trial
) -> _SearchOutcome:
    """Run stage 2, to improve on `trial`.  Any limit but that on time abandons the attempt."""
    deadline = _search_deadline(task, len(trial.open_claims))
    refuted: dict[str, Refuted] = {}  # The search adds the claims that fail at a sampled size.
    # The search submits candidates to `trials`, whose `best` outlasts an exception.
    trials = LemmaTrials(
        task.spec,
        plain.names,
        trial.claims,
        deadline,
        task.report,
        best=trial,
        loop_form=plain.choices.loop_form,
        seed=task.request.seed,
        unexcluded=task.unexcluded,
    )
    try:
        with translate_z3_errors(deadline.is_out_of_memory):
            if plain.temporal_names:
                search_with_liveness(trials, plain, refuted)
            else:
                search_lemmas(trials, refuted)
    except CANCELLATIONS as error:
        if (reason := stop_reason(error)) is not Reason.TIME:
            attempt = replace(attempt, lemmas=trials.best.inductive)
            return _SearchOutcome(attempt.abandon(reason), trials.best)
        trials.is_out_of_time = True  # Only `search_with_liveness` raises this.
    finally:
        # However the search ends, keep its refutations and its proofs.  The report needs only a
        # goal's name, so the formula is a placeholder.
        refutations = [(Goal(name, formula=True), proof) for name, proof in refuted.items()]
        task.record(Attempt(proofs=refutations))
        TrialProof(task, plain, trials.best).record()
    task.report("checking the final proof")
    attempt = replace(attempt, proofs=refutations, lemmas=trials.best.inductive)
    if not trials.best.open_claims:
        return _SearchOutcome(attempt, trials.best)
    if not trials.is_out_of_time:
        return _SearchOutcome(replace(attempt, note=trials.note), trials.best)
    note = "; ".join(filter(None, (trials.note, _OUT_OF_TIME_NOTE)))
    return _SearchOutcome(replace(attempt, note=note), trials.best, trials.unfinished)
