"""What each method of `mc prove` is given, `ProofTask`, and what it returns, `Attempt`.

`commands/prove/command.py` builds the task, a method returns the attempt, and `verdicts` turns that
into a result.  A task has two deadlines, so that a claim on which z3 uses up its time can still be
refuted by a search.  With 60 s left, z3 gets 55 s; with 8 s, it gets 6 s.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import field, replace
from itertools import takewhile
from typing import Final, TypeAlias

from modelcheck.limits import Deadline, stop_reason
from modelcheck.proofs import budgets
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    Goal,
    ProofResult,
    Proofs,
    Refuted,
)
from modelcheck.proofs.prove.assumptions.assumption_analysis import AssumptionAnalysis
from modelcheck.proofs.prove.cross_check.comparison import Formulas
from modelcheck.proofs.prove.explicit.counterexamples import (
    NOT_SEARCHED,
    CounterexampleSearch,
    assumptions_hold,
    find_counterexamples,
)
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
from modelcheck.proofs.prove.side_conditions.field_bounds import LemmaSearch
from modelcheck.proofs.smt.cancellation import (
    CANCELLATIONS,
    CancellationCheck,
    translate_z3_errors,
)
from modelcheck.results.proof import (
    AssumptionNecessity,
    Certificate,
    CounterexampleToInduction,
    InductionProof,
    InferredLemma,
    LivenessArgument,
    LowerBound,
    ReachableSet,
)
from modelcheck.results.verdict import PropertyResult, Reason, Violated
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen

TIME_SHARE_DIVISOR: Final = 4
"""The inverse of the share of the time that is reserved for a secondary search."""

Unexcluded: TypeAlias = dict[str, Callable[[Deadline], CounterexampleToInduction | None]]
"""By claim, a function that makes the counterexample to induction that no lemma has excluded."""


@frozen(eq=False)
class Attempt:
    """What a method of proof has found.  It is not yet a verdict: see `build_result`."""

    proofs: Proofs = ()
    violations: Mapping[str, PropertyResult] = field(default_factory=dict)
    """The claims and lemmas that an explicit-state search refuted before z3 saw them."""
    stopped: Reason | None = None
    """Why the work was cut short, if it was."""
    is_abandoned: bool = False
    """Whether every claim that is not refuted is undecided, whatever `proofs` says."""
    lemmas: tuple[InferredLemma, ...] = ()
    invariants: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """For each claim, the source of the inferred conditions that its proof uses."""
    needs: Mapping[str, tuple[AssumptionNecessity, ...]] = field(default_factory=dict)
    """For each claim, the assumptions that its proof needs, if the method has found that out."""
    assumption_analysis: AssumptionAnalysis | None = None
    """Otherwise, the means to find it out."""
    missing_bounds: Mapping[str, tuple[LowerBound, ...]] = field(default_factory=dict)
    """For claims that are not proved, the assumptions to suggest."""
    formulas: Sequence[Formulas] = ()
    """The encodings that the proofs trust, for the cross-check."""
    limits: EncodingLimits | None = None
    """If the proofs are about the spec with `lemmas` added, that spec and its limits."""
    proved_lemmas: Sequence[str] = ()
    """The added lemmas that are proved.  They get no verdict, but the cross-check tests them."""
    reachable_set: ReachableSet | None = None
    """If set, the invariant of every proof.  Its obligations cover the limits of the encoding."""
    unchecked_axioms: tuple[str, ...] = ()
    abstractions: tuple[str, ...] = ()
    liveness: LivenessArgument | None = None
    certificate: Certificate | None = None
    note: str | None = None
    confirm: Callable[[], Attempt] | None = None
    """If set, `proofs` are those of a trial, and only the attempt that this returns counts."""

    def abandon(self, reason: Reason) -> Attempt:
        """Return the attempt without its proofs.  Violations and lemmas are still reported."""
        return replace(self, is_abandoned=True, stopped=reason, certificate=None)


@frozen(eq=False)
class ProofTask:
    """One spec to prove, and the time to do it in."""

    spec: PreparedSpec
    request: ProveRequest
    deadline: Deadline
    """The end of all work.  Its observer receives the progress."""
    proof_deadline: Deadline
    """The end of z3's work, which leaves time to search for violations of the open claims."""
    limits: EncodingLimits
    first_search: CounterexampleSearch = NOT_SEARCHED
    """The result of the search at the declared size that precedes every method."""
    searched_names: frozenset[str] = frozenset()
    """The claims about which a later search would find out no more."""
    recorded: list[Attempt] = field(default_factory=list)
    """What each phase has decided, in case a later one is cut short: see `restore_verdicts`."""
    notes: list[str] = field(default_factory=list)
    """Remarks on searches that failed or ran out of budget.  Copies share both lists."""
    unexcluded: Unexcluded = field(default_factory=dict)
    """Where the search for lemmas has given up.  Copies share this too."""

    @staticmethod
    def start(
        spec: PreparedSpec,
        request: ProveRequest,
        deadline: Deadline,
        search_lemmas: LemmaSearch | None = None,
    ) -> ProofTask:
        """Return the task of proving `spec` in the time that `deadline` has left."""
        proof_deadline = replace(deadline)
        if proof_deadline.expires_at is not None:
            reserved_s = min(budgets.SEARCH_S, deadline.remaining_s / TIME_SHARE_DIVISOR)
            proof_deadline.expires_at -= reserved_s
        limits = EncodingLimits(
            spec, request.for_all, proof_deadline, search_lemmas, request.k, request.find
        )
        return ProofTask(spec, request, deadline, proof_deadline, limits)

    @property
    def placeholder_goals(self) -> list[Goal]:
        """The goals without their formulas, lemmas first."""
        claims = [claim for claim in self.spec.loaded.module.claims if claim.kind.is_safety]
        claims.sort(key=lambda claim: not claim.lemma)
        goals = [Goal(claim.name, formula=True, over_steps=claim.over_steps) for claim in claims]
        return [*goals, *(Goal(name, formula=True) for name in (EVALUATION, *self.temporal_names))]

    @property
    def temporal_names(self) -> list[str]:
        """The names of the temporal claims that the request asks for."""
        names = (claim.name for claim in self.spec.loaded.module.temporal)
        return [name for name in names if self.request.liveness or name in self.request.properties]

    @property
    def lemma_names(self) -> list[str]:
        """The names of the spec's own lemmas."""
        return self.spec.loaded.module.lemma_names()

    @property
    def selected_names(self) -> list[str]:
        """The names of the selected claims; lemmas are included only if named."""
        names = [goal.name for goal in self.placeholder_goals]
        wanted = self.request.properties or {*names}.difference(self.lemma_names)
        return [name for name in names if name in wanted]

    @property
    def refuted(self) -> dict[str, Refuted]:
        """The claims that the first search has refuted, which need no proof."""
        return {
            name: Refuted(result.verdict.trace, {})
            for name, result in self.first_search.violations.items()
            if isinstance(result.verdict, Violated)
        }

    def with_goals(self, results: Mapping[str, ProofResult]) -> Proofs:
        """Pair the results for the spec's own claims with their `placeholder_goals`."""
        return [
            (goal, results[goal.name]) for goal in self.placeholder_goals if goal.name in results
        ]

    def record(self, attempt: Attempt) -> None:
        """Keep an attempt for the claims that a limit may leave open.  The latest is preferred."""
        self.recorded.append(attempt)

    def record_last_resort(self, attempt: Attempt) -> None:
        """Keep an attempt for the claims that no other recorded attempt decides."""
        self.recorded.insert(0, attempt)

    def report(self, stage: str) -> None:
        """Show the user what is being done."""
        self.deadline.begin_phase(stage)

    def deadline_after(self, seconds: float) -> Deadline:
        """Return the deadline for a part of `--time`, which Ctrl-C and the memory limit end too."""
        return replace(self.deadline, expires_at=self.deadline.now() + seconds)

    def search(self, names: Collection[str], deadline: Deadline) -> CounterexampleSearch:
        """Search the declared size for counterexamples, unless the first search has the answer."""
        search = self.first_search
        known = {name: result for name, result in search.violations.items() if name in names}
        pending = [name for name in names if name not in known]
        if not self.searched_names.issuperset(pending):
            self.report("searching for counterexamples")
            search = find_counterexamples(self.spec, pending, deadline)
            self.record(Attempt(violations=search.violations))
            known |= search.violations
        return replace(search, violations=known)

    def find_violated_lemmas(self) -> Mapping[str, PropertyResult]:
        """Return the lemmas that a short explicit-state search refutes."""
        if not self.lemma_names or not assumptions_hold(self.spec):
            return {}
        return self.search(self.lemma_names, self.deadline).violations

    def certify(
        self,
        attempt: Attempt,
        outline: Sequence[InductionProof],
        build: Callable[[list[InductionProof], CancellationCheck], Certificate],
    ) -> Attempt:
        """Add the certificate of `outline`, if it was requested and time permits."""
        if not self.request.wants_certificate:
            return attempt
        try:
            with translate_z3_errors(self.deadline.is_out_of_memory):
                self.report("writing the certificate")
                limits = attempt.limits or self.limits
                admissible = limits.admissible(outline)
                proved = {name for induction in admissible for name in induction.claims}
                void = limits.bounds.void_claims(proved, attempt.formulas)
                admissible = [*takewhile(lambda each: void.isdisjoint(each.claims), admissible)]
                # Only the time counts: after Ctrl-C, the proofs so far are still certified.
                certificate = build(admissible, Deadline(self.deadline.expires_at).check_cancelled)
        except CANCELLATIONS as error:
            return replace(attempt, stopped=stop_reason(error))
        return replace(attempt, certificate=certificate)
