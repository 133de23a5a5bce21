"""k-induction, with Houdini to select a mutually inductive set of lemmas.

    init(0)                                     =>  P(0)
    P(0) and step(0, 1) and ... P(k-1)          =>  P(k)

The inductive step may assume lemmas.  These are proved first, in one joint induction that
repeatedly drops the candidates that fail.

Induction is fast and gives the same answer on every machine, and its counterexample is one readable
step.  Lemmas are ordinary invariants, so explicit search refutes a false one before z3 starts, and
they document why the protocol is correct.  Those for integer bounds and for dicts that have all
their keys are generated.  Someone has to write any others that `--find` does not infer.  Integers
are bit-vectors when all bounds are known, which keeps nonlinear arithmetic decidable, and z3
integers otherwise.

Rejected: induction without lemmas proves almost nothing.  Spacer alone is fragile, since one more
variable or another z3 version can turn 0.2 s into no answer.  On counter abstractions, `--find`
therefore first tries candidates from the guards.

Source: M. Sheeran, S. Singh and G. Stalmarck, "Checking safety properties using induction and a
SAT-solver", FMCAD 2000; C. Flanagan and K. R. M. Leino, "Houdini, an annotation assistant for
ESC/Java", FME 2001.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from operator import is_
from typing import TypeAlias

from modelcheck.ir.claims import SEARCHED_KINDS, ClaimKind
from modelcheck.ir.graph_search import depth_first
from modelcheck.limits import Deadline
from modelcheck.proofs.one_size.encoding.transition_system import EncodedClaim, SymbolicSystem
from modelcheck.proofs.one_size.encoding.unrolling import Unrolling
from modelcheck.proofs.one_size.induction.model_minimisation import (
    minimise_model,
    minimise_parameters,
    parameter_values,
)
from modelcheck.proofs.one_size.induction.virtual_substitution import init_exists_condition
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.integers import BitVectorEncoding
from modelcheck.proofs.smt.solver import Sat, Solver, SolverAnswer, Unknown, Unsat
from modelcheck.proofs.smt.terms import Formula, conj, conj_all, disj, disj_all, is_true_in, neg
from modelcheck.results.proof import BOUNDS_LEMMA_PREFIX
from modelcheck.results.verdict import Reason, Violated
from modelcheck.semantics.trace import NO_INITIAL_STATE, Step, Trace
from modelcheck.source.frozen import frozen

EVALUATION = "evaluation"
"""The name of the built-in goal that nothing raises or goes out of bounds."""

VACUOUS = Unknown(Reason.EVALUATION, "")
"""The result for every claim when there is no initial state."""


@frozen(slots=True, eq=False)
class Goal:
    """A formula to prove: a state predicate, or a step predicate if `over_steps`."""

    name: str
    formula: Formula
    over_steps: bool = False


@frozen(slots=True)
class Proved:
    """The goal is `k`-inductive relative to the named lemmas."""

    k: int
    lemmas: tuple[str, ...]


@frozen(slots=True)
class Refuted:
    """A reachable counterexample; `values` are those of the symbolic parameters."""

    trace: Trace
    values: Mapping[str, int]
    lasso: Violated | None = None
    """For a temporal claim, the verdict of the search that found it."""


@frozen(slots=True)
class InductionFailure:
    """The last step, with both its states, of a counterexample to `k`-induction.

    These states may be unreachable.
    """

    k: int
    trace: Trace
    values: Mapping[str, int]
    violated_lemma: str | None = None
    """The lemma that the step violates, if that is not the goal itself."""
    meaning: str = ""
    """For a temporal claim, what the state or step shows."""
    remarks: tuple[str, ...] = ()
    forgetful_loop: int | None = None
    """As in `CounterexampleToInduction`."""


ProofResult: TypeAlias = Proved | Refuted | InductionFailure | Unknown
Proofs: TypeAlias = Sequence[tuple[Goal, ProofResult]]


def is_decided(proof: ProofResult | None) -> bool:
    """Return whether a claim is proved or refuted."""
    return isinstance(proof, Proved | Refuted)


def proved_goals(proofs: Proofs) -> dict[str, Proved]:
    """Return the successful proofs by the names of their goals, in order."""
    return {goal.name: proof for goal, proof in proofs if isinstance(proof, Proved)}


def cited_lemmas(proofs: Proofs) -> set[str]:
    """Return the names of the lemmas that the successful proofs use."""
    return {name for proof in proved_goals(proofs).values() for name in proof.lemmas}


def are_decided(proofs: Proofs) -> bool:
    """Return whether every goal is proved or refuted."""
    return all(is_decided(proof) for _, proof in proofs)


@frozen(slots=True, eq=False)
class ProofContext:
    """A system, the assumptions on its parameters, and the invariants proved so far."""

    unrolling: Unrolling
    """The system.  Contexts that are derived from this one share the cache of its formulas."""
    assumptions: Formula
    deadline: Deadline
    invariants: tuple[Goal, ...] = ()
    incremental: IncrementalInduction | None = None
    """Solvers to reuse from one goal to the next."""

    @property
    def system(self) -> SymbolicSystem:
        """The system that is unrolled."""
        return self.unrolling.system

    @property
    def state_invariants(self) -> list[Formula]:
        """The formulas of the known invariants that are about one state."""
        return [invariant.formula for invariant in self.invariants if not invariant.over_steps]

    @property
    def is_finite(self) -> bool:
        """Whether all integers are bit-vectors, so that a SAT solver decides the queries."""
        return isinstance(self.system.algebra.numbers, BitVectorEncoding)

    @property
    def known_names(self) -> set[str]:
        """The names of the known invariants."""
        return {invariant.name for invariant in self.invariants}

    def make_solver(self) -> Solver:
        """Return a new solver with the assumptions asserted."""
        solver = Solver(self.deadline, finite=self.is_finite)
        solver.add(self.assumptions)
        return solver

    def with_shared_solvers(self) -> ProofContext:
        """Return a context for proving many goals, while invariants are only added."""
        return replace(self, incremental=IncrementalInduction(self))

    def is_one_step_inductive(self, goal: Goal) -> bool:
        """Return whether the shared solvers prove `goal`; they never try `evaluation`."""
        shared, known = self.incremental, self.state_invariants
        if shared is None or goal.name == EVALUATION or not shared.is_valid_for(self):
            return False
        check = shared.check_step_goal if goal.over_steps else shared.check_state_goal
        return isinstance(check(goal.formula, known), Unsat)


def proof_goals(system: SymbolicSystem) -> tuple[Goal, ...]:
    """Return every provable goal: lemmas, safety claims and `evaluation`."""
    return (*candidate_lemmas(system), *claim_goals(system), no_error_goal(system))


def named_goals(system: SymbolicSystem, names: Collection[str]) -> list[Goal]:
    """Return the goals with these names, in the order of `proof_goals`."""
    return [goal for goal in proof_goals(system) if goal.name in names]


def claim_goals(system: SymbolicSystem) -> tuple[Goal, ...]:
    """Return the safety claims as goals.  Lemmas are excluded."""
    return tuple(
        Goal(encoded.claim.name, encoded.holds_for_all_bindings, encoded.claim.over_steps)
        for encoded in system.claims
        if encoded.claim.kind.is_safety and not encoded.claim.lemma
    )


def candidate_lemmas(system: SymbolicSystem) -> tuple[Goal, ...]:
    """Return the candidate lemmas: the built-in ones, then the spec's.

    The built-in lemmas are dict totality and, with symbolic parameters, integer bounds.
    """
    declared = [encoded for encoded in system.claims if encoded.claim.lemma]
    built_in = [
        *system.totality_invariants,
        *((f"{BOUNDS_LEMMA_PREFIX}{name}", bound) for name, bound in system.bounds_invariants),
    ]
    return (
        *(Goal(name, formula) for name, formula in built_in),
        *(Goal(lemma.claim.name, lemma.holds_for_all_bindings) for lemma in declared),
    )


def no_error_goal(system: SymbolicSystem) -> Goal:
    """Return the goal that no evaluation error occurs and all integers stay in bounds.

    It covers actions, state and step claims, and `@final` in deadlocked states.
    `prove_by_induction` also checks `@init` for this goal.
    """
    bounds = _encode_bounds(system)
    errors = state_claim_errors(system)
    return Goal(EVALUATION, conj(neg(errors), neg(_encode_outgoing_error(system)), bounds))


def _encode_bounds(system: SymbolicSystem) -> Formula:
    return conj_all(formula for _, formula in system.bounds_invariants)


def state_claim_errors(system: SymbolicSystem) -> Formula:
    """Encode that an invariant, a constraint or a cover raises in the current state."""
    kinds = [kind for kind in SEARCHED_KINDS if kind is not ClaimKind.FINAL]
    claims = (encoded for kind in kinds for encoded in system.claims_of_kind(kind))
    return _encode_claim_errors(encoded for encoded in claims if not encoded.claim.over_steps)


def _encode_outgoing_error(system: SymbolicSystem) -> Formula:
    """Encode that an action, a step claim or a `@final` condition raises in the current state."""
    over_steps = _encode_claim_errors(claim for claim in system.claims if claim.claim.over_steps)
    if over_steps is not False:
        # Avoid the bit-vector selector: a certificate for all sizes must use only integers.
        over_steps = conj(over_steps, disj_all(map(system.action_relation, system.transitions)))
    final_errors = _encode_claim_errors(system.claims_of_kind(ClaimKind.FINAL))
    if final_errors is not False:
        with suppress(EncodingError):  # else require that it raises in no state
            final_errors = conj(system.is_deadlocked, final_errors)
    return disj(
        disj_all(transition.raises for transition in system.transitions), over_steps, final_errors
    )


def _encode_claim_errors(claims: Iterable[EncodedClaim]) -> Formula:
    return disj_all(formula for claim in claims for _, formula in claim.error_cases)


def houdini(
    context: ProofContext, candidates: Iterable[Goal]
) -> tuple[tuple[Goal, ...], Unknown | None]:
    """Return the largest mutually inductive subset of `candidates`.

    If the solver gives up, return no goals and its `Unknown`.
    """
    surviving: tuple[Goal, ...] = tuple(candidates)
    # Dropping a goal weakens only the hypotheses of the step, so the initial states need one pass.
    for frame in (0, 1):
        while surviving:
            # No inductive subset contains a dropped goal: the step that broke it started in a state
            # that satisfies every survivor, and so every subset.  Hence the fixpoint is the largest
            # one, whichever counterexamples z3 returns (Flanagan and Leino).
            kept = _drop_violated(context, surviving, frame)
            if isinstance(kept, Unknown):
                return (), kept
            if len(kept) == len(surviving):
                break
            surviving = kept
    return surviving, None


def _drop_violated(
    context: ProofContext, goals: Sequence[Goal], steps: int
) -> tuple[Goal, ...] | Unknown:
    """Drop goals that are violated in an initial state (`steps` is 0) or after one step (1).

    The step starts in a state where all goals hold.  If any is violated, at least one is dropped.
    """
    at, solver = context.unrolling.at_frame, context.make_solver()
    queries = {goal: neg(at(goal.formula, steps)) for goal in goals}
    if steps == 0:
        solver.add(at(context.system.init, 0))
    else:
        _assert_step(solver, context, 0)
        solver.add(*(at(goal.formula, 0) for goal in goals))
        for goal in goals:
            # The goal holds before the step, so only a step that writes one of its variables can
            # break it.
            changes = context.system.frame_rule.may_change(goal.formula)
            queries[goal] = conj(at(changes, 0), queries[goal])
    # A SAT solver is much faster on the separate queries than on their disjunction.
    groups = [(goal,) for goal in goals] if context.is_finite else [goals]
    for group in groups:
        asked = [goal for goal in group if goal in queries]
        answer = solver.check(disj_all(queries[goal] for goal in asked))
        if isinstance(answer, Unknown):
            return answer
        if isinstance(answer, Sat):
            # One model usually refutes more goals than were asked about, which saves their queries.
            queries = {
                goal: query
                for goal, query in queries.items()
                if is_true_in(answer.model, at(goal.formula, steps))
            }
            # To the caller, dropping nothing means that the goals are inductive.
            if all(goal in queries for goal in asked):
                return Unknown(Reason.UNKNOWN, "a model that violates none of the lemmas")
    return tuple(queries)


def prove_by_induction(context: ProofContext, goal: Goal, max_k: int) -> ProofResult:
    """Prove `goal` by k-induction for `k` up to `max_k`, assuming the known invariants.

    For each `k` the base case, of `k - 1` steps, is checked first.
    """
    known = tuple(invariant.name for invariant in context.invariants)
    if context.is_one_step_inductive(goal):
        return Proved(1, known)
    system, unrolling = context.system, context.unrolling
    base, step = context.make_solver(), context.make_solver()
    if goal.name == EVALUATION and (refuted := _check_init(base, context)):
        return refuted
    base.add(unrolling.at_frame(system.init, 0))
    # Both solvers only grow.  At the top of each round, `base` has the paths of `k - 1` steps from
    # an initial state.  `step` has no initial state: it gets the paths of `k` steps from anywhere,
    # with the goal assumed in every frame but the last.  The states of a path need not be distinct,
    # so a true goal may fail for every `k`.
    for k in range(1, max_k + 1):
        frame = k - 1
        if refuted := _check_base_case(base, goal, frame, context):
            return refuted
        _assert_step(step, context, frame)
        step.add(unrolling.at_frame(goal.formula, frame))
        if goal.over_steps:
            # A step claim is proved for the step that follows the `k` assumed ones.
            _assert_step(base, context, frame)
            _assert_step(step, context, k)
        answer = step.check(neg(unrolling.at_frame(goal.formula, k)))
        if isinstance(answer, Unsat):
            return Proved(k, known)
        if isinstance(answer, Unknown):
            return answer
        if k == max_k:
            break
        if not goal.over_steps:
            _assert_step(base, context, frame)
    else:
        message = "k is at least 1"
        raise ValueError(message)
    return _failure_at(max_k, goal, step, unrolling, answer)


def retry_induction(
    context: ProofContext, goal: Goal, k: int, lemmas: Sequence[Goal]
) -> ProofResult:
    """Repeat a failed inductive step with unproved `lemmas`.  `Proved` only names those it uses."""
    at, step = context.unrolling.at_frame, context.make_solver()
    for frame in range(k + 1 if goal.over_steps else k):
        _assert_step(step, context, frame)
    step.add(*(at(goal.formula, frame) for frame in range(k)), neg(at(goal.formula, k)))
    # These goals are about the step that leaves state `k`.
    frames = range(k + 1 if goal.over_steps or goal.name == EVALUATION else k)
    unused = {x.name: conj_all(at(x.formula, frame) for frame in frames) for x in lemmas}
    used: list[str] = []
    while isinstance(answer := step.check(), Sat):
        violated = [name for name, lemma in unused.items() if not is_true_in(answer.model, lemma)]
        if not violated:
            step.add(*unused.values())
            return _failure_at(k, goal, step, context.unrolling, answer)
        used.append(violated[0])
        step.add(unused.pop(violated[0]))
    return Proved(k, tuple(reversed(used))) if isinstance(answer, Unsat) else answer


def awaited_failure(name: str, retry: Callable[[str], ProofResult]) -> InductionFailure | None:
    """Return the failure of a claim under all lemmas, or else that of a lemma that it waits for."""

    def awaited(claim: str) -> tuple[str, ...]:
        return proof.lemmas if isinstance(proof := retry(claim), Proved) else ()

    for claim in depth_first([name], awaited):
        if isinstance(failure := retry(claim), InductionFailure):
            return replace(failure, violated_lemma=None if claim == name else claim)
    return None


def _failure_at(
    k: int, goal: Goal, step: Solver, unrolling: Unrolling, answer: Sat
) -> InductionFailure:
    """Minimise a model in which `goal` is false in state `k`, and return its last step."""
    # `check` forgets its query, but minimisation asks again and must keep the violation.
    step.add(neg(unrolling.at_frame(goal.formula, k)))
    length, error = (k + 1 if goal.over_steps else k), None
    if goal.name == EVALUATION:
        # The last state only enables the error.  If an action raises there, show that step.
        raises = unrolling.at_frame(unrolling.system.raises, k)
        if isinstance(raising := step.check(raises), Sat):
            step.add(raises)
            answer, length, error = raising, k + 1, "an evaluation error"
    model = minimise_model(step, unrolling, length - 1, answer.model)
    *_, before, last = unrolling.decode_trace(model, length, error).steps
    start = replace(before, action=None, arguments=())
    return InductionFailure(k, Trace((start, last)), parameter_values(model, unrolling.system))


def find_counterexample(context: ProofContext, goal: Goal, max_length: int) -> Refuted | None:
    """Return a shortest counterexample of at most `max_length` steps, if there is one."""
    unrolling, base = context.unrolling, context.make_solver()
    base.add(unrolling.at_frame(context.system.init, 0))
    for frame in range(max_length + 1):
        if context.deadline.has_expired:
            return None
        result = _check_base_case(base, goal, frame, context)
        if isinstance(result, Refuted):
            return result
        if result is not None and result.reason is not Reason.CONSTRAINT:
            return None
        base.add(unrolling.at_frame(context.system.step, frame))
    return None


def _check_init(base: Solver, context: ProofContext) -> Refuted | Unknown | None:
    """Search for an evaluation error in `@init`, or parameters with no initial state."""
    system = context.system
    answer = base.check(context.unrolling.at_frame(system.init_transition.raises, 0))
    if isinstance(answer, Sat):
        error = Step(None, (), (), None, "an evaluation error")
        return Refuted(Trace((error,)), parameter_values(answer.model, system))
    return answer if isinstance(answer, Unknown) else find_size_without_init(context)


def _check_base_case(
    base: Solver, goal: Goal, frame: int, context: ProofContext
) -> Refuted | Unknown | None:
    """Search for a trace from an initial state that violates `goal` at `frame`."""
    system, unrolling, at = context.system, context.unrolling, context.unrolling.at_frame
    violation = neg(goal.formula)
    length = frame + 1 if goal.over_steps else frame
    end = at(conj(system.step, violation) if goal.over_steps else violation, frame)
    answer = base.check(end, _encode_trace_constraints(unrolling, goal, length))
    if isinstance(answer, Sat):
        trace = unrolling.decode_trace(answer.model, length)
        return Refuted(trace, parameter_values(answer.model, system))
    if isinstance(answer, Unsat):
        # The inductive step does not assume the constraints, so the base case must not either.
        answer = base.check(end)
    if isinstance(answer, Sat):
        return Unknown(
            Reason.CONSTRAINT, "violated only on traces outside the constraints or bounds"
        )
    return answer if isinstance(answer, Unknown) else None


def _encode_trace_constraints(unrolling: Unrolling, goal: Goal, length: int) -> Formula:
    """Encode that states 0 to `length` satisfy the constraints and integer bounds.

    The last state may violate a constraint, and for `evaluation` also the bounds.
    """
    system, at = unrolling.system, unrolling.at_frame
    bounds = _encode_bounds(system)
    last, last_is_allowed = length + 1, True
    if goal.name == EVALUATION:
        last, within = length, unrolling.constraints_at(length)
        last_is_allowed = disj(within, neg(at(_encode_outgoing_error(system), length)))
    return conj(
        conj_all(unrolling.constraints_at(frame) for frame in range(length)),
        last_is_allowed,
        conj_all(at(bounds, frame) for frame in range(last)),
    )


def _assert_step(solver: Solver, context: ProofContext, frame: int) -> None:
    """Assert a step from state `frame`, and the known invariants in both of its states."""
    system, known = context.system, conj_all(context.state_invariants)
    solver.add(context.unrolling.at_frame(conj(system.domain, known, system.step), frame))
    solver.add(context.unrolling.at_frame(conj(system.domain, known), frame + 1))


def find_size_without_init(context: ProofContext) -> Refuted | Unknown | None:
    """Search for parameter values with no initial state, where claims would be vacuous."""
    system = context.system
    solver = context.make_solver()
    if not system.parameters:
        return _refute_if_no_init(solver.check(system.init), {})
    solver.add(neg(init_exists_condition(system)))
    sizes = solver.check()
    if isinstance(sizes, Unsat):
        return None
    if isinstance(sizes, Unknown):
        return sizes
    # These values are only a candidate.  A query with them fixed decides whether there is an
    # initial state; if there is one, the other values remain open.
    values = parameter_values(minimise_parameters(solver, system, sizes.model), system)
    fixed_parameters = conj_all(term == values[name] for name, term in system.parameters.items())
    result = _refute_if_no_init(context.make_solver().check(fixed_parameters, system.init), values)
    return result or Unknown(Reason.UNKNOWN, "whether there is an initial state of every size")


def result_without_init(context: ProofContext) -> Unknown | None:
    """Return the result of every claim if there may be no initial state, and otherwise `None`."""
    missing = find_size_without_init(context)
    return VACUOUS if isinstance(missing, Refuted) else missing


def _refute_if_no_init(answer: SolverAnswer, values: Mapping[str, int]) -> Refuted | Unknown | None:
    if isinstance(answer, Unsat):
        return Refuted(Trace((NO_INITIAL_STATE,)), values)
    return answer if isinstance(answer, Unknown) else None


@dataclass(eq=False)
class IncrementalInduction:
    """1-induction of many goals on two solvers, relative to invariants that are only added.

    Nothing is encoded before the first query.
    """

    context: ProofContext
    asserted: tuple[Formula, ...] = ()
    """The invariants that the solver of the step assumes in both of its states."""

    def is_valid_for(self, other: ProofContext) -> bool:
        """Return whether the solvers assume nothing that `other` does not."""
        # Assertions cannot be withdrawn.  A context with weaker assumptions, as in the analysis of
        # assumptions, would get a false proof from these solvers.
        own, invariants = self.context, other.state_invariants
        return (
            own.system is other.system
            and own.assumptions is other.assumptions
            and own.deadline is other.deadline
            and len(self.asserted) <= len(invariants)
            and all(map(is_, self.asserted, invariants))
        )

    def check_state_goal(self, goal: Formula, invariants: Sequence[Formula]) -> SolverAnswer:
        """Search for an initial state that violates `goal`, or a step that falsifies it.

        Only the transitions that write one of its variables are tried.
        Requires: `invariants` are those of a context for which the solvers are valid.
        """
        at = self.context.unrolling.at_frame
        initially = self._base.check(neg(at(goal, 0)))
        if not isinstance(initially, Unsat):
            return initially
        changes = self.context.system.frame_rule.may_change(goal)
        if changes is False:
            return Unsat()
        return self._step_solver(invariants).check(at(conj(changes, goal), 0), neg(at(goal, 1)))

    def check_step_goal(self, goal: Formula, invariants: Sequence[Formula]) -> SolverAnswer:
        """Search all transitions for a step that violates `goal`.

        Requires: `invariants` are those of a context for which the solvers are valid.
        """
        return self._step_solver(invariants).check(neg(self.context.unrolling.at_frame(goal, 0)))

    @cached_property
    def _base(self) -> Solver:
        solver = self.context.make_solver()
        solver.add(self.context.unrolling.at_frame(self.context.system.init, 0))
        return solver

    @cached_property
    def _step(self) -> Solver:
        system, at = self.context.system, self.context.unrolling.at_frame
        solver = self.context.make_solver()
        solver.add(at(system.step, 0), at(system.domain, 0), at(system.domain, 1))
        return solver

    def _step_solver(self, invariants: Sequence[Formula]) -> Solver:
        new, self.asserted = invariants[len(self.asserted) :], tuple(invariants)
        at = self.context.unrolling.at_frame
        self._step.add(*(at(known, frame) for known in new for frame in (0, 1)))
        return self._step
