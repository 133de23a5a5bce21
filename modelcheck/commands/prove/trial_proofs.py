"""Turn the best trial of a search for lemmas into a proof for all sizes.

A `Trial` is one run of the induction with some candidate lemmas.  It solves the same queries as a
proof, but does not check that the spec with those lemmas is the same at every size, or that its
axioms are consistent.  So a trial alone proves nothing.  There are two ways to make it count:

- `adopt` pastes lemmas into the spec, and proves that spec from scratch.  If the trial has proved a
  claim from 3 of its 40 candidates, the user sees those 3, and the certificate carries them.
- `record` keeps the trial in case a timeout or Ctrl-C prevents this.  If claims are left open,
  `verdicts.restore_verdicts` calls `_confirm`, which makes only the skipped checks.

Either gives an `Attempt`, an immutable record of findings.  It carries the *side conditions*
(`EncodingLimits`) of the spec with the lemmas, which withdraw a proof if the encoding may lack a
step of CPython.

`evaluation` is the built-in claim that nothing raises or exceeds a bound.  A *ranking* is the
argument for progress on which the proofs of temporal claims rest.

Tests: `test_inferred_lemmas.py` and `test_settled_verdicts.py` in `tests/unit/proofs`.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from modelcheck.commands.prove.induction_attempts import record_proofs, with_proofs
from modelcheck.limits import OVERTIME_S
from modelcheck.proofs.find.lemma_trials import Trial
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION, Proved
from modelcheck.proofs.prove.attempt import Attempt, ProofTask
from modelcheck.proofs.prove.parameterized_proofs import InductionRun, ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_inferred_lemmas
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
from modelcheck.proofs.smt.cancellation import CANCELLATIONS, translate_z3_errors
from modelcheck.results.proof import InferredLemma
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class TrialProof:
    """The proofs of a trial, which do not count yet."""

    task: ProofTask
    plain: ParameterizedProver
    """The prover of the spec without inferred lemmas."""
    trial: Trial
    """Its `inductive` lemmas are the proved candidates, and `needed_by` gives those of a claim."""

    def record(self) -> None:
        """Keep the proofs in case `adopt` is cut short.  Only then are they confirmed.

        No verdict is made of the placeholders.  They only say for which claims to call `_confirm`:
        see `test_a_trial_does_not_count_if_its_lemmas_differ_at_other_sizes`.
        """
        placeholders = [
            (goal, Proved(k=1, lemmas=()))
            for goal in self.task.placeholder_goals
            if self.trial.is_proved(goal.name)
        ]
        self.task.record_last_resort(Attempt(proofs=placeholders, confirm=self._confirm))

    def _confirm(self) -> Attempt:
        """Return the proofs if the skipped checks pass, in a few seconds beyond the time limit."""
        overtime = self.task.deadline.after_limit(min_s=OVERTIME_S, max_s=OVERTIME_S)
        attempt = Attempt()  # If a check fails or is cancelled, nothing is proved.
        with (
            suppress(ConfigError, SpecError, InvalidLemmaError, *CANCELLATIONS),
            translate_z3_errors(),
        ):
            prover = replace(
                self.plain,
                spec=add_inferred_lemmas(self.plain.spec, self.trial.inductive),
                deadline=overtime,
                for_certificate=False,
                # This solves no query about a claim, so it must not seek a new ranking.
                liveness=self.trial.ranking or self.plain.queries.liveness_hints,
            )
            run = prover.confirm(self.trial.results)
            # The side conditions must start no new search now.  So they get the task's deadline
            # instead of the overtime, and no `search_lemmas`.
            side_conditions = EncodingLimits(prover.spec, prover.names, self.task.proof_deadline)
            extended = self._with_lemmas(attempt, run, self.trial.inductive, side_conditions)
            attempt = with_proofs(self.task, run, extended)
        self.task.deadline.allow_overtime()  # for the cross-check
        return attempt

    def adopt(self, attempt: Attempt) -> tuple[Attempt, ParameterizedProver]:
        """Make the final proof.  Return the attempt with its lemmas, and the prover with its run.

        If claims are open, all inductive lemmas are kept, as a start for the user.
        Raises: as `ParameterizedProver` does.
        """
        trial = self.trial
        proved = {*trial.claims} - {*trial.open_claims}
        needed = trial.inductive if trial.open_claims else trial.needed_by(*trial.claims)
        prover = self.plain
        # The solver is heuristic, so it may fail without a lemma that its proof did not use.
        for lemmas in dict.fromkeys((needed, trial.inductive)):
            spec = add_inferred_lemmas(self.plain.spec, lemmas)
            if lemmas or trial.ranking:  # Otherwise `plain` has the results already.
                prover = self.plain.new_prover_for(spec, trial.ranking)
            run = prover.prove()
            side_conditions = EncodingLimits(
                prover.spec, prover.names, prover.deadline, self.task.limits.search_lemmas
            )
            attempt = self._with_lemmas(attempt, run, lemmas, side_conditions)
            record_proofs(self.task, run, attempt)
            if proved <= run.proved or run.stopped is not None:
                break
        if attempt.limits:
            # The explanations of the open claims come next, and may use up the time.
            attempt.limits.decide_now(prover.proved_names())
        return attempt, prover

    def _with_lemmas(
        self,
        attempt: Attempt,
        run: InductionRun,
        lemmas: tuple[InferredLemma, ...],
        side_conditions: EncodingLimits,
    ) -> Attempt:
        """Add `lemmas`, which claims use them, and the side conditions of the spec that has them.

        Requires: `run` is on that spec.
        """
        final = Trial(self.trial.claims, lemmas, run.results)
        invariants: dict[str, tuple[str, ...]] = {}
        for name in self.trial.claims:
            # The final proof of `evaluation` cites every lemma, to show that it does not raise.
            needed = (self.trial if name == EVALUATION else final).needed_by(name)
            invariants[name] = tuple(lemma.condition for lemma in needed)
        return replace(
            attempt,
            lemmas=lemmas,
            invariants=invariants,
            limits=side_conditions,
            proved_lemmas=[lemma.name for lemma in final.inductive],
        )
