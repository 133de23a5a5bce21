"""Implementation of `mc prove`: combine induction, inference and counterexample search.

The explorer tells lemmas that are false from those that are not before z3 starts, says of the
first state of a counterexample to induction whether a run reaches it, and every run that is
shown as a violation was taken again by the class.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.common.request import CheckRequest
from modelcheck.commands.common.runner import SpecResult, check_names, run_engine
from modelcheck.commands.proofs.assumption_analysis import AssumptionAnalysis
from modelcheck.commands.proofs.counterexample_replay import instantiate_spec, violated
from modelcheck.commands.proofs.counterexample_search import SEARCH_TIMEOUT_S, find_counterexamples
from modelcheck.commands.proofs.cross_check import NO_MODELS, search_counter_models
from modelcheck.commands.proofs.errors import (
    NotAnInvariant,
    RequiresFixedSize,
    SymbolicConstantFixed,
    SymbolicConstantGiven,
)
from modelcheck.commands.proofs.invariant_inference import infer_invariants
from modelcheck.commands.proofs.lemma_inference import prove_with_inferred_lemmas
from modelcheck.commands.proofs.parameterized_proofs import ParameterizedProver
from modelcheck.commands.proofs.recheck import build_certificate, certified_for_sorts
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.commands.proofs.time_budget import TimeBudget
from modelcheck.commands.proofs.verdicts import VerdictBuilder, symbolic_constant_values
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.host.interrupts import InterruptLatch, latch_interrupts
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.semantics.results.certificate import Certificate, InductionProof
from modelcheck.semantics.results.proof import AssumptionNecessity, ClaimProof, InferredLemma
from modelcheck.semantics.results.verdict import (
    Holds,
    Inconclusive,
    Limits,
    PropertyResult,
    Reason,
    Result,
    Statistics,
)
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.symbolic.chc.variable_names import is_counter_system
from modelcheck.symbolic.first_order.obligations import proof_outline
from modelcheck.symbolic.induction.k_induction import (
    EVALUATION,
    Goal,
    InductionFailure,
    Proof,
    ProofContext,
    Proved,
    Refuted,
    find_size_without_init,
    goals,
    houdini,
    lemmas,
    no_error_goal,
    prove,
)
from modelcheck.symbolic.smt.cancellation import (
    CancellationCheck,
    CancelledError,
    memory_watchdog,
    translate_z3_errors,
)
from modelcheck.symbolic.smt.solver import Deadline, Unknown

_TIME_SHARE_DIVISOR: Final = 4
"""One in so many seconds is spared for the explorer."""
_INFERENCE_TIMEOUT_PER_CLAIM_S: Final = 5.0
"""For how many seconds each claim on counters has an invariant looked for, before lemmas are."""
_NO_CERTIFICATE_NOTE: Final = (
    "there is no certificate: the time was up before its obligations were made"
)
_NO_INITIAL_STATE: Final = Unknown(Reason.EVALUATION, "")
"""What is known of a claim where there is no state to look at."""


def prove_all(request: ProveRequest) -> Iterator[SpecResult]:
    """Prove the claims of what the request names.

    Raises: `ConfigError` when the request makes no sense before any spec is opened.
    """
    # With unknown constants, the assumptions are not about the parameters' values.
    asked = CheckRequest(
        request.spec,
        request.given,
        model=request.model,
        regardless=bool(request.for_all),
        tell=request.tell,
    )

    def engine(spec: PreparedSpec, file: LoadedFile) -> Result:
        most = request.memory_bytes
        with latch_interrupts() as interrupts, memory_watchdog(most) as is_full:
            return _ProofSession(spec, file, request, interrupts, is_full).result()

    return run_engine(asked, engine)


@dataclass(eq=False)
class _ProofSession:
    """The proofs of one spec."""

    spec: PreparedSpec
    file: LoadedFile
    request: ProveRequest
    interrupts: InterruptLatch
    is_full: Callable[[], bool]

    def _clock(self, seconds: float | None) -> Deadline:
        return replace(Deadline.of(seconds, self.interrupts.are_noted), is_full=self.is_full)

    def result(self) -> Result:
        check_names(self.spec, self.request.properties)
        self._check_claims()
        self._check_unknowns()
        clock = self._clock(self.request.seconds)
        self.work = TimeBudget(clock)
        # What z3 leaves open is for the explorer, which needs some time as well.
        spared = min(SEARCH_TIMEOUT_S, clock.seconds / _TIME_SHARE_DIVISOR)
        proving = None if self.request.seconds is None else clock.seconds - spared
        self.proving = self._clock(proving)
        self.leaving: AssumptionAnalysis | None = None
        self.invariants: Mapping[str, tuple[str, ...]] = {}
        self.lemmas: tuple[InferredLemma, ...] = ()
        self.needs: Mapping[str, tuple[AssumptionNecessity, ...]] = {}
        self.false: Mapping[str, PropertyResult] = {}
        self.found: dict[str, Proof] = {}
        self.made: list[InductionProof] = []
        self.small_models = NO_MODELS
        try:
            with translate_z3_errors(self.is_full):
                return self._proved()
        except CancelledError as error:  # there are no formulas yet
            self.work.stopped = error.reason
            return self._result_of([(each, self.work.untold) for each in self._named()], None)

    @property
    def module(self) -> Module:
        return self.spec.loaded.module

    def _check_claims(self) -> None:
        """Make sure that what is to be proved is an invariant (MC366)."""
        known = [each.name for each in self.module.claims if each.kind.has_counterexamples]
        names = [each for each in self.request.properties if each not in {*known, EVALUATION}]
        if names:
            raise ConfigError(*(NotAnInvariant(self.module.name, each) for each in names))

    def _check_unknowns(self) -> None:
        """Make sure that nothing sets the unknown constants (MC363, MC367)."""
        variant = self.file.named(self.module.name).variant
        own = {} if variant is None else dict(variant.parameters)
        given = dict(self.request.given)
        names = self.request.for_all
        fixed = [SymbolicConstantFixed(self.spec.spec, n, str(own[n])) for n in names if n in own]
        both = [SymbolicConstantGiven(n, given[n]) for n in names if n in given]
        if fixed or both:
            raise ConfigError(*fixed, *both)

    def _proved(self) -> Result:
        names = self.request.for_all
        if sorts_among(self.module, names):
            return self._of_every_size(names)
        if self.request.find:
            return self._result_of(self._found(names), None)
        nothing_known = encode_spec(self.spec, self.file, names, self.proving)
        self.leaving = AssumptionAnalysis(nothing_known, (), self.request.k, self._replayed)
        with self.work.ending():
            if names:
                self.small_models = search_counter_models(self.spec, nothing_known)
            self._prove(nothing_known)
        found = self.found
        wanted = [*self._wanted(nothing_known), *self._rest(nothing_known)]
        proofs = [(each, found.get(each.name, self.work.untold)) for each in wanted]
        certificate = self._certificate(
            partial(build_certificate, self.spec, nothing_known, self.made)
        )
        return self._result_of(proofs, certificate)

    def _of_every_size(self, names: tuple[str, ...]) -> Result:
        """Prove the claims for every size of sorts."""
        listed = ",".join(names)
        if self.request.find:
            advice = f"find lemmas with `mc prove {self.spec.spec} --find`, and paste them"
            raise ConfigError(RequiresFixedSize("--find", listed, advice))
        self.false = self._false_lemmas()
        prover = ParameterizedProver(self.spec, self.file, names, self.proving)
        proofs, self.needs = prover.proofs()
        outline = proof_outline(prover.conditions, prover.outcomes)
        certificate = self._certificate(partial(certified_for_sorts, prover, outline))
        return self._result_of(list(proofs), certificate)

    def _named(self) -> list[Goal]:
        """Give what would be proved, where there are no formulas of it."""
        claims = [each for each in self.module.claims if each.kind.has_counterexamples]
        claims.sort(key=lambda each: not each.lemma)
        names = [Goal(each.name, formula=True, over_steps=each.over_steps) for each in claims]
        return [*names, Goal(EVALUATION, formula=True)]

    def _prove(self, nothing_known: ProofContext) -> None:
        """Prove what is asked for, first with nothing but the lemmas."""
        self.false = self._false_lemmas()
        marked = lemmas(nothing_known.system)
        candidates = tuple(each for each in marked if each.name not in self.false)
        missing = find_size_without_init(nothing_known)
        # Without an initial state, every lemma would be true.
        kept, unknown = houdini(nothing_known, candidates if missing is None else ())
        if kept:
            self.made.append(InductionProof(tuple(each.name for each in kept), 1))
        theory = replace(nothing_known, known=kept)
        self.leaving = AssumptionAnalysis(theory, candidates, self.request.k, self._replayed)
        if unknown is not None and unknown.reason is Reason.UNKNOWN:
            unknown = None  # what is claimed may be easier to tell than the lemmas together
        if missing is not None:
            # Of no state at all, nothing is claimed: what `evaluation` then shows is why.
            unknown = missing if isinstance(missing, Unknown) else _NO_INITIAL_STATE
            self.found[EVALUATION] = prove(theory, no_error_goal(theory.system), 1)
        wanted = self._wanted(nothing_known)
        every = [*wanted, *self._rest(nothing_known)]
        rest_on_claims = unknown is None and len(kept) < len(candidates)
        if rest_on_claims:
            self._prove_together(theory, candidates, every)
        theory = self._prove_in_turn(theory, wanted, unknown)
        if not all(isinstance(self.found[each.name], Proved) for each in wanted):
            theory = self._prove_in_turn(theory, every, unknown)
            if unknown is None and not rest_on_claims:
                self._prove_together(theory, candidates, every)

    def _prove_together(
        self, theory: ProofContext, candidates: Iterable[Goal], every: Sequence[Goal]
    ) -> None:
        """Prove what is open in one induction, where lemmas rest on claims as these on lemmas."""
        known = {each.name for each in theory.known}
        claims = [each for each in every if not each.over_steps and each.name != EVALUATION]
        rest = {each.name: each for each in (*candidates, *claims) if each.name not in known}
        kept, _ = houdini(theory, rest.values())
        if not kept:
            return
        names = tuple(each.name for each in kept)
        self.made.append(InductionProof(names, 1))
        for each in kept:
            lemmas_ = sorted({*known, *names} - {each.name})
            self.found[each.name] = Proved(1, tuple(lemmas_))
        self._prove_in_turn(replace(theory, known=(*theory.known, *kept)), [*every], None)

    def _found(self, names: tuple[str, ...]) -> list[tuple[Goal, Proof]]:
        """Prove what is asked for from invariants, or else from lemmas, that are found."""
        if names:
            theory = encode_spec(self.spec, self.file, names, self.proving)
            self.small_models = search_counter_models(self.spec, theory)
            return self._searched(names, self.proving)
        asked = self._asked()
        if not is_counter_system(self.module):
            return self._strengthened(asked)
        soon = self._clock(
            min(
                self.proving.seconds / _TIME_SHARE_DIVISOR,
                _INFERENCE_TIMEOUT_PER_CLAIM_S * len(asked),
            )
        )
        proofs = self._searched((), soon)
        known = {goal.name: (goal, each) for goal, each in proofs if _is_decided(each)}
        open_ = [each for each in asked if each not in known]
        if not open_ or self.work.stopped not in {None, Reason.TIME}:
            return proofs
        invariants = self.invariants
        more = {goal.name: (goal, each) for goal, each in self._strengthened(open_)}
        self.invariants = {**invariants, **self.invariants}
        found = {**more, **known}
        return [found[each] for each in asked if each in found]

    def _searched(self, names: tuple[str, ...], clock: Deadline) -> list[tuple[Goal, Proof]]:
        """Prove what is asked for from invariants of counters."""
        found = infer_invariants(self.spec, self.file, names, self.request.properties, clock)
        self.invariants = {
            name: tuple(line.name for line in each.conjuncts if line.formula is not True)
            for name, each in found.invariants.items()
        }
        self.work.stopped = found.stopped
        self.leaving = AssumptionAnalysis(found.theory, found.conjuncts, 1, self._replayed)
        return list(found.proofs)

    def _asked(self) -> list[str]:
        """Name what is asked for: lemmas only if they are named."""
        wanted = self.request.properties
        named = [each.name for each in self._named()]
        marked = {each.name for each in self.module.claims if each.lemma}
        return [each for each in named if each in wanted or (not wanted and each not in marked)]

    def _strengthened(self, names: Sequence[str]) -> list[tuple[Goal, Proof]]:
        """Prove these claims with lemmas that are found."""
        self.false = find_counterexamples(self.spec, names, self.proving).broken
        names = [each for each in names if each not in self.false]
        limits = Limits(memory_bytes=self.request.memory_bytes)
        found = prove_with_inferred_lemmas(self.spec, self.file, names, limits, self.proving)
        self.lemmas, self.work.stopped = found.found, found.stopped
        self.invariants = {
            name: tuple(each.condition for each in lemmas) for name, lemmas in found.under.items()
        }
        return list(found.proofs)

    def _result_of(
        self, proofs: list[tuple[Goal, Proof]], certificate: Certificate | None
    ) -> Result:
        self.small_models.confirm([goal.name for goal, each in proofs if isinstance(each, Proved)])
        wanted = self.request.properties
        if any(proof == _NO_INITIAL_STATE for goal, proof in proofs if goal.name in wanted):
            wanted = (*wanted, EVALUATION)
        open_ = [
            goal.name
            for goal, proof in proofs
            if isinstance(proof, InductionFailure | Unknown) and (not wanted or goal.name in wanted)
        ]
        telling = VerdictBuilder(
            self.spec, self.request, self.work, self.leaving, self.invariants, self.needs, open_
        )
        shown: list[PropertyResult] = []
        told: list[ClaimProof] = []
        for name in self.false:
            if not wanted or name in wanted:
                shown.append(self.false[name])
                told.append(
                    ClaimProof(name, values=symbolic_constant_values(self.spec, self.request))
                )
        for goal, proof in proofs:
            if goal.name not in self.false and (not wanted or goal.name in wanted):
                verdict, claim = telling.told(goal, proof)
                shown.append(PropertyResult(goal.name, self._kind(goal), verdict))
                told.append(claim)
        reasons = [each.verdict.reason for each in shown if isinstance(each.verdict, Inconclusive)]
        is_missing = self.request.certified and certificate is None
        is_interrupted = self.work.stopped is Reason.INTERRUPTED
        stopped = self.work.stopped if reasons or is_missing or is_interrupted else None
        return Result(
            method=self.request.method,
            figures=Statistics(0, 0, max((each.k or 0 for each in told), default=0)),
            complete=all(isinstance(each.verdict, Holds) for each in shown),
            stopped=stopped or next(iter(reasons), None),
            properties=tuple(shown),
            covers=(),
            actions=(),
            assumptions=() if self.request.for_all else check_assumptions(self.spec.program),
            engine="z3",
            proofs=tuple(told),
            unknowns=self.request.for_all,
            certificate=certificate,
            note=_NO_CERTIFICATE_NOTE if is_missing else None,
            lemmas=self.lemmas,
        )

    def _certificate(self, build: Callable[[CancellationCheck], Certificate]) -> Certificate | None:
        """Give what the proofs come down to, if that is asked for, and there is time for it."""
        if not self.request.certified:
            return None
        try:
            return build(Deadline(self.work.clock.deadline).tick)
        except CancelledError as error:
            self.work.stopped = error.reason
            return None

    def _false_lemmas(self) -> dict[str, PropertyResult]:
        """Give the lemmas that a run breaks, as the explorer finds it: they can help nobody."""
        marked = [each.name for each in self.module.claims if each.lemma]
        if not marked or not all(each.holds for each in check_assumptions(self.spec.program)):
            return {}
        return dict(find_counterexamples(self.spec, marked, self.work.clock).broken)

    def _every(self, theory: ProofContext) -> list[Goal]:
        """Give all that can be proved: the lemmas that may be true, the claims, `no_error_goal`."""
        system = theory.system
        marked = {each.name for each in self.module.claims if each.lemma} - {*self.false}
        helping = [each for each in lemmas(system) if each.name in marked]
        return [*helping, *goals(system), no_error_goal(system)]

    def _wanted(self, theory: ProofContext) -> list[Goal]:
        """Give what is asked for."""
        names = self.request.properties
        return [each for each in self._every(theory) if not names or each.name in names]

    def _rest(self, theory: ProofContext) -> list[Goal]:
        """Give what is not asked for, and may help."""
        names = self.request.properties
        return [each for each in self._every(theory) if names and each.name not in names]

    def _prove_in_turn(
        self, theory: ProofContext, wanted: list[Goal], unknown: Unknown | None
    ) -> ProofContext:
        """Prove what is wanted; what was proved helps with what was not, and is known then."""
        found = self.found
        known = {each.name for each in theory.known}
        while True:
            open_ = [each for each in wanted if not _is_decided(found.get(each.name))]
            for each in open_:
                if each.name in known:
                    found[each.name] = Proved(1, tuple(sorted(known - {each.name})))
                    continue
                if unknown is not None:
                    found.setdefault(each.name, unknown)
                    continue
                proof = found[each.name] = prove(theory, each, self.request.k)
                if isinstance(proof, Proved):
                    self.made.append(InductionProof((each.name,), proof.k))
                if isinstance(proof, Proved) and not each.over_steps:
                    theory = replace(theory, known=(*theory.known, each))
                    known.add(each.name)
            still = [each for each in open_ if not isinstance(found[each.name], Proved)]
            if not still or len(still) == len(open_) or self.proving.is_over:
                return theory

    def _kind(self, goal: Goal) -> ClaimKind:
        if goal.name == EVALUATION:
            return ClaimKind.EVALUATION
        return ClaimKind.STEP_INVARIANT if goal.over_steps else ClaimKind.INVARIANT

    def _replayed(self, values: dict[str, int], name: str, trace: Trace) -> Trace | None:
        """Take a run of other sizes by the class; `None` where there is no spec of these."""
        try:
            spec = instantiate_spec(self.spec, values)
        except (SpecError, ConfigError):
            return None
        found = violated(spec, name, trace)
        return None if found is None else found.trace


def _is_decided(proof: Proof | None) -> bool:
    """Tell whether a claim is proved, or broken by a run."""
    return isinstance(proof, Proved | Refuted)
