"""k-induction, with Houdini to select a mutually inductive set of lemmas.

    begins(0)                                   =>  P(0)
    P(0) and step(0, 1) and ... P(k-1)          =>  P(k)

The second line may need to know more than P: lemmas that are proved first, all of them in one
induction, those that are not inductive together being left out one after the other.

Source: M. Sheeran, S. Singh and G. Stalmarck, "Checking safety properties using induction and a
SAT-solver", FMCAD 2000; C. Flanagan and K. R. M. Leino, "Houdini, an annotation assistant for
ESC/Java", FME 2001.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TypeAlias

from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.proof import BOUNDS_LEMMA_PREFIX
from modelcheck.semantics.results.verdict import Reason
from modelcheck.semantics.trace import NO_INITIAL_STATE, Step, Trace
from modelcheck.symbolic.encoding.transition_system import ClaimTerms, TransitionSystem
from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.induction.model_minimisation import (
    minimise_model,
    minimise_parameters,
    parameter_values,
)
from modelcheck.symbolic.induction.virtual_substitution import init_exists_condition
from modelcheck.symbolic.smt.integers import BitVectorEncoding
from modelcheck.symbolic.smt.solver import Answer, Deadline, Sat, Solver, Unknown, Unsat
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj, disj_all, is_true_in, neg
from modelcheck.symbolic.values.algebra import EncodingError

EVALUATION = "evaluation"
"""The name of the obligation that nothing raises, and nothing leaves its bounds."""


@dataclass(frozen=True, slots=True, eq=False)
class Goal:
    """Something to be proved: of `now`, or if `over_steps` of a step from `now` to `then`."""

    name: str
    formula: Formula
    over_steps: bool = False


@dataclass(frozen=True, slots=True)
class Proved:
    """It is inductive over `k` steps, under the lemmas named."""

    k: int
    lemmas: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Refuted:
    """A run from an initial state breaks it; `values` are those of the unknown constants."""

    trace: Trace
    values: Mapping[str, int]


@dataclass(frozen=True, slots=True)
class InductionFailure:
    """A counterexample to induction over `k` steps: the last of them, with both its states.

    No run need reach these.
    """

    k: int
    trace: Trace
    values: Mapping[str, int]
    breaks: str | None = None
    """The lemma that the step breaks, where it is not the goal itself, which rests on it."""


Proof: TypeAlias = Proved | Refuted | InductionFailure | Unknown


@dataclass(frozen=True, slots=True, eq=False)
class ProofContext:
    """A system, what is assumed of its unknown constants, and what is known of every state."""

    system: TransitionSystem
    assumed: Formula
    clock: Deadline
    known: tuple[Goal, ...] = ()
    unrolled: Unrolling | None = None
    """The runs of the system, where another theory of it has made some of them."""

    @property
    def unrolling(self) -> Unrolling:
        """The runs of the system."""
        return self.unrolled or Unrolling(self.system)

    @property
    def is_finite(self) -> bool:
        """Whether a SAT solver decides what is asked: there are no integers without bounds."""
        return isinstance(self.system.algebra.numbers, BitVectorEncoding)

    def solver(self) -> Solver:
        """Give a solver that knows the assumptions."""
        solver = Solver(self.clock, finite=self.is_finite)
        solver.add(self.assumed)
        return solver


def goals(system: TransitionSystem, names: Iterable[str] | None = None) -> tuple[Goal, ...]:
    """Give the claims as goals, lemmas left out; `names` says which, `None` that all of them."""
    wanted = None if names is None else set(names)
    return tuple(
        Goal(each.claim.name, each.everywhere, each.claim.over_steps)
        for each in system.claims
        if each.claim.kind.has_counterexamples
        and not each.claim.lemma
        and (wanted is None or each.claim.name in wanted)
    )


def lemmas(system: TransitionSystem) -> tuple[Goal, ...]:
    """Give what may help: the lemmas that the spec has, and those that need not be written.

    These are that dicts are whole and, for unknown constants, that fields keep their bounds.
    """
    marked = [each for each in system.of_kind(ClaimKind.INVARIANT) if each.claim.lemma]
    implied = [
        *system.whole,
        *((f"{BOUNDS_LEMMA_PREFIX}{name}", each) for name, each in system.bounded),
    ]
    return (
        *(Goal(name, formula) for name, formula in implied),
        *(Goal(each.claim.name, each.everywhere) for each in marked),
    )


def no_error_goal(system: TransitionSystem) -> Goal:
    """Give the goal that nothing raises out of a state, and all integers keep their bounds.

    Neither a step raises, nor a claim on the state or on a step out of it, nor, where there is
    no step, what is said of final states.  That `@init` raises nothing is proved with it.
    """
    bounds = conj_all(formula for _, formula in system.bounded)
    kinds = (ClaimKind.INVARIANT, ClaimKind.CONSTRAINT, ClaimKind.COVER)
    states = [each for kind in kinds for each in system.of_kind(kind) if not each.claim.over_steps]
    return Goal(EVALUATION, conj(neg(_raising(states)), neg(_raises_next(system)), bounds))


def _raises_next(system: TransitionSystem) -> Formula:
    """Give that a step out of `now` raises, or a claim on it; or one on `now` being the last."""
    over_steps = _raising(each for each in system.claims if each.claim.over_steps)
    if over_steps is not False:
        # Without the number of the step: a certificate for all sizes is about integers alone.
        over_steps = conj(over_steps, disj_all(map(system.action_relation, system.transitions)))
    ends = _raising(system.of_kind(ClaimKind.FINAL))
    if ends is not False:
        with suppress(EncodingError):  # nobody can tell where it is asked: it is to raise nowhere
            ends = conj(system.is_deadlocked, ends)
    return disj(disj_all(each.raises for each in system.transitions), over_steps, ends)


def _raising(claims: Iterable[ClaimTerms]) -> Formula:
    return disj_all(formula for each in claims for _, formula in each.raising)


def houdini(
    theory: ProofContext, candidates: Iterable[Goal]
) -> tuple[tuple[Goal, ...], Unknown | None]:
    """Give those of the candidates that are inductive together, and why no more could be told.

    Candidates that do not hold at the start, or are led away from, are left out.
    """
    kept: tuple[Goal, ...] = tuple(candidates)
    unrolling = theory.unrolling
    for place in (0, 1):
        while kept:
            answer = _broken(theory, kept, place)
            if isinstance(answer, Unknown):
                return (), answer
            if isinstance(answer, Unsat):
                break
            held = [each for each in kept if _holds(answer, unrolling.at(each.formula, place))]
            kept = tuple(held)
    return kept, None


def _broken(theory: ProofContext, goals: Sequence[Goal], steps: int) -> Answer:
    """Look for an initial state in which a goal is false, or with 1 for `steps` for a step there.

    That step is from where all of them are true.
    """
    unrolling, solver = theory.unrolling, theory.solver()
    if steps == 0:
        solver.add(unrolling.at(theory.system.init, 0))
    else:
        _assert_step(solver, theory, unrolling, 0)
        solver.add(*(unrolling.at(each.formula, 0) for each in goals))
    questions = [neg(unrolling.at(each.formula, steps)) for each in goals]
    if not theory.is_finite:
        questions = [disj_all(questions)]
    # A SAT solver answers each in a fraction of the time that it takes for all in one.
    answers = map(solver.check, questions)
    return next((each for each in answers if not isinstance(each, Unsat)), Unsat())


def prove(theory: ProofContext, goal: Goal, most_k: int) -> Proof:
    """Prove a goal by induction over up to `most_k` steps, with what the theory knows.

    Each `k` is tried in turn: first that no run of `k - 1` steps from the start breaks the goal.
    """
    system, unrolling = theory.system, theory.unrolling
    base, step = theory.solver(), theory.solver()
    if goal.name == EVALUATION:
        refuted = _refute_start(base, unrolling, theory)
        if refuted is not None:
            return refuted
    base.add(unrolling.at(system.init, 0))
    for k in range(1, most_k + 1):
        place = k - 1
        refuted = _refute(base, unrolling, goal, place, theory)
        if refuted is not None:
            return refuted
        _assert_step(step, theory, unrolling, place)
        step.add(unrolling.at(goal.formula, place))
        if goal.over_steps:
            # What is to be shown is of the step after those that are known to be as claimed.
            _assert_step(base, theory, unrolling, place)
            _assert_step(step, theory, unrolling, k)
        answer = step.check(neg(unrolling.at(goal.formula, k)))
        if isinstance(answer, Unsat):
            return Proved(k, tuple(each.name for each in theory.known))
        if isinstance(answer, Unknown):
            return answer
        if k == most_k:
            break
        if not goal.over_steps:
            _assert_step(base, theory, unrolling, place)
    else:
        message = "k is at least 1"
        raise ValueError(message)
    step.add(neg(unrolling.at(goal.formula, most_k)))
    if goal.name == EVALUATION:
        raises = unrolling.at(system.raises, most_k)
        raising = step.check(raises)
        if isinstance(raising, Sat):
            step.add(raises)
            return _stuck(most_k, most_k + 1, step, unrolling, raising, "an evaluation error")
    return _stuck(most_k, most_k + 1 if goal.over_steps else most_k, step, unrolling, answer)


def _stuck(
    k: int,
    length: int,
    step: Solver,
    unrolling: Unrolling,
    answer: Sat,
    error: str | None = None,
) -> InductionFailure:
    """Give the last step of a run of `length` steps from anywhere, with little in its states.

    With an `error`, that step raises.
    """
    model = minimise_model(step, unrolling, length - 1, answer.model)
    *_, before, last = unrolling.trace(model, length, error).steps
    start = replace(before, action=None, arguments=())
    return InductionFailure(k, Trace((start, last)), parameter_values(model, unrolling.system))


def find_cti(theory: ProofContext, goal: Goal, before: Iterable[Goal]) -> InductionFailure | None:
    """Give a step to where the goal is false from a state in which it is true, as is all `before`.

    Requires: the goal is about states.
    """
    unrolling, step = theory.unrolling, theory.solver()
    _assert_step(step, theory, unrolling, 0)
    step.add(*(unrolling.at(each.formula, 0) for each in (goal, *before)))
    broken = neg(unrolling.at(goal.formula, 1))
    answer = step.check(broken)
    if not isinstance(answer, Sat):
        return None
    step.add(broken)
    return _stuck(1, 1, step, unrolling, answer)


def refute(theory: ProofContext, goal: Goal, longest: int) -> Refuted | None:
    """Give a shortest run that breaks the goal, of up to `longest` steps, if there is one."""
    unrolling, base = theory.unrolling, theory.solver()
    base.add(unrolling.at(theory.system.init, 0))
    for place in range(longest + 1):
        if theory.clock.is_over:
            return None
        found = _refute(base, unrolling, goal, place, theory)
        if isinstance(found, Refuted):
            return found
        if found is not None and found.reason is not Reason.CONSTRAINT:
            return None
        base.add(unrolling.at(theory.system.step, place))
    return None


def _refute_start(
    base: Solver, unrolling: Unrolling, theory: ProofContext
) -> Refuted | Unknown | None:
    """Give a way to begin that raises, or a size of which there is no initial state."""
    system = unrolling.system
    match base.check(unrolling.at(system.start.raises, 0)):
        case Sat(model):
            error = Step(None, (), (), None, "an evaluation error")
            return Refuted(Trace((error,)), parameter_values(model, system))
        case Unknown() as unknown:
            return unknown
        case Unsat():
            pass
    return find_size_without_init(theory)


def _refute(
    base: Solver, unrolling: Unrolling, goal: Goal, place: int, theory: ProofContext
) -> Refuted | Unknown | None:
    """Look for a run of `place` steps from the start at the end of which the goal is false."""
    system, at = theory.system, unrolling.at
    broken = neg(goal.formula)
    length = place + 1 if goal.over_steps else place
    end = at(conj(system.step, broken) if goal.over_steps else broken, place)
    match base.check(end, _is_run(unrolling, goal, length)):
        case Sat(model):
            return Refuted(unrolling.trace(model, length), parameter_values(model, system))
        case Unknown() as unknown:
            return unknown
        case Unsat():
            pass
    match base.check(end):
        case Sat():
            return Unknown(Reason.CONSTRAINT, "only runs that leave constraint or bounds break it")
        case Unknown() as unknown:
            return unknown
        case Unsat():
            return None


def _is_run(unrolling: Unrolling, goal: Goal, length: int) -> Formula:
    """Give that states 0 to `length` are those of a run.

    No step leads out of one that a constraint excludes, and each keeps the bounds of its fields;
    of evaluation, the last one may not.
    """
    system, at = unrolling.system, unrolling.at
    bounds = conj_all(formula for _, formula in system.bounded)
    last, goes_on = length + 1, True
    if goal.name == EVALUATION:
        last, goes_on = (
            length,
            disj(unrolling.within(length), neg(at(_raises_next(system), length))),
        )
    return conj(
        conj_all(unrolling.within(place) for place in range(length)),
        goes_on,
        conj_all(at(bounds, place) for place in range(last)),
    )


def _assert_step(solver: Solver, theory: ProofContext, unrolling: Unrolling, place: int) -> None:
    """Assert that there is a step from state `place`, and what is known of both its states."""
    system = theory.system
    known = conj_all(each.formula for each in theory.known if not each.over_steps)
    solver.add(unrolling.at(conj(system.domain, known, system.step), place))
    solver.add(unrolling.at(conj(system.domain, known), place + 1))


def find_size_without_init(theory: ProofContext) -> Refuted | Unknown | None:
    """Give a size of which there is no initial state, if there is one; or why that is not known.

    Of no state at all, nothing is claimed.
    """
    system = theory.system
    solver = theory.solver()
    if not system.unknowns:
        return _missing(solver.check(system.init), {})
    solver.add(neg(init_exists_condition(system)))
    sizes = solver.check()
    if isinstance(sizes, Unsat):
        return None
    if isinstance(sizes, Unknown):
        return sizes
    values = parameter_values(minimise_parameters(solver, system, sizes.model), system)
    those = conj_all(term == values[name] for name, term in system.unknowns.items())
    found = _missing(theory.solver().check(those, system.init), values)
    return found or Unknown(Reason.UNKNOWN, "whether there is an initial state of every size")


def _missing(answer: Answer, values: Mapping[str, int]) -> Refuted | Unknown | None:
    match answer:
        case Sat():
            return None
        case Unknown():
            return answer
        case Unsat():
            return Refuted(Trace((NO_INITIAL_STATE,)), values)


def _holds(answer: Sat, formula: Formula) -> bool:
    return is_true_in(answer.model, formula)
