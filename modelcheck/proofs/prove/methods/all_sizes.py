"""Prove claims for sorts of every size, and with `--find` adopt the lemmas that a search proposes.

`command` calls `prove_for_all_sizes` when `--for-all` names a sort, or leaves a collection without
a bound (`is_first_order`).  Without `--find`, `ParameterizedProver` does all the work.  With it,
there are three stages:

1. Try the spec's own lemmas, and search the declared size for violations of the open claims.
2. Let `find/all_sizes_search.py` submit candidates, for safety before any temporal claim is tried.
   A `Trial` is one run of the induction with some candidates.  The best one is the result.
3. Paste the lemmas that the trial needed into the spec, and prove that spec with a new prover.

If a trial proves a claim from 3 of its 40 candidates, the final proof has those 3, and they are
what the user sees and the certificate carries.  If the solver fails with only those, or claims stay
open, all inductive candidates are used and reported.  Any stage may refute a claim.

A trial solves the same queries as a proof, but does not check that the spec with its lemmas is the
same at every size, or that its axioms are consistent.  So a trial alone proves nothing.  If a limit
or Ctrl-C prevents stage 3, `_confirm_trial` makes up for these checks, and the trial's proofs stay.

A limit can end any stage by an exception.  So each stage appends what it has decided to
`task.recorded` before the next starts, and `verdicts.restore_verdicts` falls back on those entries.
An attempt with proofs must carry the formulas and the `limits` of the very run that made them,
since the cross-check and the side conditions examine those: see `_with_evidence`, `_with_lemmas`.

Throughout, `plain` is the prover of the spec as the user wrote it, without inferred lemmas.  An
`Attempt` is an immutable record of findings, which `verdicts` turns into a result.  Its `limits`
are not about time or memory: they are the *side conditions*, which withdraw a proof if the encoding
may lack a step.  `evaluation` is the built-in claim that nothing raises or exceeds a bound.  A
*ranking* is the argument for progress on which the proofs of temporal claims rest.

Tests: test_unbounded_proofs.py, test_inferred_lemmas.py and test_settled_verdicts.py, all in
tests/unit/proofs.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from modelcheck.limits import OVERTIME_S, stop_reason
from modelcheck.proofs import budgets
from modelcheck.proofs.first_order.certificate_obligations import proof_outline
from modelcheck.proofs.first_order.induction import ProvedForAllSizes
from modelcheck.proofs.induction.k_induction import (
    EVALUATION,
    Goal,
    ProofResult,
    Proved,
    Refuted,
    is_decided,
)
from modelcheck.proofs.liveness.diagnosis import describe_argument
from modelcheck.proofs.prove.assumptions.assumption_analysis import assumption_source
from modelcheck.proofs.prove.attempt import TIME_SHARE_DIVISOR, Attempt, ProofTask
from modelcheck.proofs.prove.explicit.counterexamples import (
    assumptions_hold,
)
from modelcheck.proofs.prove.find.all_sizes_search import search_lemmas, search_with_liveness
from modelcheck.proofs.prove.find.lemma_trials import LemmaTrials, Trial
from modelcheck.proofs.prove.loop_form import choose_loop_form
from modelcheck.proofs.prove.parameterized_proofs import InductionRun, ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_inferred_lemmas
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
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
from modelcheck.semantics.results.proof import (
    AssumptionNecessity,
    InferredLemma,
)
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import quote_names

_OUT_OF_TIME_NOTE: Final = "the search for lemmas ran out of time; allow more with `--time`"


class _SearchOutcome(NamedTuple):
    """What stages 1 and 2 have found."""

    attempt: Attempt
    """The refuted claims, and the lemmas to report if stage 3 is cancelled."""
    best: Trial
    untried: tuple[InferredLemma, ...] = ()
    """The candidates of a trial that ran out of time, if claims are still open."""


def prove_for_all_sizes(task: ProofTask) -> Attempt:
    """Prove the claims by mutual induction, with the sorts in `for_all` at every size.

    Raises: `ConfigError` as `ParameterizedProver` does; `KeyboardInterrupt`.
    """
    request = task.request
    attempt = Attempt(violations=task.find_violated_lemmas())
    prover = ParameterizedProver(
        task.spec,
        request.for_all,
        task.proof_deadline,
        request.wants_certificate,
        refuted=task.refuted,
        selected=request.properties,
        proves_liveness=request.liveness,
    )
    omitted: set[str] = set()  # refuted claims and inferred lemmas, which need no explanation
    untried: tuple[InferredLemma, ...] = ()
    try:
        with translate_z3_errors(task.deadline.is_out_of_memory):
            task.report("trying the spec's own lemmas" if request.find else "proving the claims")
            record = partial(_record_proofs, task, attempt=attempt)
            prover = choose_loop_form(prover, record, seeks_lemmas=request.find)
            _record_proofs(task, prover.prove_safety(), attempt)
            if request.find and prover.stopped is not Reason.INTERRUPTED:
                attempt, trial, untried = _find_best_trial(task, prover, attempt)
                if attempt.is_abandoned:
                    return attempt
                attempt, prover = _adopt_lemmas(task, prover, trial, attempt)
                omitted = {*attempt.violations, *(lemma.name for lemma in attempt.lemmas)}
                omitted |= {goal.name for goal, _ in attempt.proofs}
            else:
                _record_proofs(task, prover.prove(), attempt)
            task.report("explaining the results")
            proofs, needs = prover.prove_claims(omitted, task.notes.append)
    except CANCELLATIONS as error:
        return _with_candidates(task, attempt, untried).abandon(stop_reason(error))
    # `prove_claims` has called `prove`, so from here on that only returns the stored run.
    attempt = replace(
        _with_evidence(prover.prove(), attempt), proofs=(*attempt.proofs, *proofs), needs=needs
    )
    task.recorded.append(attempt)
    attempt = _with_certificate(task, prover, attempt)
    if attempt.stopped is None:
        attempt = _without_unneeded_lemmas(task, attempt)
    return _with_candidates(task, attempt, untried)


def _with_certificate(task: ProofTask, prover: ParameterizedProver, attempt: Attempt) -> Attempt:
    """Add the certificate, if one is wanted.  It carries the source of the inferred lemmas."""
    outline = proof_outline(prover.conditions, prover.prove().results)
    attempt = task.certify(attempt, outline, partial(build_parameterized_certificate, prover))
    if attempt.certificate is not None:
        methods = [lemma.method for lemma in attempt.lemmas]
        certificate = with_inferred_lemmas(attempt.certificate, task.spec, methods)
        attempt = replace(attempt, certificate=certificate)
    return attempt


def _with_evidence(run: InductionRun, attempt: Attempt) -> Attempt:
    """Add what the proofs of `run` rest on, for the cross-check and the report."""
    return replace(
        attempt,
        stopped=run.stopped,
        formulas=[run.induction.conditions],
        unchecked_axioms=run.unchecked_axioms,
        abstractions=run.encoding.abstractions,
        liveness=describe_argument(run.extended),
    )


def _record_proofs(task: ProofTask, run: InductionRun, attempt: Attempt) -> None:
    """Record what an induction has decided, before anything is explained."""
    task.recorded.append(_with_proofs(task, run, attempt))


def _with_proofs(task: ProofTask, run: InductionRun, attempt: Attempt) -> Attempt:
    """Add what the induction alone decides.  Which assumptions each proof needs is left open."""
    decided = {**run.encoding.unprovable} | {
        name: Proved(k=1, lemmas=tuple(sorted(result.lemmas)))
        for name, result in run.results.items()
        if isinstance(result, ProvedForAllSizes)
    }
    proofs = task.with_goals(decided)
    unknown = tuple(
        AssumptionNecessity(name, assumption_source(task.spec, name), is_needed=None)
        for name in run.induction.conditions.assumptions
    )
    needs = dict.fromkeys(decided, unknown)
    return replace(_with_evidence(run, attempt), proofs=proofs, needs=needs)


def _record_trial(task: ProofTask, plain: ParameterizedProver, trial: Trial) -> None:
    """Record a trial, as the last resort of `restore_verdicts`: confirming it takes seconds."""
    proofs = [
        (goal, Proved(k=1, lemmas=()))
        for goal in task.placeholder_goals
        if trial.is_proved(goal.name)
    ]
    # The entries are consulted from the last to the first.
    task.recorded.insert(0, Attempt(proofs, confirm=partial(_confirm_trial, task, plain, trial)))


def _confirm_trial(task: ProofTask, plain: ParameterizedProver, trial: Trial) -> Attempt:
    """Return the proofs of a trial if the checks that it has skipped pass, despite the limits."""
    deadline = task.deadline.after_limit(OVERTIME_S, OVERTIME_S)
    attempt = Attempt()  # If a check fails or is cancelled, nothing is proved.
    with suppress(ConfigError, SpecError, InvalidLemmaError, *CANCELLATIONS), translate_z3_errors():
        prover = replace(
            plain,
            spec=add_inferred_lemmas(plain.spec, trial.inductive),
            deadline=deadline,
            for_certificate=False,
            # Unlike stage 3, this solves no query about a claim, so it must not seek a new ranking.
            liveness=trial.ranking or plain.liveness_hints,
        )
        run = prover.confirm(trial.results)
        extended = _with_lemmas(task, attempt, run, trial, trial.inductive)
        # As for any proof that a limit has cut short, the side conditions start no new search.
        # So they get the original deadline instead of the overtime, and no `search_lemmas`.
        limits = EncodingLimits(prover.spec, prover.names, task.proof_deadline)
        attempt = _with_proofs(task, run, replace(extended, limits=limits))
    task.deadline.allow_overtime()  # for the cross-check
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
    note = f"not proved, and not needed: {quote_names(undecided)}"
    return replace(attempt, proofs=proofs, note=note)


def _lacks_encoding(proof: ProofResult) -> bool:
    return isinstance(proof, Unknown) and proof.reason is Reason.NOT_ENCODABLE


def _find_best_trial(
    task: ProofTask, plain: ParameterizedProver, attempt: Attempt
) -> _SearchOutcome:
    """Finish stage 1, and run stage 2 if it leaves claims open."""
    hopeless = {*plain.conditions.left_out, *plain.encoding.unprovable}  # no lemma helps these
    hopeless.update(plain.extended.unsupported)
    claims = tuple(name for name in task.selected_names if name not in hopeless)
    trial = Trial(claims, lemmas=(), results=plain.prove_safety().results)
    if {*trial.open_claims} <= {*plain.temporal_names}:  # safety is settled
        run = plain.prove()
        _record_proofs(task, run, attempt)
        trial = replace(trial, results=run.results)
    if trial.open_claims and assumptions_hold(task.spec):
        search = task.search(trial.open_claims, task.proof_deadline)
        attempt = replace(attempt, violations={**attempt.violations, **search.violations})
    unrefuted = tuple(name for name in trial.claims if name not in attempt.violations)
    trial = replace(trial, claims=unrefuted)
    if not trial.open_claims:
        return _SearchOutcome(attempt, trial)
    return _search_for_lemmas(task, plain, attempt, trial)


def _search_for_lemmas(
    task: ProofTask, plain: ParameterizedProver, attempt: Attempt, trial: Trial
) -> _SearchOutcome:
    """Run stage 2, to improve on `trial`.  Any limit but that on time abandons the attempt."""
    # The rest of the time is for the final proof.
    deadline = time_share(task.proof_deadline, 1 - 1 / TIME_SHARE_DIVISOR)
    if not deadline.can_expire:
        budget_s = budgets.LEMMAS_PER_CLAIM_S * len(trial.open_claims)
        deadline = deadline.with_processor_budget(budget_s)
    refuted: dict[str, Refuted] = {}  # The search adds the claims that fail at a sampled size.
    trials = LemmaTrials(
        task.spec,
        plain.names,
        trial.claims,
        deadline,
        task.report,
        best=trial,
        errors=task.notes,
        eliminates_loops=plain.choices.eliminates_loops,
    )
    try:
        with translate_z3_errors(deadline.is_out_of_memory):
            if plain.temporal_names:
                search_with_liveness(trials, plain, refuted)
            else:
                search_lemmas(trials, refuted)
        is_out_of_time = deadline.has_expired
    except CANCELLATIONS as error:
        if (reason := stop_reason(error)) is not Reason.TIME:
            attempt = replace(attempt, lemmas=trials.best.inductive)
            return _SearchOutcome(attempt.abandon(reason), trials.best)
        is_out_of_time = True  # the search may stop before its deadline, to try what it has found
    finally:
        # The report needs only a goal's name, so the formula is a placeholder.
        proofs = [(Goal(name, formula=True), proof) for name, proof in refuted.items()]
        task.recorded.append(Attempt(proofs))
        _record_trial(task, plain, trials.best)
    task.report("checking the final proof")
    attempt = replace(attempt, proofs=proofs, lemmas=trials.best.inductive)
    if not trials.best.open_claims:
        return _SearchOutcome(attempt, trials.best)
    if not is_out_of_time:
        return _SearchOutcome(replace(attempt, note=trials.note), trials.best)
    note = "; ".join(filter(None, (trials.note, _OUT_OF_TIME_NOTE)))
    return _SearchOutcome(replace(attempt, note=note), trials.best, trials.unfinished)


def _adopt_lemmas(
    task: ProofTask, plain: ParameterizedProver, trial: Trial, attempt: Attempt
) -> tuple[Attempt, ParameterizedProver]:
    """Run stage 3: return the attempt with the lemmas of `trial` that it needs, and their prover.

    If claims are open, all inductive lemmas are kept, as a start for the user.
    Raises: as `ParameterizedProver` does.
    """
    proved = {*trial.claims} - {*trial.open_claims}
    needed = trial.inductive if trial.open_claims else trial.needed_by(*trial.claims)
    prover = plain
    # The solver is heuristic, so it may fail without a lemma that its proof did not use.
    for lemmas in dict.fromkeys((needed, trial.inductive)):
        spec = add_inferred_lemmas(plain.spec, lemmas)
        if lemmas or trial.ranking:  # Otherwise `plain` has the results already.
            prover = replace(plain, spec=spec, liveness=trial.ranking)
        run = prover.prove()
        attempt = _with_lemmas(task, attempt, run, trial, lemmas)
        _record_proofs(task, run, attempt)
        if proved <= run.proved or run.stopped is not None:
            break
    names = prover.proved_names()
    if attempt.limits and names and EVALUATION not in names:
        # The verdicts will ask which proofs fall with `evaluation`.  Have the answer cached now,
        # since the explanations of the open claims may use up the time.
        attempt.limits.needing_evaluation(names)
    return attempt, prover


def _with_lemmas(
    task: ProofTask,
    attempt: Attempt,
    run: InductionRun,
    trial: Trial,
    lemmas: tuple[InferredLemma, ...],
) -> Attempt:
    """Add `lemmas`, which claims use them, and the limits of the spec that has them.

    Requires: `run` is on that spec.
    """
    source = run.encoding.source
    final = Trial(trial.claims, lemmas, run.results)
    invariants: dict[str, tuple[str, ...]] = {}
    for name in trial.claims:
        # The final proof of `evaluation` cites every lemma, to show that it does not raise.
        needed = (trial if name == EVALUATION else final).needed_by(name)
        invariants[name] = tuple(lemma.condition for lemma in needed)
    return replace(
        attempt,
        lemmas=lemmas,
        invariants=invariants,
        limits=EncodingLimits(
            source.spec, source.names, run.encoding.deadline, task.limits.search_lemmas
        ),
        proved_lemmas=[lemma.name for lemma in final.inductive],
    )
