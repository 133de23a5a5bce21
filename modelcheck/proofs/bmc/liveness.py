"""Bounded model checking of LTL claims by the lasso encoding (Biere et al. 1999).

A lasso's last state equals an earlier one, or the trace stutters there forever.  An LTL formula
over a lasso unrolls to a propositional formula over its states.

Fairness is added lazily: when a candidate lasso violates a fairness constraint, that constraint is
added and the query repeated.  A bad prefix is reported for a claim that has no lasso within the
bound.

Source: A. Biere, A. Cimatti, E. Clarke and Y. Zhu, "Symbolic model checking without BDDs", TACAS
1999.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import chain
from typing import TypeAlias, assert_never

from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.fairness import FairnessEvaluator
from modelcheck.engines.python.temporal_claims import PropositionError, ground_or_reject
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module, Refinement, Typed
from modelcheck.ir.monotonic import has_monotonic_parameter
from modelcheck.ir.temporal import Temporal
from modelcheck.ir.values import Value
from modelcheck.limits import Deadline, stop_reason
from modelcheck.liveness import lasso_validation
from modelcheck.liveness.result import LivenessResult
from modelcheck.liveness.vacuity import VacuityCheck
from modelcheck.passes.normal_form import normalise
from modelcheck.passes.temporal_analysis import (
    ground_proposition_claims,
    taken_predicates,
    witness_claim,
)
from modelcheck.proofs.bmc.safety import BmcOptions
from modelcheck.proofs.one_size.encoding.action_predicates import ActionPredicates
from modelcheck.proofs.one_size.encoding.encoder import SpecialisedTransitions
from modelcheck.proofs.one_size.encoding.transition_system import (
    ClaimInstance,
)
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.one_size.values.types import lift
from modelcheck.proofs.smt import cancellation
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.cancellation import translate_z3_errors
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.proofs.smt.solver import Sat, Solver, Unknown, unwrap_or_cancel
from modelcheck.proofs.smt.terms import Formula
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import (
    Advice,
    Completeness,
    Holds,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    Verdict,
    Violated,
)
from modelcheck.runner.iteration_limits import explain_iteration_limits
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics import ltl
from modelcheck.semantics.interpreter.environment import Env
from modelcheck.semantics.interpreter.transition_system import DomainError, enumerate_bindings
from modelcheck.semantics.ltl import has_bad_prefix, refuted_positions
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

FairnessKey: TypeAlias = tuple[str, tuple[Value, ...]]
"""The action or method, with its arguments, that a fairness constraint applies to."""


@frozen(slots=True, eq=False)
class LtlQuery:
    """An LTL claim for one binding of its parameters.

    Each atomic proposition is encoded twice: for initial and stuttering positions, and for
    positions after a step.
    """

    name: str
    binding: Binding
    formula: ltl.Formula
    at_stutter: tuple[ClaimInstance, ...]
    after_step: tuple[ClaimInstance, ...]


@frozen(slots=True, eq=False)
class EncodedFairness:
    """An encoded fairness constraint: whether its action is taken, and whether it is enabled."""

    kind: str
    taken: Formula
    enabled: Formula


@frozen(slots=True, eq=False)
class CandidateLasso:
    """A counterexample, not yet replayed: the steps after `loop` repeat, or it ends there."""

    name: str
    binding: Binding
    trace: Trace
    loop: int


class LassoSearch:
    """An incremental search for lassos and finite counterexamples, shortest first."""

    def __init__(
        self,
        steps: SpecialisedTransitions,
        module: Module,
        names: frozenset[str] | None,
        deadline: Deadline,
        *,
        excludes_faults: bool = False,
    ) -> None:
        """Start at length 0, with the claims in `names`, or all claims.

        `steps` are the transitions of `module`.  With `excludes_faults`, a fault step never counts
        as a step of a `@fair` method.

        Raises: `EncodingError` or `TooWideError` if a claim is not encodable; whatever `deadline`
        raises.
        """
        constraints = module.claims_of_kind(ClaimKind.CONSTRAINT)
        methods = taken_predicates(module, ())
        grounds = [
            (claim.name, binding, ground_or_reject(claim, binding))
            for claim in module.temporal
            if names is None or claim.name in names
            for binding in enumerate_bindings(claim.parameters, Env({}, {}))
            if not isinstance(binding, DomainError)
        ]
        propositions = [
            *dict.fromkeys(chain.from_iterable(ground.conditions for *_, ground in grounds))
        ]
        at_stutter, after_step = ground_proposition_claims(propositions)
        claims = (*constraints, *methods, *at_stutter, *after_step)
        bare = replace(module, claims=claims, temporal=(), fair=(), refinements=())
        self._system = system = steps.build_system(normalise(Typed(bare)))
        encoded = system.claims[len(constraints) :]
        self._kinds = module.fairness()
        self._spinners = {action.name for action in module.actions if action.may_spin}
        self._methods = {
            (claim.claim.name, tuple(value for _, value in instance.binding)): instance
            for claim in encoded[: len(methods)]
            for instance in claim.instances
        }
        instances = [claim.instances[0] for claim in encoded[len(methods) :]]
        # `after_step` is empty if no proposition depends on the step; then both halves are one.
        stuttering = dict(zip(propositions, instances, strict=False))
        stepping = dict(zip(propositions, instances[len(after_step) :], strict=False))
        self.queries = tuple(
            LtlQuery(
                name,
                binding,
                ground.formula,
                tuple(stuttering[condition] for condition in ground.conditions),
                tuple(stepping[condition] for condition in ground.conditions),
            )
            for name, binding, ground in grounds
        )
        self._is_step_dependent = bool(after_step)
        self._steps = ActionPredicates(system.algebra, system.variables, system.transitions)
        self._solver = solver = Solver(deadline, finite=True)
        self._unrolling = Unrolling(system)
        self._fair: dict[FairnessKey, EncodedFairness] = {}
        self._length = 0
        self.may_prune = smt.conj(system.constraint, system.step_constraint) is not True
        """Whether a constraint may prune traces."""
        solver.add(self._unrolling.at_frame(system.init, 0))
        self._may_be_fair: Formula = True
        if excludes_faults and methods:
            others = (action.name for action in module.actions if not action.fault)
            self._may_be_fair = smt.disj_all(self._steps.happened(other, ()) for other in others)

    def add_fairness(self, keys: Iterable[FairnessKey]) -> None:
        """Restrict the search to traces that also satisfy these fairness constraints."""
        added = {key: self._encode_fairness(*key) for key in keys if key not in self._fair}
        if not added:  # the search would find the same trace forever
            message = "the spec's class does not confirm a candidate lasso"
            raise InternalError(message)
        self._fair |= added

    def _encode_fairness(self, name: str, arguments: tuple[Value, ...]) -> EncodedFairness:
        method = self._methods.get((name, arguments))
        if method is not None:
            # Where the method raises its value is unknown, so no lasso is unfair because of it.
            may_count = smt.conj(smt.disj(method.holds, method.raises), self._may_be_fair)
            counts = smt.conj(method.holds, smt.neg(method.raises), self._may_be_fair)
            return EncodedFairness(self._kinds[name], may_count, self._steps.is_enabled(counts))
        symbolic_arguments = tuple(map(lift, arguments))
        spins = name in self._spinners and self._steps.has_self_loop(name, symbolic_arguments)
        return EncodedFairness(
            self._kinds[name],
            smt.disj(spins, self._steps.happened(name, symbolic_arguments)),
            smt.conj(
                smt.neg(spins), self._steps.possible(name, symbolic_arguments, is_after=False)
            ),
        )

    def find_lasso(self, queries: Sequence[LtlQuery]) -> CandidateLasso | Unknown | None:
        """Return a fair lasso of the current length that violates one of the claims, if any.

        Requires: `apply_constraints` was called at this length.
        """
        cases = [
            (
                query,
                loop,
                smt.conj(self._encode_fair_loop(loop), self._encode_violation(query, loop)),
            )
            for loop in range(self._length + 1)
            for query in queries
        ]
        return self._find_trace(cases)

    def find_evaluation_error(self, queries: Sequence[LtlQuery]) -> CandidateLasso | Unknown | None:
        """Return a trace of the current length at whose end an atomic proposition raises."""
        at, last = self._unrolling.at_frame, self._length

        def raises(query: LtlQuery) -> Formula:
            at_end = smt.disj_all(at(instance.raises, last) for instance in query.at_stutter)
            if not last:
                return at_end
            frame = last - self._is_step_dependent
            in_step = smt.disj_all(at(instance.raises, frame) for instance in query.after_step)
            return smt.disj(at_end, in_step)

        return self._find_trace([(query, last, raises(query)) for query in queries])

    def find_bad_prefix(self, queries: Sequence[LtlQuery]) -> CandidateLasso | Unknown | None:
        """Return a trace of the current length of which every continuation violates a claim."""
        refutable = (query for query in queries if has_bad_prefix(query.formula))
        cases = [(query, self._length, self._encode_bad_prefix(query)) for query in refutable]
        return self._find_trace(cases)

    def _find_trace(
        self, cases: Sequence[tuple[LtlQuery, int, Formula]]
    ) -> CandidateLasso | Unknown | None:
        """Return a trace that satisfies one of the cases: a query, a loop start and a formula."""
        answer = self._solver.check(smt.disj_all(case for _, _, case in cases))
        if isinstance(answer, Unknown):
            return answer
        if not isinstance(answer, Sat):
            return None
        query, loop, _ = next(case for case in cases if smt.is_true_in(answer.model, case[2]))
        trace = self._unrolling.decode_trace(answer.model, self._length)
        return CandidateLasso(query.name, query.binding, trace, loop)

    def add_step(self) -> None:
        """Add a non-stuttering step, unconstrained until `apply_constraints` is called."""
        system = self._system
        self._solver.add(
            self._unrolling.at_frame(smt.conj(system.step, system.changes_state), self._length)
        )
        self._length += 1

    def apply_constraints(self) -> Unknown | bool:
        """Assert the constraints on the last step and state; return whether a trace remains."""
        system, at, last = self._system, self._unrolling.at_frame, self._length
        self._solver.add(at(system.constraint, last))
        if last:
            self._solver.add(at(system.step_constraint, last - 1))
        answer = self._solver.check()
        return answer if isinstance(answer, Unknown) else isinstance(answer, Sat)

    def _encode_loop_closure(self, loop: int) -> Formula:
        """Encode that the last state equals state `loop`."""
        variable_at, last = self._unrolling.variable_at, self._length
        if loop == last:
            return True
        return smt.conj_all(
            variable_at(variable.current, loop) == variable_at(variable.current, last)
            for variable in self._system.variables
        )

    def _encode_violation(self, query: LtlQuery, loop: int) -> Formula:
        """Encode that the lasso violates the claim and that no atomic proposition raises."""
        truths, raises = self._encode_propositions(query, has_ended=loop == self._length)
        position_count = self._length + 1 + (loop == self._length)
        is_true = encode_ltl(query.formula, truths, position_count, loop + 1)[0]
        return smt.conj(self._encode_loop_closure(loop), smt.neg(is_true), smt.neg(raises))

    def _encode_bad_prefix(self, query: LtlQuery) -> Formula:
        """Encode that the trace is a bad prefix on which no atomic proposition raises."""
        truths, raises = self._encode_propositions(query, has_ended=False)

        def literal(number: int, at: int, value: bool) -> Formula:
            return truths[number][at] if value else smt.neg(truths[number][at])

        refuted = refuted_positions(
            query.formula, self._length + 1, literal, smt.conj_all, smt.disj_all
        )
        return smt.conj(refuted[0], smt.neg(raises))

    def _encode_propositions(
        self, query: LtlQuery, *, has_ended: bool
    ) -> tuple[list[list[Formula]], Formula]:
        """Encode each atomic proposition at each position, and that one of them raises."""
        truths: list[list[Formula]] = []
        raises: list[Formula] = []
        first = 0 if self._is_step_dependent else 1  # a step predicate is indexed by its pre-state
        for at_stutter, after_step in zip(query.at_stutter, query.after_step, strict=True):
            at_steps = [(after_step, first + frame) for frame in range(self._length)]
            ended = [(at_stutter, self._length)] if has_ended else []
            positions = [(at_stutter, 0), *at_steps, *ended]
            truths.append(
                [self._unrolling.at_frame(case.holds, frame) for case, frame in positions]
            )
            raises += [self._unrolling.at_frame(case.raises, frame) for case, frame in positions]
        return truths, smt.disj_all(raises)

    def _encode_fair_loop(self, loop: int) -> Formula:
        """Encode that the lasso satisfies every active fairness constraint."""
        at, last = self._unrolling.at_frame, self._length
        states = range(min(loop + 1, last), last + 1)

        def is_fair(fairness: EncodedFairness) -> Formula:
            taken = smt.disj_all(at(fairness.taken, frame) for frame in range(loop, last))
            enabled = [at(fairness.enabled, frame) for frame in states]
            is_required = (
                smt.conj_all(enabled) if fairness.kind == "weak" else smt.disj_all(enabled)
            )
            return smt.disj(taken, smt.neg(is_required))

        return smt.conj_all(map(is_fair, self._fair.values()))


def encode_ltl(
    formula: ltl.Formula, truths: Sequence[Sequence[Formula]], position_count: int, loop: int
) -> list[Formula]:
    """Encode the truth of `formula` at each position of a lasso, as `truth_by_position` does.

    `truths[p][i]` is the truth of proposition `p` at position `i`.  Positions from `loop` repeat.
    """

    def encode(operand: ltl.Formula) -> list[Formula]:
        return encode_ltl(operand, truths, position_count, loop)

    def fold_suffixes(
        operand: ltl.Formula, join: Callable[[Iterable[Formula]], Formula]
    ) -> list[Formula]:
        encoded = encode(operand)
        return [join(encoded[min(position, loop) :]) for position in range(position_count)]

    match formula:
        case ltl.Proposition(number=number):
            return [*truths[number]]
        case ltl.Always(of=operand):
            return fold_suffixes(operand, smt.conj_all)
        case ltl.Eventually(of=operand):
            return fold_suffixes(operand, smt.disj_all)
        case ltl.Implies(first=first, then=then):
            return [smt.implies(*pair) for pair in zip(encode(first), encode(then), strict=True)]
        case ltl.Conjunction(of=operands) | ltl.Disjunction(of=operands):
            join = smt.conj_all if isinstance(formula, ltl.Conjunction) else smt.disj_all
            encoded = [encode(part) for part in operands]
            return [join(part[position] for part in encoded) for position in range(position_count)]
        case _:
            assert_never(formula)


def check_temporal_claims(
    spec: PreparedSpec,
    steps: SpecialisedTransitions,
    options: BmcOptions,
    clock: Deadline,
    on_depth: Callable[[int], None],
) -> LivenessResult:
    """Check the temporal claims up to the depth limit; `steps` is the encoded relation.

    `on_depth` is called before each length is searched.
    """
    module, names = spec.loaded.module, options.names
    selected = [claim.name for claim in module.temporal if names is None or claim.name in names]
    verdicts: dict[str, Verdict] = {
        claim.name: Inconclusive(Reason.NOT_ENCODABLE)
        for claim in module.temporal
        if claim.name in selected and has_monotonic_parameter(claim)
    }
    names = frozenset(selected).difference(verdicts)
    if not names:
        return LivenessResult(
            tuple(PropertyResult(name, ClaimKind.TEMPORAL, verdicts[name]) for name in selected)
        )
    prefixes: dict[str, Violated] = {}
    untested: tuple[VacuousPass, ...] = ()
    roots = [body for claim in module.temporal for body in claim.bodies]
    roots += [method.function for method in module.fair]
    try:
        with translate_z3_errors(clock.is_out_of_memory), explain_iteration_limits(module, roots):
            lassos = LassoSearch(steps, module, names, clock)
            default_verdict = _search_lassos(spec, options, lassos, on_depth, verdicts, prefixes)
            is_constrained = default_verdict == Inconclusive(Reason.CONSTRAINT)
            if isinstance(default_verdict, Holds) or is_constrained:
                remaining = {*selected} - {*verdicts, *prefixes}
                claims = [claim for claim in module.temporal if claim.name in remaining]
                clock.begin_phase(Advice.VACUITY.value)
                with cancellation.catch_cancellation(clock):
                    untested = _vacuous_claims(spec, steps, claims, clock, is_cut=lassos.may_prune)
                if clock.stopped is not None:
                    clock.advice.cut_short[Advice.VACUITY] = clock.stopped
    except (EncodingError, TooWideError):
        default_verdict = Inconclusive(Reason.NOT_ENCODABLE)
    except cancellation.CANCELLATIONS as error:
        default_verdict = Inconclusive(stop_reason(error))
    errors = [
        PropertyResult(name, ClaimKind.EVALUATION, verdict)
        for name, verdict in verdicts.items()
        if name not in selected
    ]
    decided = prefixes | verdicts
    results = (
        PropertyResult(name, ClaimKind.TEMPORAL, decided.get(name, default_verdict))
        for name in selected
    )
    return LivenessResult((*results, *errors), untested)


def _search_lassos(
    spec: PreparedSpec,
    options: BmcOptions,
    lassos: LassoSearch,
    on_depth: Callable[[int], None],
    verdicts: dict[str, Verdict],
    prefixes: dict[str, Violated],
) -> Verdict:
    """Fill in `verdicts` and `prefixes`, and return the verdict of all remaining claims."""
    queries: tuple[LtlQuery, ...] = lassos.queries
    for length in range(options.depth + 1):
        on_depth(length)
        can_extend = (
            _add_bad_prefixes(spec, lassos, queries, prefixes) or lassos.apply_constraints()
        )
        if isinstance(can_extend, Unknown):
            return Inconclusive(can_extend.reason)
        if not can_extend:
            cutoff = Reason.CONSTRAINT if lassos.may_prune else None
            return Completeness(Method.BOUNDED, cutoff).verdict()
        while queries:
            candidate = lassos.find_lasso(queries) or lassos.find_evaluation_error(queries)
            if candidate is None:
                break
            if isinstance(candidate, Unknown):
                return Inconclusive(candidate.reason)
            try:
                validated = lasso_validation.validate_lasso(
                    spec.program, candidate.name, candidate.binding, candidate.trace, candidate.loop
                )
            except PropositionError as error:
                verdict = error.violation(candidate.trace)
                verdicts.setdefault(ClaimKind.EVALUATION.value, verdict)
                validated = Inconclusive(Reason.EVALUATION)
            if isinstance(validated, tuple):
                lassos.add_fairness(validated)
                continue
            verdicts[candidate.name] = validated
            queries = tuple(query for query in queries if query.name != candidate.name)
            if isinstance(validated, Violated) and not options.keep_going:
                return Inconclusive(Reason.STOPPED)
        if not queries:
            break
        if length < options.depth:
            lassos.add_step()
    return Inconclusive(Reason.DEPTH)


def _add_bad_prefixes(
    spec: PreparedSpec,
    lassos: LassoSearch,
    queries: tuple[LtlQuery, ...],
    prefixes: dict[str, Violated],
) -> Unknown | None:
    """Add a bad prefix of the current length for each claim that has none yet."""
    while True:
        prefix = lassos.find_bad_prefix([query for query in queries if query.name not in prefixes])
        if prefix is None or isinstance(prefix, Unknown):
            return prefix
        name = prefix.name
        prefixes[name] = lasso_validation.confirm_bad_prefix(
            spec.program, name, prefix.binding, prefix.trace
        )


def _vacuous_claims(
    spec: PreparedSpec,
    steps: SpecialisedTransitions,
    claims: Sequence[Temporal],
    clock: Deadline,
    *,
    is_cut: bool,
) -> tuple[VacuousPass, ...]:
    """Return why each of these claims, which have no counterexample, is vacuous, if it is.

    Requires: the behaviours within the constraints have a bounded length.
    Raises: `CancelledError` at a limit.
    """
    system, vacuous = TransitionSystem(spec.program), list[VacuousPass]()
    with use_context(system.context):
        fairness = FairnessEvaluator(system, system.predicates)
        behaviours = _BoundedBehaviours(system, fairness, steps, clock)
        check = VacuityCheck(system, fairness, behaviours, is_cut=is_cut)
        for claim in claims:
            # A query that cannot be encoded leaves the verdict unchanged.
            with suppress(EncodingError, TooWideError):
                if (reason := check.explain(claim, fairness.kinds)) is not None:
                    vacuous.append(VacuousPass(claim.name, reason))
    return tuple(vacuous)


@dataclass(eq=False)
class _BoundedBehaviours:
    """Implements `Behaviours` by unrolling until no longer trace exists."""

    _system: TransitionSystem
    _fairness: FairnessEvaluator
    _steps: SpecialisedTransitions
    _clock: Deadline

    def has_fair_witness(self, claim: Temporal, premise: int | None) -> bool:
        return self.violating_cycle(witness_claim(claim, premise), self._fairness) is not None

    def witness_prefix(
        self, claim: Temporal, premise: int | None
    ) -> Sequence[InternedState] | None:
        lassos = self._new_lasso_search(witness_claim(claim, premise), self._fairness)
        while (prefix := unwrap_or_cancel(lassos.find_bad_prefix(lassos.queries))) is None:
            if not unwrap_or_cancel(lassos.apply_constraints()):
                return None
            lassos.add_step()
        return lasso_validation.trace_states(self._system, prefix.trace)

    def violating_cycle(
        self, claim: Temporal | Refinement, fairness: FairnessEvaluator
    ) -> Sequence[InternedState] | None:
        if not isinstance(claim, Temporal):
            return None
        lassos = self._new_lasso_search(claim, fairness)
        while unwrap_or_cancel(lassos.apply_constraints()):
            while (lasso := unwrap_or_cancel(lassos.find_lasso(lassos.queries))) is not None:
                # Every behaviour ends, so its cycle is stuttering in the last state.
                last = lasso_validation.trace_states(self._system, lasso.trace)[-1:]
                violated = lasso_validation.violated_fairness(fairness, last, 0)
                if not violated:
                    return last
                lassos.add_fairness(violated)
            lassos.add_step()
        return None

    def _new_lasso_search(self, claim: Temporal, fairness: FairnessEvaluator) -> LassoSearch:
        module = replace(self._system.program.module, temporal=(claim,))
        excludes_faults = fairness.excludes_faults
        return LassoSearch(self._steps, module, None, self._clock, excludes_faults=excludes_faults)
