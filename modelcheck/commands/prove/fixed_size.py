"""Prove claims by k-induction, with every sort at its declared size.

Integer parameters may be symbolic.  Houdini proves the lemmas together, and then each claim is
proved from them and from the claims before it.

`command` calls `prove_at_fixed_size` when there is no `--find`, and `--for-all` names no sort.

Houdini drops the candidates that are not inductive until the rest are.  An invariant becomes a
hypothesis only after its own proof, or in a joint induction with the others of its group, so no
argument is circular.  `_Prover.inductions` records the groups in order, and is the outline of the
certificate.

For example, let claim A need the lemma L, and claim B need A.  Houdini proves L.  If B is declared
first, it fails in the first round, in which A is proved; the second round proves B.  The outline is
[L], [A], [B].  The rounds end when one proves nothing new.  Claims that need each other are left
over, and get a Houdini run of their own (`_prove_mutually`).

An invariant costs no query for an action that writes nothing that it reads, counting helpers and
`possible(...)`.  This *frame rule* does not apply to step invariants, `evaluation` or certificates.
With more than 32 claims, those that need one step are proved in bulk; each other claim takes time
in proportion to the whole spec.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, replace
from functools import cache, partial
from typing import Final

from modelcheck.limits import stop_reason
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    Goal,
    InductionFailure,
    ProofContext,
    ProofResult,
    Proved,
    Refuted,
    awaited_failure,
    candidate_lemmas,
    houdini,
    is_decided,
    named_goals,
    no_error_goal,
    prove_by_induction,
    result_without_init,
    retry_induction,
)
from modelcheck.proofs.prove.assumptions.assumption_analysis import AssumptionAnalysis
from modelcheck.proofs.prove.attempt import Attempt, ProofTask
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.stored.recheck import (
    build_certificate,
)
from modelcheck.proofs.prove.verdicts import keep_violations
from modelcheck.proofs.smt.cancellation import (
    CANCELLATIONS,
    translate_z3_errors,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import (
    InductionProof,
)
from modelcheck.results.verdict import PropertyResult, Reason
from modelcheck.source.frozen import frozen

_MANY_GOALS: Final = 32
"""With more goals, 1-induction is exhausted before any goal gets a query of its own."""


def prove_at_fixed_size(task: ProofTask) -> Attempt:
    """Prove the selected claims; at a limit or after Ctrl-C, return the proofs so far.

    Raises: as `encode_spec` does.
    """
    task.report("encoding the spec")
    base = encode_spec(task.spec, task.request.for_all, task.proof_deadline)
    prover, goals = _Prover(task, {**task.refuted}), task.placeholder_goals
    violations: Mapping[str, PropertyResult] = {}
    analysis = stopped = None
    context = base
    try:
        with translate_z3_errors(task.deadline.is_out_of_memory):
            violations = task.find_violated_lemmas()
            keep_violations(task, Attempt(violations=violations))
            goals = named_goals(base.system, {goal.name for goal in goals}.difference(violations))
            candidates = tuple(x for x in candidate_lemmas(base.system) if x.name not in violations)
            task.report("proving the lemmas")
            context, obstacle = prover.prove_lemmas(base, candidates)
            analysis = AssumptionAnalysis(task.spec, context, candidates, task.request.k)
            task.report("proving the claims")
            prover.prove_claims(context, candidates, goals, obstacle)
            prover.explain_failures(context, goals)
    except CANCELLATIONS as error:
        stopped = stop_reason(error)
        for name in context.known_names:  # Houdini's lemmas, which may not have had their turn
            prover.proofs.setdefault(name, Proved(1, tuple(sorted(context.known_names - {name}))))
    unfinished = Unknown(stopped or Reason.INTERRUPTED, "")
    proofs = [(goal, prover.proofs.get(goal.name, unfinished)) for goal in goals]
    attempt = Attempt(
        proofs, violations, stopped, assumption_analysis=analysis, formulas=[base.system]
    )
    return task.certify(attempt, prover.inductions, partial(build_certificate, task.spec, base))


@frozen(eq=False)
class _Prover:
    """Orders the inductions, and records each as it succeeds, so that cancellation loses none."""

    task: ProofTask
    proofs: dict[str, ProofResult]
    inductions: list[InductionProof] = field(default_factory=list)
    """The outline of a certificate: each induction assumes only those before it."""

    def prove_lemmas(
        self, context: ProofContext, candidates: Iterable[Goal]
    ) -> tuple[ProofContext, Unknown | None]:
        """Return a context with the inductive lemmas, and any reason not to try the claims."""
        if vacuous := result_without_init(context):
            # Every lemma and claim would hold vacuously; the proof of `evaluation` reports why.
            self.proofs[EVALUATION] = prove_by_induction(context, no_error_goal(context.system), 1)
            return context, vacuous
        inductive, unknown = houdini(context, candidates)
        if inductive:
            self.inductions.append(InductionProof(tuple(goal.name for goal in inductive), 1))
        if unknown is not None and unknown.reason is Reason.UNKNOWN:
            unknown = None  # the claims may be easier to decide than the lemmas together
        return replace(context, invariants=inductive), unknown

    def prove_claims(
        self,
        context: ProofContext,
        candidates: Sequence[Goal],
        goals: Sequence[Goal],
        unknown: Unknown | None,
    ) -> None:
        """Prove the selected goals, at first from the lemmas alone; or give them `unknown`."""
        names = self.task.request.properties
        wanted = [goal for goal in goals if not names or goal.name in names]
        all_goals = [*wanted, *(goal for goal in goals if names and goal.name not in names)]
        if unknown is None and len(wanted) > _MANY_GOALS:
            context = self._prove_in_bulk(context, candidates, all_goals)
        known = context.known_names
        lemmas_need_claims = unknown is None and any(goal.name not in known for goal in candidates)
        # A lemma that Houdini dropped may be inductive together with the claims.  Try that first,
        # since the claims may need the lemma in turn.
        if lemmas_need_claims:
            self._prove_mutually(context, candidates, all_goals)
        context = self._prove_sequentially(context, wanted, unknown)
        if not all(isinstance(self.proofs[goal.name], Proved) for goal in wanted):
            # Unselected claims get an induction of their own only now, to serve as lemmas.
            context = self._prove_sequentially(context, all_goals, unknown)
            if unknown is None and not lemmas_need_claims:
                self._prove_mutually(context, candidates, all_goals)

    def explain_failures(self, context: ProofContext, goals: Sequence[Goal]) -> None:
        """Replace each counterexample to induction by one that satisfies the dropped lemmas too."""
        proofs = {**self.proofs}
        failed = {x.name: x for x in goals if isinstance(proofs.get(x.name), InductionFailure)}
        invariants = _invariants_among(goals)
        proved = [goal for goal in invariants if isinstance(proofs.get(goal.name), Proved)]
        context = replace(context, invariants=(*context.invariants, *proved))

        @cache
        def retry(name: str, k: int = self.task.request.k) -> ProofResult:
            if others := [goal for goal in invariants if goal.name in failed and goal.name != name]:
                return retry_induction(context, failed[name], k, others)
            return proofs[name]

        for name in failed:
            # Mutual induction has one step, so over `k` steps, claims may wait for each other.
            failure = awaited_failure(name, retry) or awaited_failure(name, partial(retry, k=1))
            self.proofs[name] = failure or proofs[name]

    def _prove_in_bulk(
        self, context: ProofContext, candidates: Iterable[Goal], all_goals: Sequence[Goal]
    ) -> ProofContext:
        """Prove the claims that need only 1-induction, alone or mutually.

        A failed attempt at k-induction encodes the whole system again, and so does each induction
        of a certificate.  Hence the invariants form one induction, and the step claims another.
        """
        context, first = context.with_shared_solvers(), len(self.inductions)
        known = context.known_names
        for goal in all_goals:
            is_open = not goal.over_steps and goal.name not in known
            if is_open and context.is_one_step_inductive(goal):
                context = self._record_induction(context, (goal,))
                self._merge_inductions(first)
        context = self._record_induction(
            context, _mutually_inductive(context, candidates, all_goals)
        )
        self._merge_inductions(first)
        first, names = len(self.inductions), tuple(goal.name for goal in context.invariants)
        for goal in all_goals:
            if goal.over_steps and context.is_one_step_inductive(goal):
                self.inductions.append(InductionProof((goal.name,), 1))
                self.proofs[goal.name] = Proved(1, names)
                self._merge_inductions(first)
        return context

    def _merge_inductions(self, first: int) -> None:
        """Replace the 1-inductions from index `first` on by a joint one, which they imply."""
        claims = tuple(name for induction in self.inductions[first:] for name in induction.claims)
        if claims:
            self.inductions[first:] = [InductionProof(claims, 1)]

    def _record_induction(self, context: ProofContext, proved: tuple[Goal, ...]) -> ProofContext:
        """Record a joint 1-induction of invariants, and return a context that assumes them."""
        if proved:
            self.inductions.append(InductionProof(tuple(goal.name for goal in proved), 1))
        context = replace(context, invariants=(*context.invariants, *proved))
        known = context.known_names
        for goal in proved:
            self.proofs[goal.name] = Proved(1, tuple(sorted(known - {goal.name})))
        return context

    def _prove_mutually(
        self, context: ProofContext, candidates: Iterable[Goal], all_goals: Sequence[Goal]
    ) -> None:
        """Prove the remaining claims and lemmas by mutual induction."""
        inductive = _mutually_inductive(context, candidates, all_goals)
        if inductive:
            self._prove_sequentially(self._record_induction(context, inductive), [*all_goals], None)

    def _prove_sequentially(
        self, context: ProofContext, wanted: list[Goal], unknown: Unknown | None
    ) -> ProofContext:
        """Prove goals one at a time until no progress is made, assuming each once proved."""
        results, context = self.proofs, context.with_shared_solvers()
        known = context.known_names
        # A goal is assumed only after its own proof, so no argument is circular.  A proof may
        # strengthen the hypotheses of the goals that failed before it, hence the repetition.  A
        # refuted goal is not tried again: a timeout would overwrite its counterexample.
        while True:
            undecided = [goal for goal in wanted if not is_decided(results.get(goal.name))]
            for goal in undecided:
                if goal.name in known:
                    results[goal.name] = Proved(1, tuple(sorted(known - {goal.name})))
                    continue
                if unknown is not None:
                    results.setdefault(goal.name, unknown)
                    continue
                proof = results[goal.name] = prove_by_induction(context, goal, self.task.request.k)
                if isinstance(proof, Refuted):
                    keep_violations(self.task, Attempt([(goal, proof)]))
                if isinstance(proof, Proved):
                    self.inductions.append(InductionProof((goal.name,), proof.k))
                if isinstance(proof, Proved) and not goal.over_steps:
                    context = replace(context, invariants=(*context.invariants, goal))
                    known.add(goal.name)
            unproved = [goal for goal in undecided if not isinstance(results[goal.name], Proved)]
            # A round without a new proof leaves the hypotheses as they were.
            if not unproved or len(unproved) == len(undecided) or context.deadline.has_expired:
                return context


def _invariants_among(goals: Iterable[Goal]) -> list[Goal]:
    return [goal for goal in goals if not goal.over_steps and goal.name != EVALUATION]


def _mutually_inductive(
    context: ProofContext, candidates: Iterable[Goal], goals: Iterable[Goal]
) -> tuple[Goal, ...]:
    """Return the largest mutually inductive set of the lemmas and invariants not yet proved."""
    known = context.known_names
    claims = _invariants_among(goals)
    rest = {goal.name: goal for goal in (*candidates, *claims) if goal.name not in known}
    return houdini(context, rest.values())[0]
