"""Turn an attempt at a proof into verdicts, with counterexamples to induction where it failed.

`build_result` first withdraws the proofs that may overlook a step (see `side_conditions`).  A proof
from the reachable set is exempt, since it includes `evaluation`.  Then:

    Proved             holds; with `--for-all`, it lists the assumptions that the proof needs.  If
                       constraints cut a reachable set off, it holds only within them
    Refuted            violated, once the Python engine has replayed the trace at its sizes
    InductionFailure   violated if a search finds a real trace, and otherwise inconclusive
    Unknown            the same if z3 gave up, and otherwise inconclusive

A counterexample to induction starts in any state that satisfies the hypotheses, which may be
unreachable.  So it never shows a violation.  Either a lemma is missing that excludes this state, or
the claim is false and no search has found the trace.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Final, NamedTuple

from modelcheck.engines.python.value_interning import TypeMismatch
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.limits import RESOURCE_LIMITS, STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.recompilation import quotient_notes
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    VACUOUS,
    Goal,
    InductionFailure,
    ProofResult,
    Proofs,
    Proved,
    Refuted,
    is_decided,
)
from modelcheck.proofs.prove.assumptions.assumption_analysis import (
    required_assumptions,
    small_counterexamples,
    undecided_assumptions,
)
from modelcheck.proofs.prove.attempt import Attempt, ProofTask
from modelcheck.proofs.prove.errors import InvalidAtAllowedSize
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, required_imports
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.scope import declared_scope
from modelcheck.proofs.prove.side_conditions.encoding_limits import (
    describe_spurious_error,
)
from modelcheck.proofs.smt.cancellation import (
    catch_cancellation,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results import verdict as verdicts
from modelcheck.results.proof import (
    AssumptionNecessity,
    ClaimProof,
    CounterexampleToInduction,
    InferredLemma,
)
from modelcheck.results.verdict import PropertyResult, Reason, Result
from modelcheck.runner import spec_runner
from modelcheck.runner.iteration_limits import may_raise_spuriously
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.diagnostic import ConfigError, InternalError, SpecError

_REACHABILITY_MAX_STATES: Final = 20_000
"""The state limit when checking whether a counterexample to induction is reachable."""
_EARLY_STATES: Final = 100
"""The same with `--for-all`, where it is to recognise above all the initial states."""
_MAX_READABLE_SIZE: Final = 7
"""A counterexample with a larger or negative parameter is replaced by a small one if possible."""
_NO_CERTIFICATE_NOTE: Final = (
    "no certificate: the proof was stopped before its obligations were generated"
)


def build_result(task: ProofTask, attempt: Attempt) -> Result:
    """Return the verdicts of the selected claims, after looking for violations of the open ones."""
    spec, request = task.spec, task.request
    # This copy records if the work below is cancelled itself.
    deadline = replace(task.deadline, stopped=attempt.stopped)
    properties, claim_proofs = _judge_claims(task, attempt, deadline)
    lacks_certificate = request.wants_certificate and attempt.certificate is None
    coverage = _coverage(attempt, properties, deadline.stopped, lacks_certificate=lacks_certificate)
    depth = max((claim.k or 0 for claim in claim_proofs), default=0)
    scope = declared_scope(spec, request.for_all)
    return Result(
        method=request.method,
        statistics=verdicts.Statistics(0, 0, depth),
        complete=coverage.is_complete,
        within=coverage.within,
        stopped=coverage.stopped,
        properties=tuple(properties),
        covers=(),
        untested=tuple(
            claim for claim in task.first_search.untested if claim.name in task.temporal_names
        ),
        actions=(),
        assumptions=scope.checked,
        scope=scope,
        engine="z3",
        proofs=tuple(claim_proofs),
        unknowns=request.for_all,
        has_sought_lemmas=request.find,
        certificate=attempt.certificate,
        unchecked_axioms=attempt.unchecked_axioms,
        abstractions=(*attempt.abstractions, *quotient_notes(spec)),
        note=attempt.note or (_NO_CERTIFICATE_NOTE if lacks_certificate else None),
        lemmas=tuple(_with_imports(spec, lemma) for lemma in attempt.lemmas),
    )


class _Coverage(NamedTuple):
    """How far a whole result goes: the fields `complete`, `within` and `stopped` of `Result`."""

    is_complete: bool
    within: tuple[str, ...]
    stopped: Reason | None


def _coverage(
    attempt: Attempt,
    properties: Sequence[PropertyResult],
    limit: Reason | None,
    *,
    lacks_certificate: bool,
) -> _Coverage:
    """Summarise the verdicts.  `limit` is what has cut the work short, if anything has."""
    outcomes = [result.verdict for result in properties]
    reasons = [verdict.reason for verdict in outcomes if isinstance(verdict, verdicts.Inconclusive)]
    within = attempt.reachable_set.within if attempt.reachable_set else ()
    is_complete = not within and all(isinstance(verdict, verdicts.Holds) for verdict in outcomes)
    # A limit that cost neither a verdict nor the certificate is not worth reporting.
    if limit and (reasons or lacks_certificate or limit is Reason.INTERRUPTED):
        return _Coverage(is_complete, within=(), stopped=limit)
    cutoff = Reason.CONSTRAINT if within else None
    return _Coverage(is_complete, within, stopped=next(iter(reasons), cutoff))


def _judge_claims(
    task: ProofTask, attempt: Attempt, deadline: Deadline
) -> tuple[list[PropertyResult], list[ClaimProof]]:
    """Return the verdict and the proof's details for each reported claim, in the same order."""
    spec, violations = task.spec, attempt.violations
    proofs = _trusted_proofs(task, attempt, deadline)
    reported = _reported_names(task.request, proofs, violations)
    # What a search has refuted has its verdict already, and comes first.
    properties = [result for name, result in violations.items() if name in reported]
    values = _symbolic_constant_values(spec, task.request)
    claim_proofs = [ClaimProof(result.name, values=values) for result in properties]

    remaining = reported.difference(violations)
    proofs = [(goal, proof) for goal, proof in proofs if goal.name in remaining]
    undecided = [goal.name for goal, proof in proofs if not is_decided(proof)]
    builder = _VerdictBuilder(task, spec, task.request, deadline, attempt, undecided)
    kinds = spec.loaded.module.claim_kinds() | IMPLICIT_CLAIMS
    for goal, proof in proofs:
        verdict, claim = builder.build_verdict(goal, proof)
        # A goal that the spec does not declare is `evaluation`, or a lemma that was added.
        kind = kinds.get(goal.name, ClaimKind.INVARIANT)
        properties.append(PropertyResult(goal.name, kind, verdict))
        if kind is ClaimKind.TEMPORAL and not isinstance(verdict, verdicts.Violated):
            claim = replace(claim, liveness=attempt.liveness)
        claim_proofs.append(
            replace(claim, missing_bounds=attempt.missing_bounds.get(goal.name, ()))
        )
    return properties, claim_proofs


def _reported_names(request: ProveRequest, proofs: Proofs, violated: Iterable[str]) -> set[str]:
    """Return the selected claims, or else all claims and lemmas about which something is known."""
    names = {*request.properties} or {*violated, *(goal.name for goal, _ in proofs)}
    if any(proof == VACUOUS for goal, proof in proofs if goal.name in names):
        names.add(EVALUATION)  # its counterexample shows that there is no initial state
    return names


def _trusted_proofs(task: ProofTask, attempt: Attempt, deadline: Deadline) -> Proofs:
    """Return the attempt's results, with `Unknown` for each proof that must not become `holds`.

    Those are the proofs that may overlook a step.  If the attempt is abandoned, or this check is
    cancelled, no proof remains.
    """
    proofs = attempt.proofs
    if attempt.is_abandoned and attempt.stopped is not None:
        refuted = {goal.name: proof for goal, proof in proofs if isinstance(proof, Refuted)}
        unknown = Unknown(attempt.stopped, "")
        proofs = [(goal, refuted.get(goal.name, unknown)) for goal in task.placeholder_goals]
    if attempt.reachable_set is not None:
        return proofs
    with catch_cancellation(deadline):
        return (attempt.limits or task.limits).withdraw(proofs, attempt.formulas)
    unknown = Unknown(deadline.stopped or Reason.UNKNOWN, "")
    return [(goal, unknown if isinstance(proof, Proved) else proof) for goal, proof in proofs]


def keep_violations(task: ProofTask, found: Attempt) -> None:
    """Record violations, and send them to the supervisor in case this process has to be killed.

    Those that need other parameters than the declared ones are not sent.
    """
    task.record(found)
    keeper = spec_runner.violation_keeper(task.spec, task.request.cross_check)
    has_values = any(isinstance(proof, Refuted) and proof.values for _, proof in found.proofs)
    if keeper is not None and (found.proofs or found.violations) and not has_values:
        keeper(build_result(task, found))


def restore_verdicts(task: ProofTask, result: Result) -> tuple[Result, list[Attempt]]:
    """Give each claim that a limit has left open the verdict of a recorded attempt, if any.

    Each attempt is judged alone, so no proof borrows a lemma or a side condition from another.
    Also return the attempts that were used, whose formulas have yet to be cross-checked.
    """
    cut_short = [verdicts.Inconclusive(reason) for reason in RESOURCE_LIMITS]
    deadline = task.proof_deadline
    if deadline.has_expired or deadline.is_out_of_memory() or deadline.is_interrupted():
        cut_short.append(verdicts.Inconclusive(Reason.UNKNOWN))  # an unfinished side condition
    used: list[Attempt] = []
    for recorded in task.recorded[::-1]:  # a copy, latest first
        lost = {claim.name for claim in result.properties if claim.verdict in cut_short}
        if (attempt := _settled_part(recorded, lost)) is None:
            continue
        # As after Ctrl-C, nothing is explained.
        earlier = build_result(task, replace(attempt, stopped=Reason.INTERRUPTED))
        names = lost & {*proved_names(earlier), *earlier.violated, *earlier.unconfirmed}
        claims = {claim.name: claim for claim in earlier.properties if claim.name in names}
        proofs = {proof.name: proof for proof in earlier.proofs if proof.name in names}
        result = replace(
            result,
            properties=tuple(claims.get(claim.name, claim) for claim in result.properties),
            proofs=tuple(proofs.get(proof.name, proof) for proof in result.proofs),
        )
        if names & proved_names(earlier):
            used.append(attempt)
            axioms = dict.fromkeys((*result.unchecked_axioms, *earlier.unchecked_axioms))
            result = replace(
                result,
                lemmas=tuple(dict.fromkeys((*result.lemmas, *earlier.lemmas))),
                unchecked_axioms=tuple(axioms),
                abstractions=tuple(dict.fromkeys((*earlier.abstractions, *result.abstractions))),
            )
    return result, used


def _settled_part(attempt: Attempt, lost: set[str]) -> Attempt | None:
    """Return what an attempt has decided, or `None` if that includes none of the claims `lost`."""
    decided = [(goal, proof) for goal, proof in attempt.proofs if is_decided(proof)]
    if lost.isdisjoint({*attempt.violations, *(goal.name for goal, _ in decided)}):
        return None
    return attempt.confirm() if attempt.confirm else replace(attempt, proofs=decided)


def proved_names(result: Result) -> set[str]:
    """Return the names of the claims that hold."""
    return {claim.name for claim in result.properties if isinstance(claim.verdict, verdicts.Holds)}


def _with_imports(spec: PreparedSpec, lemma: InferredLemma) -> InferredLemma:
    with suppress(InvalidLemmaError):
        return replace(lemma, imports=required_imports(spec, [lemma.method]))
    return lemma


@dataclass(eq=False)
class _VerdictBuilder:
    """Converts a spec's proof results to verdicts; `unproved` names the open claims."""

    task: ProofTask
    spec: PreparedSpec
    request: ProveRequest
    deadline: Deadline
    attempt: Attempt
    unproved: Sequence[str]

    def build_verdict(self, goal: Goal, proof: ProofResult) -> tuple[verdicts.Verdict, ClaimProof]:
        """Return a claim's verdict; after cancellation, do no further analysis."""
        if goal.name in self.task.refuted:
            if isinstance(proof, Proved):  # other proofs may rest on this one
                message = f"{goal.name} is proved, but a search has violated it"
                raise InternalError(message)
            values = _symbolic_constant_values(self.spec, self.request)
            violation = self.task.first_search.violations[goal.name]
            return violation.verdict, ClaimProof(goal.name, values=values)
        # If the analysis is cancelled, `deadline.stopped` is set, and the second call skips the
        # parts that search or solve.
        if self.deadline.stopped is None:
            with catch_cancellation(self.deadline):
                return self._analyse_proof(goal, proof)
        return self._analyse_proof(goal, proof)

    def _analyse_proof(self, goal: Goal, proof: ProofResult) -> tuple[verdicts.Verdict, ClaimProof]:
        if isinstance(proof, Refuted | InductionFailure) and (
            why := self._describe_excluded(proof)
        ):
            proof = next(self._small_counterexamples(goal), Unknown(Reason.UNKNOWN, why))
        match proof:
            case Proved(k) if (reachable := self.attempt.reachable_set) is not None:
                cutoff = Reason.CONSTRAINT if reachable.within else None
                completeness = verdicts.Completeness(self.request.method, cutoff)
                claim = ClaimProof(goal.name, k, reachable_set=reachable)
                return verdicts.Holds(completeness, within=reachable.within), claim
            case Proved(k, used):
                names = tuple(name for name in used if name != goal.name)
                needed = self._required_assumptions(goal)
                lines = self.attempt.invariants.get(goal.name, ())
                claim = ClaimProof(
                    goal.name, k, names, assumption_necessity=needed, inferred_invariant=lines
                )
                return verdicts.Completeness(self.request.method, cutoff=None).verdict(), claim
            case Refuted(_, values):
                # z3 may pick huge parameters, at which the trace is hard to read and to replay.
                if any(size not in range(_MAX_READABLE_SIZE + 1) for size in values.values()):
                    for small in self._small_counterexamples(goal):
                        return self._violation_verdict(goal, small)
                return self._violation_verdict(goal, proof)
            case InductionFailure():
                return self._induction_failure_verdict(goal, proof)
            case Unknown(reason, message):
                gave_up = reason in {Reason.TIME, Reason.UNKNOWN, Reason.NOT_ENCODABLE}
                if gave_up and (violation := self._explicit_violation_verdict(goal)):
                    return violation
                return verdicts.Inconclusive(reason), ClaimProof(goal.name, solver_message=message)

    def _describe_excluded(self, proof: Refuted | InductionFailure) -> str | None:
        """Return why the values of a failure are no model of the spec, if they are none."""
        if not (proof.values and self.spec.loaded.module.claims_of_kind(ClaimKind.ASSUME)):
            return None
        spec = counterexamples.instantiate_if_valid(self.spec, proof.values)
        if spec is None or not (names := counterexamples.false_assumptions(spec)):
            return None
        return (
            f"the proof fails with {counterexamples.format_sizes(proof.values)}, where the "
            f"assumption `{names[0]}` raises or reaches a limit of the encoding: simplify it, or "
            "exclude such sizes in another `@assume`"
        )

    def _explicit_violation_verdict(self, goal: Goal) -> tuple[verdicts.Verdict, ClaimProof] | None:
        """Return the explicit-state counterexample to an unproved claim, if there is one."""
        violation = self._explicit_search.violations.get(goal.name)
        if violation is None:
            if self._explicit_search.stopped is Reason.TIME and not self.deadline.has_expired:
                self.task.notes.append(counterexamples.OVER_BUDGET_NOTE)
            return None
        values = _symbolic_constant_values(self.spec, self.request)
        return violation.verdict, ClaimProof(goal.name, values=values)

    def _induction_failure_verdict(
        self, goal: Goal, proof: InductionFailure
    ) -> tuple[verdicts.Verdict, ClaimProof]:
        """Report the counterexample to induction, or a real counterexample if one is found."""
        for refuted in self._small_counterexamples(goal):
            return self._violation_verdict(goal, refuted)
        violation = self._explicit_violation_verdict(goal)
        if violation is not None:
            return violation
        is_reachable = self._is_reachable(proof)
        if proof.values and (spec := counterexamples.try_instantiate_spec(self.spec, proof.values)):
            found = counterexamples.brief_violations(spec, [goal.name], self.deadline)
            if goal.name in found:
                return self._violation_verdict(goal, Refuted(found[goal.name].trace, proof.values))
            if _starts_early(spec, proof.trace, self.deadline):
                is_reachable = True
        values = counterexamples.model_parameters(self.spec, proof.values)
        trace = self._trace_with_error_message(proof)
        obstacle = CounterexampleToInduction(
            trace,
            values,
            is_reachable,
            proof.violated_lemma,
            remarks=proof.remarks,
            forgetful_loop=proof.forgetful_loop,
        )
        lines = self.attempt.invariants.get(goal.name, ())
        claim = ClaimProof(
            goal.name, proof.k, counterexample_to_induction=obstacle, inferred_invariant=lines
        )
        return verdicts.Inconclusive(Reason.INDUCTION), replace(claim, solver_message=proof.meaning)

    def _trace_with_error_message(self, proof: InductionFailure) -> Trace:
        """Return the failing step, with CPython's error message if it raises."""
        *_, last = proof.trace.steps
        if last.error is None:
            return proof.trace
        spec = counterexamples.instantiate_if_valid(self.spec, proof.values)
        return counterexamples.with_error_message(spec, proof.trace) if spec else proof.trace

    @cached_property
    def _explicit_search(self) -> counterexamples.CounterexampleSearch:
        """The explicit-state search of all unproved claims, at the spec's declared sizes."""
        if self.deadline.stopped is Reason.INTERRUPTED or (
            self.request.for_all and not counterexamples.assumptions_hold(self.spec)
        ):
            return counterexamples.NOT_SEARCHED
        with catch_cancellation(self.deadline):
            return self.task.search(self.unproved, self.deadline)
        return counterexamples.NOT_SEARCHED

    def _required_assumptions(self, goal: Goal) -> tuple[AssumptionNecessity, ...]:
        """Report the assumptions that a selected claim needs; only with `--for-all`."""
        claim_names = {claim.name for claim in self.spec.loaded.module.claims if not claim.lemma}
        if not (self.request.for_all and goal.name in {*claim_names, *self.task.temporal_names}):
            return ()
        if (analysis := self.attempt.assumption_analysis) is None:
            return self.attempt.needs.get(goal.name, ())
        if self.deadline.stopped is not None:
            return undecided_assumptions(analysis)
        self.task.report("finding the assumptions that a proof needs")
        return required_assumptions(analysis, goal)

    def _is_reachable(self, proof: InductionFailure) -> bool | None:
        state = proof.trace.steps[0].state
        if self.request.for_all or state is None or self.deadline.stopped is not None:
            return None
        if proof.violated_lemma is None and self._explicit_search.is_complete:
            return False  # otherwise the next step would violate the claim
        deadline = self.deadline.with_processor_budget(budgets.REACHABILITY_S)
        return counterexamples.is_reachable(
            self.spec.program, state, deadline, _REACHABILITY_MAX_STATES
        )

    def _small_counterexamples(self, goal: Goal) -> Iterator[Refuted]:
        """Yield counterexamples to `goal` at small values of the symbolic parameters."""
        analysis = self.attempt.assumption_analysis
        if self.request.for_all and analysis is not None and self.deadline.stopped is None:
            allowed = analysis.context.system.strict_assumption
            yield from small_counterexamples(replace(analysis.context, assumptions=allowed), goal)

    def _violation_verdict(
        self, goal: Goal, refuted: Refuted
    ) -> tuple[verdicts.Verdict, ClaimProof]:
        """Replay a counterexample with its parameter values, and report it."""
        try:
            spec = counterexamples.instantiate_spec(self.spec, refuted.values)
        except SpecError as error:
            (first, *_) = error.diagnostics
            sizes = ", ".join(f"{name}={value}" for name, value in refuted.values.items())
            diagnostic = InvalidAtAllowedSize(
                sizes, self.spec.loaded.module.name, first.message, span=first.span
            )
            raise ConfigError(diagnostic) from error
        values = counterexamples.model_parameters(self.spec, refuted.values)
        claim = ClaimProof(goal.name, values=values, module=spec.loaded.module)
        if refuted.lasso is not None:  # the search has replayed it
            return refuted.lasso, claim
        replay = partial(counterexamples.confirm_violation, spec, goal.name, refuted.trace)
        self.task.report("replaying a counterexample")
        try:
            verdict = self.deadline.run_past_limit(replay)
        except STOP_EXCEPTIONS as error:
            self.deadline.stopped = reason = stop_reason(error)
            return verdicts.Inconclusive(reason, unconfirmed_depth=refuted.trace.depth), claim
        # z3's trace may only show an error that CPython does not have: then search for a real one.
        if verdict is not None or not may_raise_spuriously(spec.loaded.module):
            return verdict or verdicts.Inconclusive(Reason.EVALUATION), claim
        with catch_cancellation(self.deadline):
            search = counterexamples.find_counterexamples(spec, [goal.name], self.deadline)
            if goal.name in search.violations:
                return search.violations[goal.name].verdict, claim
        claim = ClaimProof(goal.name, solver_message=describe_spurious_error(self.spec))
        return verdicts.Inconclusive(Reason.UNKNOWN), claim


def _starts_early(spec: PreparedSpec, trace: Trace, deadline: Deadline) -> bool:
    """Return whether `trace` starts in one of the first states that a search of `spec` reaches."""
    module, state = spec.loaded.module, trace.steps[0].state
    # A step that starts inside a loop has locals too, which the state does not show.
    is_whole_step = trace.steps[-1].action in {None, *(action.name for action in module.actions)}
    if state is None or not is_whole_step or counterexamples.may_have_huge_choice(module):
        return False
    deadline = deadline.with_processor_budget(budgets.PYTHON_SEARCH_S)
    with suppress(TypeError, TypeMismatch):  # the state may exceed a bound that the proof drops
        return bool(counterexamples.is_reachable(spec.program, state, deadline, _EARLY_STATES))
    return False


def _symbolic_constant_values(spec: PreparedSpec, request: ProveRequest) -> Binding:
    """Return the concrete values that the symbolic constants have in the loaded spec."""
    return tuple(pair for pair in spec.loaded.module.parameters if pair[0] in request.for_all)
