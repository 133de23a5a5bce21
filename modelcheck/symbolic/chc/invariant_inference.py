"""Infer an inductive invariant with Spacer, then validate and minimise it.

First comes what can be read off the steps; where that is not enough, z3's Horn engine.  Neither
is trusted: what is found is shown only after plain induction in a fresh solver, and without the
conjuncts that this induction can do without.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final, TypeAlias

from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.chc.linear_invariants import AuxiliaryInvariants, auxiliary_invariants
from modelcheck.symbolic.chc.preprocessing import RuleSystem, candidate_invariants, simplify_system
from modelcheck.symbolic.chc.python_printer import to_python
from modelcheck.symbolic.chc.spacer import Safe, Unsafe, query_for, search
from modelcheck.symbolic.chc.variable_names import SourceNames, source_names
from modelcheck.symbolic.induction.k_induction import (
    Goal,
    ProofContext,
    Proved,
    Refuted,
    houdini,
    prove,
    refute,
)
from modelcheck.symbolic.smt.linear_arithmetic import ConstraintKind, atoms, constraint_of
from modelcheck.symbolic.smt.simplification import junction_operands, to_nnf
from modelcheck.symbolic.smt.solver import Deadline, Unknown, Unsat
from modelcheck.symbolic.smt.terms import Formula, Term, conj, conj_all, z3
from modelcheck.symbolic.values.algebra import EncodingError

_SIZES: Final = (4, 7, 10, 20)
"""How large unknown constants may be, tried in this order: few can be checked by hand."""
_LONGEST: Final = 40
"""Runs of up to so many steps are looked for."""


@dataclass(frozen=True, slots=True, eq=False)
class Invariant:
    """Conjuncts that are inductive together, with what is `implied`, and from which a goal follows.

    The name of each conjunct is Python that says it.  What need not be said is `implied`: that
    dicts are whole, and that fields keep their bounds.
    """

    conjuncts: tuple[Goal, ...]
    implied: tuple[Goal, ...]
    options: str | None
    """The options of the Horn engine that found it; `None` where it was not needed."""


InferenceResult: TypeAlias = Invariant | Refuted | Unknown


@dataclass(frozen=True, slots=True, eq=False)
class InferenceContext:
    """What is known of a theory before anything is searched for."""

    theory: ProofContext
    rules: RuleSystem
    names: SourceNames


def prepare_inference(theory: ProofContext) -> InferenceContext:
    """Give what can be read off the steps of a theory without lemmas.

    Raises: `EncodingError` for a state that is not made of integers, Booleans and enums.
    """
    names = source_names(theory.system)
    known = auxiliary_invariants(theory)
    rules = simplify_system(theory, known)
    guessed = list(candidate_invariants(rules))
    kept, _ = houdini(theory, [*known.all, *guessed])
    others = tuple(each for each in guessed if each in kept)
    return InferenceContext(theory, rules.assuming(others), names)


def infer_invariant(of: InferenceContext, goal: Goal, clock: Deadline) -> InferenceResult:
    """Find an invariant that implies the goal, or a run that breaks it, until the clock is over."""
    theory = replace(of.theory, clock=clock)
    known = of.rules.facts.all
    proof = prove(replace(theory, known=known), goal, 1)
    if isinstance(proof, Refuted | Unknown):
        return proof
    if isinstance(proof, Proved):
        return _validate(of, theory, goal, conj(), None)
    answer = search(query_for(of.rules, goal), clock)
    match answer:
        case Safe(invariant, options):
            return _validate(of, theory, goal, invariant, options)
        case Unsafe():
            return _run(theory, goal)
        case Unknown():
            return answer


def _run(theory: ProofContext, goal: Goal) -> InferenceResult:
    """Give the run that the Horn engine says there is, of the smallest sizes."""
    sizes = _SIZES if theory.system.unknowns else ()
    for most in sizes:
        small = conj_all(each <= most for each in theory.system.unknowns.values())
        found = refute(replace(theory, assumed=conj_all((theory.assumed, small))), goal, _LONGEST)
        if found is not None:
            return found
    found = refute(theory, goal, _LONGEST)
    says = f"a run breaks it, but none of up to {_LONGEST} steps was found"
    return Unknown(Reason.UNKNOWN, says) if found is None else found


def _validate(
    of: InferenceContext, theory: ProofContext, goal: Goal, invariant: Formula, options: str | None
) -> InferenceResult:
    """Give an invariant in the spec's own terms, after plain induction, without what is spare."""
    known = of.rules.facts
    try:
        candidates = _conjuncts(of, known, invariant)
    except EncodingError as error:
        return Unknown(Reason.UNKNOWN, f"nothing in the spec's language stands for {error}")
    proved = _inductive_subset(theory, goal, known.implied, candidates)
    if proved is None:
        return Unknown(Reason.UNKNOWN, "what was found is not inductive when it is checked again")
    for each in candidates:
        fewer = [other for other in proved if other is not each and other not in known.implied]
        if each in proved and not theory.clock.is_over:
            proved = _inductive_subset(theory, goal, known.implied, fewer) or proved
    implied = tuple(each for each in proved if each in known.implied)
    return Invariant(tuple(each for each in proved if each not in implied), implied, options)


def _conjuncts(of: InferenceContext, known: AuxiliaryInvariants, invariant: Formula) -> list[Goal]:
    """Give what was found as sentences, those that are spare most often first."""
    found = junction_operands(to_nnf(of.rules.shortened(invariant)), of_and=True)
    others = [each.formula for each in (*known.fixed, *known.others, *known.balances)]
    said = (to_python(_plainer(of, each), of.names) for each in (*others, *found))
    return list({each.text: Goal(each.text, each.formula) for each in said}.values())


def _plainer(of: InferenceContext, formula: Formula) -> Formula:
    """Say `x == 0` for `x <= 0` where the bounds of its field say that it is not less."""
    if isinstance(formula, bool):
        return formula
    solver = of.theory.solver()
    solver.add(of.theory.system.domain, *(each.formula for each in of.rules.facts.implied))
    pairs: list[tuple[Term, Term]] = []
    for atom in atoms(formula):
        condition = constraint_of(atom)
        if condition is None or len(condition.sum.parts) > 1:
            continue
        for each in (condition, condition.negation):
            if each.sign is ConstraintKind.AT_LEAST_ZERO and each.sum.number == 0:
                zero = each.sum.term == 0
                said = zero if each is condition else z3.Not(zero)
                if isinstance(solver.check(atom != said), Unsat):
                    pairs.append((atom, said))
    return z3.substitute(formula, *pairs)


def _inductive_subset(
    theory: ProofContext, goal: Goal, implied: Iterable[Goal], conjuncts: Iterable[Goal]
) -> list[Goal] | None:
    """Give those that are inductive together, if they imply the goal."""
    kept, _ = houdini(theory, [*implied, *conjuncts])
    proof = prove(replace(theory, known=kept), goal, 1)
    return list(kept) if isinstance(proof, Proved) else None
