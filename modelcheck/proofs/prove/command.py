"""Implementation of `mc prove`: combine induction, inference and counterexample search.

An explicit-state search discards false lemmas before z3 starts, and checks whether a counterexample
to induction is reachable.  Every reported violation has been replayed by the Python engine.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from modelcheck.compiler.tiers import require_compiled
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.host.interrupts import InterruptLatch, latch_interrupts
from modelcheck.host.overrun import enforced
from modelcheck.host.supervisor import ProgressCallback, keep
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.ir.module import Module
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.chc.formula_to_python import is_counter_system
from modelcheck.proofs.first_order.certificate_obligations import proof_outline
from modelcheck.proofs.induction.k_induction import (
    EVALUATION,
    VACUOUS,
    Goal,
    InductionFailure,
    ProofContext,
    ProofResult,
    Proved,
    Refuted,
    candidate_lemmas,
    claim_goals,
    find_size_without_init,
    houdini,
    no_error_goal,
    prove_by_induction,
)
from modelcheck.proofs.parametric.symbolic_parameters import sorts_among
from modelcheck.proofs.prove import errors
from modelcheck.proofs.prove.added_lemmas import InvalidLemmaError, add_lemmas, required_imports
from modelcheck.proofs.prove.assumption_analysis import AssumptionAnalysis
from modelcheck.proofs.prove.counterexamples import (
    SEARCH_TIMEOUT_S,
    assumptions_hold,
    confirm_violation,
    find_counterexamples,
    instantiate_spec,
)
from modelcheck.proofs.prove.cross_check import Formulas, cross_check_result
from modelcheck.proofs.prove.encoding_limits import EncodingLimits
from modelcheck.proofs.prove.inference import infer_invariants, prove_with_inferred_lemmas
from modelcheck.proofs.prove.lemma_trials import LemmaTrials, Trial, prove_with_lemmas
from modelcheck.proofs.prove.parameterized_inference import search_lemmas
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.recheck import (
    build_certificate,
    build_parameterized_certificate,
    with_inferred_lemmas,
)
from modelcheck.proofs.prove.relational_form import confirm_on_ordinary_form, form_for_proof
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.smt_encoding import encode_spec
from modelcheck.proofs.prove.verdicts import VerdictBuilder, symbolic_constant_values
from modelcheck.proofs.smt import cancellation
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.strengthening.lemma_printer import print_conjuncts
from modelcheck.proofs.strengthening.process_queries import inference_note
from modelcheck.runner import spec_runner
from modelcheck.runner.progress_log import StageProgress
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.spec_runner import for_each_spec
from modelcheck.semantics.results import verdict as verdicts
from modelcheck.semantics.results.proof import (
    AssumptionNecessity,
    Certificate,
    ClaimProof,
    InductionProof,
    InferredLemma,
)
from modelcheck.semantics.results.verdict import PropertyResult, Reason, Result
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import quote_names

_TIME_SHARE_DIVISOR: Final = 4
"""The inverse of the share of the time that is reserved for a secondary search."""
_INFERENCE_TIMEOUT_PER_CLAIM_S: Final = 5.0
"""The time per claim for Spacer on a counter system, before lemma inference is tried."""
_SEARCH_TIMEOUT_PER_CLAIM_S: Final = 60.0
"""The time per claim to search for lemmas for every size, when there is no overall limit."""
_MANY_GOALS: Final = 32
"""With more goals, 1-induction is exhausted before any goal gets a query of its own."""
_NO_CERTIFICATE_NOTE: Final = (
    "no certificate: time limit reached before its obligations were generated"
)


def prove_all(
    request: ProveRequest, on_progress: ProgressCallback | None = None
) -> Iterator[spec_runner.SpecResult]:
    """Prove the claims of each spec that `request` names.

    Raises: `ConfigError` if the request is invalid, before any spec is loaded.
    """
    # The limits start with the proof, after the spec has been loaded.
    unlimited = replace(request, limits=verdicts.NO_LIMITS)
    work = partial(_prove_if_assumed, request)
    return for_each_spec(unlimited, work, on_progress, isolates=request.limits.bounds_resources)


def _prove_if_assumed(
    request: ProveRequest, context: spec_runner.SpecContext
) -> Iterator[spec_runner.SpecResult]:
    run = spec_runner.SpecRun(context)
    # With symbolic parameters, the assumptions need not hold for the default values.
    if request.for_all or run.should_search:
        ordinary, run.spec = run.spec, form_for_proof(run.spec, request.for_all, find=request.find)
        with run.searching():
            result = _prove_spec(request, run.spec, context)
            if run.spec is not ordinary:
                confirm_on_ordinary_form(ordinary, result)
        outcome = run.outcome(result)
    else:
        outcome = run.skipped_outcome()
    yield replace(outcome, model=request.model)


def _prove_spec(
    request: ProveRequest, spec: PreparedSpec, context: spec_runner.SpecContext
) -> Result:
    require_compiled(spec.loaded, "`mc prove`")
    request = replace(request, properties=spec_runner.resolve_claim_names(spec, request.properties))
    keep(request.method)
    with (
        enforced(request.limits.seconds, request.limits.memory_bytes),
        latch_interrupts() as interrupts,
        cancellation.memory_watchdog(request.limits.memory_bytes) as is_out_of_memory,
    ):
        session = _ProofSession(spec, request, interrupts, is_out_of_memory, context.on_progress)
        result = session.run()
    # Once the watchdog has fired, it interrupts every call of z3.
    return cross_check_result(
        session.extended,
        result,
        session.formulas,
        request.cross_check,
        lemmas=session.proved_lemmas,
    )


@dataclass(eq=False)
class _ProofSession:
    """The state of `mc prove` for one spec."""

    spec: PreparedSpec
    request: ProveRequest
    interrupts: InterruptLatch
    is_out_of_memory: Callable[[], bool]
    on_progress: ProgressCallback | None
    start: float = field(default_factory=time.monotonic)

    def _report(self, stage: str) -> None:
        if self.on_progress is not None:
            seconds = time.monotonic() - self.start
            self.on_progress(StageProgress(0, 0, 0, 0, seconds, stage=stage))

    def _make_deadline(self, seconds: float | None) -> Deadline:
        return replace(
            Deadline.after(seconds, self.interrupts.was_interrupted),
            is_out_of_memory=self.is_out_of_memory,
        )

    def run(self) -> Result:
        self._check_selected_claims()
        self._check_symbolic_parameters()
        seconds = self.request.limits.seconds
        self.deadline = deadline = self._make_deadline(seconds)
        # Reserve time for an explicit-state search of the claims that z3 leaves open.
        reserved_s = min(SEARCH_TIMEOUT_S, deadline.remaining_s / _TIME_SHARE_DIVISOR)
        proof_time_s = None if seconds is None else deadline.remaining_s - reserved_s
        self.proof_deadline = self._make_deadline(proof_time_s)
        self.limits = EncodingLimits(self.spec, self.request.for_all, self.proof_deadline)
        self.assumption_analysis: AssumptionAnalysis | None = None
        self.invariants: Mapping[str, tuple[str, ...]] = {}
        self.lemmas: tuple[InferredLemma, ...] = ()
        self.extended = self.spec
        """The spec with the lemmas that were inferred for every size."""
        self.proved_lemmas: Sequence[str] = ()
        self.note: str | None = None
        self.unchecked_axioms: tuple[str, ...] = ()
        self.needs: Mapping[str, tuple[AssumptionNecessity, ...]] = {}
        self.violations: Mapping[str, PropertyResult] = {}
        self.proofs: dict[str, ProofResult] = {}
        self.refuted: dict[str, Refuted] = {}
        self.inductions: list[InductionProof] = []
        self.formulas: list[Formulas] = []
        try:
            with cancellation.translate_z3_errors(self.is_out_of_memory):
                return self._run_proofs()
        except CancelledError as error:  # cancelled during encoding
            self.deadline.stopped = error.reason
            return self._build_result(
                [(goal, self._unfinished) for goal in self._placeholder_goals()], None
            )

    @property
    def module(self) -> Module:
        return self.spec.loaded.module

    @property
    def _unfinished(self) -> Unknown:
        """The result for a claim that was not attempted before the work stopped."""
        return Unknown(self.deadline.stopped or Reason.INTERRUPTED, "")

    def _check_selected_claims(self) -> None:
        """Check that each selected claim is an invariant (MC366)."""
        provable = [claim.name for claim in self.module.claims if claim.kind.is_safety]
        names = [name for name in self.request.properties if name not in {*provable, EVALUATION}]
        if names:
            raise ConfigError(*(errors.NotAnInvariant(self.module.name, name) for name in names))

    def _check_symbolic_parameters(self) -> None:
        """Check that nothing sets a symbolic parameter (MC363, MC367)."""
        variant = self.spec.loaded.file.get_spec(self.module.name).variant
        own = {} if variant is None else dict(variant.parameters)
        parameters = dict(self.request.parameters)
        names = self.request.for_all
        fixed = [
            errors.SymbolicConstantFixed(self.spec.spec, n, str(own[n])) for n in names if n in own
        ]
        both = [errors.SymbolicConstantGiven(n, parameters[n]) for n in names if n in parameters]
        if fixed or both:
            raise ConfigError(*fixed, *both)

    def _run_proofs(self) -> Result:
        names, selected = self.request.for_all, self.request.properties
        # Decide this in any case now: the proofs may use up the time.
        if self.limits.needing_evaluation(selected) and EVALUATION not in selected:
            self.request = replace(self.request, properties=(*selected, EVALUATION))
        if sorts_among(self.module, names):
            return self._prove_for_all_sizes(names)
        if self.request.find:
            self._report("inferring lemmas")
            proofs = self._prove_with_inference(names)
            return self._build_result(proofs, self._certify_inference(proofs))
        base_context = encode_spec(self.spec, names, self.proof_deadline)
        self.assumption_analysis = AssumptionAnalysis(
            base_context, (), self.request.k, self._replay_with_parameters
        )
        self.formulas.append(base_context.system)
        with cancellation.catch_cancellation(self.deadline):
            self._prove_by_induction(base_context)
        wanted = [*self._selected_goals(base_context), *self._unselected_goals(base_context)]
        proofs = [(goal, self.proofs.get(goal.name, self._unfinished)) for goal in wanted]
        outline = self.limits.admissible(self.inductions)
        build = partial(build_certificate, self.spec, base_context, outline)
        return self._build_result(proofs, self._build_certificate(build))

    def _prove_for_all_sizes(self, names: tuple[str, ...]) -> Result:
        """Prove the claims for sorts of every size."""
        self.violations = self._find_violated_lemmas()
        prover = ParameterizedProver(
            self.spec, names, self.proof_deadline, self.request.wants_certificate
        )
        omitted: set[str] = set()
        if self.request.find:
            prover = self._prove_with_search(prover)
            omitted = {*(lemma.name for lemma in self.lemmas), *self.violations, *self.refuted}
        proofs, self.needs = prover.prove_claims(omitted)
        proofs = (*((Goal(name, formula=True), x) for name, x in self.refuted.items()), *proofs)
        self.formulas.append(prover.conditions)
        self.unchecked_axioms = prover.unchecked_axioms
        outline = self.limits.admissible(proof_outline(prover.conditions, prover.outcomes))
        build = partial(build_parameterized_certificate, prover, outline)
        certificate = self._build_certificate(build)
        methods = [lemma.method for lemma in self.lemmas]
        certificate = certificate and with_inferred_lemmas(certificate, self.spec, methods)
        is_cut_short = self.request.wants_certificate and certificate is None
        if self.request.find and not is_cut_short:
            return self._build_result(self._without_unneeded_lemmas(proofs), certificate)
        return self._build_result(list(proofs), certificate)

    def _without_unneeded_lemmas(
        self, proofs: Sequence[tuple[Goal, ProofResult]]
    ) -> list[tuple[Goal, ProofResult]]:
        """Move undecided lemmas of the spec to a note, if every selected claim is decided."""
        undecided = [goal.name for goal, proof in proofs if not _is_decided(proof)]
        if self.request.properties or not undecided or {*undecided} & {*self._selected_names()}:
            return [*proofs]
        self.note = f"not proved, and not needed: {quote_names(undecided)}"
        return [(goal, proof) for goal, proof in proofs if _is_decided(proof)]

    def _prove_with_search(self, plain: ParameterizedProver) -> ParameterizedProver:
        """Return a prover with the lemmas that the claims lack."""
        self._report("trying the spec's own lemmas")
        claims = self._selected_names()
        trial = Trial((*claims,), (), plain.outcomes)
        if trial.open_claims and assumptions_hold(self.spec):
            search = find_counterexamples(self.spec, trial.open_claims, self.proof_deadline)
            self.violations = {**self.violations, **search.violations}
        trial = replace(trial, claims=tuple(x for x in claims if x not in self.violations))
        if trial.open_claims:
            trial = self._search_lemmas(trial)
            self._report("checking the final proof")
        prover, self.lemmas = prove_with_lemmas(plain, trial)
        self.extended = prover.spec
        self.limits = EncodingLimits(prover.spec, plain.names, self.proof_deadline)
        final = Trial(trial.claims, self.lemmas, prover.outcomes)
        self.proved_lemmas = [lemma.name for lemma in final.inductive]
        for name in claims:
            # The final proof of `evaluation` cites every lemma, to show that it does not raise.
            needed = (trial if name == EVALUATION else final).needed_by(name)
            self.invariants = {**self.invariants, name: tuple(x.condition for x in needed)}
        return prover

    def _search_lemmas(self, start: Trial) -> Trial:
        """Return the best trial of a search for lemmas, which leaves time for the final proof."""
        seconds = self.proof_deadline.remaining_s * (1 - 1 / _TIME_SHARE_DIVISOR)
        if self.proof_deadline.expires_at is None:
            seconds = _SEARCH_TIMEOUT_PER_CLAIM_S * len(start.open_claims)
        deadline, for_all = self._make_deadline(seconds), self.request.for_all
        trials = LemmaTrials(self.spec, for_all, start.claims, deadline, self._report, best=start)
        try:
            search_lemmas(trials, self.refuted)
            is_late = deadline.has_expired
        except CancelledError as error:
            if error.reason is not Reason.TIME:
                raise
            is_late = True  # the search may stop before its deadline, to try what it has found
        finally:
            self.lemmas = trials.best.inductive  # reported even after Ctrl-C
        if trials.best.open_claims and is_late:
            self.note = "the search for lemmas ran out of time; allow more with `--time`"
        return trials.best

    def _certify_inference(self, proofs: Sequence[tuple[Goal, ProofResult]]) -> Certificate | None:
        """Return the certificate of an ordinary proof with the inferred lemmas, if requested."""
        if not self.request.wants_certificate or self.deadline.stopped is Reason.INTERRUPTED:
            return None
        self._report("writing the certificate")
        proved = tuple(goal.name for goal, proof in proofs if isinstance(proof, Proved))
        conjuncts = dict.fromkeys(x for name in proved for x in self.invariants.get(name, ()))
        methods = [lemma.method for lemma in self.lemmas]
        methods += print_conjuncts(
            [x for x in conjuncts if all(x != lemma.condition for lemma in self.lemmas)],
            self.module,
        )
        try:
            spec = add_lemmas(self.spec, methods)
        except InvalidLemmaError as error:
            self.note = f"no certificate: {error}"
            return None
        seconds = None if self.deadline.expires_at is None else self.deadline.remaining_s
        limits = replace(self.request.limits, seconds=seconds)
        request = replace(self.request, find=False, k=1, properties=proved, limits=limits)
        session = replace(self, spec=spec, request=request)
        certificate = session.run().certificate
        if certificate is not None and {*proved} <= {*certificate.claims}:
            return with_inferred_lemmas(certificate, self.spec, methods)
        self.deadline.stopped = session.deadline.stopped
        if self.deadline.stopped is None:
            self.note = "no certificate: the claims were not proved again from the printed lemmas"
        return None

    def _placeholder_goals(self) -> list[Goal]:
        """Return the goals without their formulas, lemmas first."""
        claims = [claim for claim in self.module.claims if claim.kind.is_safety]
        claims.sort(key=lambda claim: not claim.lemma)
        names = [Goal(claim.name, formula=True, over_steps=claim.over_steps) for claim in claims]
        return [*names, Goal(EVALUATION, formula=True)]

    def _prove_by_induction(self, base_context: ProofContext) -> None:
        """Prove the selected claims, at first from the lemmas alone."""
        self.violations = self._find_violated_lemmas()
        self._keep_violations([])
        all_lemmas = candidate_lemmas(base_context.system)
        candidates = tuple(lemma for lemma in all_lemmas if lemma.name not in self.violations)
        missing = find_size_without_init(base_context)
        # Without an initial state, every lemma would hold vacuously.
        inductive, unknown = houdini(base_context, candidates if missing is None else ())
        if inductive:
            self.inductions.append(InductionProof(tuple(goal.name for goal in inductive), 1))
        context = replace(base_context, invariants=inductive)
        self.assumption_analysis = AssumptionAnalysis(
            context, candidates, self.request.k, self._replay_with_parameters
        )
        if unknown is not None and unknown.reason is Reason.UNKNOWN:
            unknown = None  # the claims may be easier to decide than the lemmas together
        if missing is not None:
            # Every claim would be vacuous; the proof of `evaluation` reports why.
            unknown = missing if isinstance(missing, Unknown) else VACUOUS
            self.proofs[EVALUATION] = prove_by_induction(context, no_error_goal(context.system), 1)
        wanted = self._selected_goals(base_context)
        all_goals = [*wanted, *self._unselected_goals(base_context)]
        if unknown is None and len(wanted) > _MANY_GOALS:
            context = self._prove_in_bulk(context, candidates, all_goals)
        known = context.known_names
        lemmas_need_claims = unknown is None and any(goal.name not in known for goal in candidates)
        if lemmas_need_claims:
            self._prove_mutually(context, candidates, all_goals)
        context = self._prove_sequentially(context, wanted, unknown)
        if not all(isinstance(self.proofs[goal.name], Proved) for goal in wanted):
            context = self._prove_sequentially(context, all_goals, unknown)
            if unknown is None and not lemmas_need_claims:
                self._prove_mutually(context, candidates, all_goals)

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

    def _prove_with_inference(self, names: tuple[str, ...]) -> list[tuple[Goal, ProofResult]]:
        """Prove the selected claims from inferred invariants, or else inferred lemmas."""
        if names:
            return self._prove_with_spacer(names, self.proof_deadline)
        selected = self._selected_names()
        if not is_counter_system(self.module):
            return self._prove_by_strengthening(selected)
        share_s = self.proof_deadline.remaining_s / _TIME_SHARE_DIVISOR
        seconds = min(share_s, _INFERENCE_TIMEOUT_PER_CLAIM_S * len(selected))
        proofs = self._prove_with_spacer((), self._make_deadline(seconds))
        decided = {goal.name: (goal, proof) for goal, proof in proofs if _is_decided(proof)}
        undecided = [name for name in selected if name not in decided]
        if not undecided or self.deadline.stopped not in {None, Reason.TIME}:
            return proofs
        invariants = self.invariants
        strengthened = {
            goal.name: (goal, proof) for goal, proof in self._prove_by_strengthening(undecided)
        }
        self.invariants = {**invariants, **self.invariants}
        results = {**strengthened, **decided}
        return [results[name] for name in selected if name in results]

    def _prove_with_spacer(
        self, names: tuple[str, ...], deadline: Deadline
    ) -> list[tuple[Goal, ProofResult]]:
        """Prove the selected claims from invariants inferred by Spacer."""
        inference = infer_invariants(self.spec, names, self.request.properties, deadline)
        self.invariants = {
            name: tuple(line.name for line in found.conjuncts if line.formula is not True)
            for name, found in inference.invariants.items()
        }
        self.deadline.stopped = inference.stopped
        self.formulas.append(inference.context.system)
        self.assumption_analysis = AssumptionAnalysis(
            inference.context, inference.conjuncts, 1, self._replay_with_parameters
        )
        return list(inference.proofs)

    def _selected_names(self) -> list[str]:
        """Return the names of the selected claims; lemmas are included only if named."""
        wanted = self.request.properties
        named = [goal.name for goal in self._placeholder_goals()]
        lemma_names = {claim.name for claim in self.module.claims if claim.lemma}
        return [
            name for name in named if name in wanted or (not wanted and name not in lemma_names)
        ]

    def _prove_by_strengthening(self, names: Sequence[str]) -> list[tuple[Goal, ProofResult]]:
        """Prove these claims with inferred lemmas."""
        self.violations = find_counterexamples(self.spec, names, self.proof_deadline).violations
        self._keep_violations([])
        names = [name for name in names if name not in self.violations]
        limits = verdicts.Limits(memory_bytes=self.request.limits.memory_bytes)
        inference = prove_with_inferred_lemmas(self.spec, names, limits, self.proof_deadline)
        self.lemmas, self.deadline.stopped = inference.lemmas, inference.stopped
        self.formulas += filter(None, [inference.system])
        if not all(_is_decided(proof) for _, proof in inference.proofs):
            self.note = inference_note(self.module.fields)
        self.invariants = {
            name: tuple(lemma.condition for lemma in lemmas)
            for name, lemmas in inference.lemmas_by_claim.items()
        }
        return list(inference.proofs)

    def _build_result(
        self, proofs: list[tuple[Goal, ProofResult]], certificate: Certificate | None
    ) -> Result:
        proofs = self.limits.withdraw(proofs)
        wanted = self.request.properties
        if any(proof == VACUOUS for goal, proof in proofs if goal.name in wanted):
            wanted = (*wanted, EVALUATION)
        undecided = [
            goal.name
            for goal, proof in proofs
            if isinstance(proof, InductionFailure | Unknown) and (not wanted or goal.name in wanted)
        ]
        builder = VerdictBuilder(
            self.spec,
            self.request,
            self.deadline,
            self.assumption_analysis,
            self.invariants,
            self.needs,
            undecided,
        )
        properties: list[PropertyResult] = []
        claim_proofs: list[ClaimProof] = []
        for name in self.violations:
            if not wanted or name in wanted:
                properties.append(self.violations[name])
                claim_proofs.append(
                    ClaimProof(name, values=symbolic_constant_values(self.spec, self.request))
                )
        for goal, proof in proofs:
            if goal.name not in self.violations and (not wanted or goal.name in wanted):
                verdict, claim = builder.build_verdict(goal, proof)
                properties.append(PropertyResult(goal.name, self._claim_kind(goal), verdict))
                claim_proofs.append(claim)
        reasons = [
            result.verdict.reason
            for result in properties
            if isinstance(result.verdict, verdicts.Inconclusive)
        ]
        is_missing = self.request.wants_certificate and certificate is None
        is_interrupted = self.deadline.stopped is Reason.INTERRUPTED
        stopped = self.deadline.stopped if reasons or is_missing or is_interrupted else None
        return Result(
            method=self.request.method,
            statistics=verdicts.Statistics(
                0, 0, max((claim.k or 0 for claim in claim_proofs), default=0)
            ),
            complete=all(isinstance(result.verdict, verdicts.Holds) for result in properties),
            stopped=stopped or next(iter(reasons), None),
            properties=tuple(properties),
            covers=(),
            actions=(),
            assumptions=() if self.request.for_all else check_assumptions(self.spec.program),
            engine="z3",
            proofs=tuple(claim_proofs),
            unknowns=self.request.for_all,
            certificate=certificate,
            unchecked_axioms=self.unchecked_axioms,
            note=self.note or (_NO_CERTIFICATE_NOTE if is_missing else None),
            lemmas=tuple(map(self._with_imports, self.lemmas)),
        )

    def _with_imports(self, lemma: InferredLemma) -> InferredLemma:
        with suppress(InvalidLemmaError):
            return replace(lemma, imports=required_imports(self.spec, [lemma.method]))
        return lemma

    def _build_certificate(
        self, build: Callable[[cancellation.CancellationCheck], Certificate]
    ) -> Certificate | None:
        """Build the certificate if it was requested and time permits."""
        if not self.request.wants_certificate:
            return None
        try:
            return build(Deadline(self.deadline.expires_at).check_cancelled)
        except CancelledError as error:
            self.deadline.stopped = error.reason
            return None

    def _find_violated_lemmas(self) -> dict[str, PropertyResult]:
        """Return the lemmas that a short explicit-state search refutes."""
        lemma_names = [claim.name for claim in self.module.claims if claim.lemma]
        if not lemma_names or not assumptions_hold(self.spec):
            return {}
        return dict(find_counterexamples(self.spec, lemma_names, self.deadline).violations)

    def _all_goals(self, context: ProofContext) -> list[Goal]:
        """Return the unrefuted lemmas, the claims and `evaluation`."""
        system = context.system
        lemma_names = {claim.name for claim in self.module.claims if claim.lemma}
        lemma_names -= self.violations.keys()
        usable_lemmas = [lemma for lemma in candidate_lemmas(system) if lemma.name in lemma_names]
        return [*usable_lemmas, *claim_goals(system), no_error_goal(system)]

    def _selected_goals(self, context: ProofContext) -> list[Goal]:
        names = self.request.properties
        return [goal for goal in self._all_goals(context) if not names or goal.name in names]

    def _unselected_goals(self, context: ProofContext) -> list[Goal]:
        """Return the goals that were not selected, which may still serve as lemmas."""
        names = self.request.properties
        return [goal for goal in self._all_goals(context) if names and goal.name not in names]

    def _prove_sequentially(
        self, context: ProofContext, wanted: list[Goal], unknown: Unknown | None
    ) -> ProofContext:
        """Prove goals one at a time until no progress is made, assuming each once proved."""
        results, context = self.proofs, context.with_shared_solvers()
        known = context.known_names
        while True:
            undecided = [goal for goal in wanted if not _is_decided(results.get(goal.name))]
            for goal in undecided:
                if goal.name in known:
                    results[goal.name] = Proved(1, tuple(sorted(known - {goal.name})))
                    continue
                if unknown is not None:
                    results.setdefault(goal.name, unknown)
                    continue
                proof = results[goal.name] = prove_by_induction(context, goal, self.request.k)
                if isinstance(proof, Refuted):
                    self._keep_violations([(goal, proof)])
                if isinstance(proof, Proved):
                    self.inductions.append(InductionProof((goal.name,), proof.k))
                if isinstance(proof, Proved) and not goal.over_steps:
                    context = replace(context, invariants=(*context.invariants, goal))
                    known.add(goal.name)
            unproved = [goal for goal in undecided if not isinstance(results[goal.name], Proved)]
            if not unproved or len(unproved) == len(undecided) or self.proof_deadline.has_expired:
                return context

    def _keep_violations(self, refuted: list[tuple[Goal, ProofResult]]) -> None:
        """Leave violations with the supervisor, unless they may need other parameters."""
        keeper = spec_runner.violation_keeper(self.spec, self.request.cross_check)
        if keeper is not None and (refuted or self.violations) and not self.request.for_all:
            keeper(self._build_result(refuted, None))

    def _claim_kind(self, goal: Goal) -> ClaimKind:
        # A goal that the spec does not declare is `evaluation`, or a lemma that was added.
        return (self.module.claim_kinds() | IMPLICIT_CLAIMS).get(goal.name, ClaimKind.INVARIANT)

    def _replay_with_parameters(
        self, values: dict[str, int], name: str, trace: Trace
    ) -> Trace | None:
        """Replay `trace` with these parameters; `None` if the spec rejects them."""
        try:
            spec = instantiate_spec(self.spec, values)
        except (SpecError, ConfigError):
            return None
        violation = confirm_violation(spec, name, trace)
        return None if violation is None else violation.trace


def _mutually_inductive(
    context: ProofContext, candidates: Iterable[Goal], goals: Iterable[Goal]
) -> tuple[Goal, ...]:
    """Return the largest mutually inductive set of the lemmas and invariants not yet proved."""
    known = context.known_names
    claims = [goal for goal in goals if not goal.over_steps and goal.name != EVALUATION]
    rest = {goal.name: goal for goal in (*candidates, *claims) if goal.name not in known}
    return houdini(context, rest.values())[0]


def _is_decided(proof: ProofResult | None) -> bool:
    """Return whether a claim is proved or refuted."""
    return isinstance(proof, Proved | Refuted)
