"""Infer an inductive invariant with Spacer, then validate and minimise it.

Auxiliary invariants derived from the transitions are tried first, then z3's Horn solver.  Neither
is trusted: the result is re-proved by 1-induction in a fresh solver, and redundant conjuncts are
dropped.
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
"""Upper bounds on symbolic parameters, tried in order: small counterexamples are easier to read."""
_LONGEST: Final = 40


@dataclass(frozen=True, slots=True, eq=False)
class Invariant:
    """Conjuncts that, with `implied`, are inductive and imply the goal.

    Each conjunct's name is its Python source.  `implied` holds the built-in invariants: dict
    totality and integer bounds.
    """

    conjuncts: tuple[Goal, ...]
    implied: tuple[Goal, ...]
    options: str | None
    """The Spacer configuration that found the invariant; `None` if Spacer was not needed."""


InferenceResult: TypeAlias = Invariant | Refuted | Unknown


@dataclass(frozen=True, slots=True, eq=False)
class InferenceContext:
    """The goal-independent preprocessing of a system for invariant inference."""

    theory: ProofContext
    rules: RuleSystem
    names: SourceNames


def prepare_inference(context: ProofContext) -> InferenceContext:
    """Derive auxiliary invariants and Horn rules, without using the spec's lemmas.

    Raises: `EncodingError` unless the state consists of integers, Booleans and enums.
    """
    names = source_names(context.system)
    auxiliary = auxiliary_invariants(context)
    rules = simplify_system(context, auxiliary)
    candidates = list(candidate_invariants(rules))
    inductive, _ = houdini(context, [*auxiliary.all, *candidates])
    others = tuple(each for each in candidates if each in inductive)
    return InferenceContext(context, rules.assuming(others), names)


def infer_invariant(inference: InferenceContext, goal: Goal, deadline: Deadline) -> InferenceResult:
    """Find an inductive invariant that implies `goal`, or a counterexample, before the deadline."""
    context = replace(inference.theory, clock=deadline)
    auxiliary = inference.rules.facts.all
    proof = prove(replace(context, known=auxiliary), goal, 1)
    if isinstance(proof, Refuted | Unknown):
        return proof
    if isinstance(proof, Proved):
        return _validate(inference, context, goal, conj(), None)
    answer = search(query_for(inference.rules, goal), deadline)
    match answer:
        case Safe(invariant, options):
            return _validate(inference, context, goal, invariant, options)
        case Unsafe():
            return _run(context, goal)
        case Unknown():
            return answer


def _run(context: ProofContext, goal: Goal) -> InferenceResult:
    """Find by BMC the counterexample that Spacer reported, preferring small parameters."""
    bounds = _SIZES if context.system.unknowns else ()
    for bound in bounds:
        small = conj_all(each <= bound for each in context.system.unknowns.values())
        refuted = refute(
            replace(context, assumed=conj_all((context.assumed, small))), goal, _LONGEST
        )
        if refuted is not None:
            return refuted
    refuted = refute(context, goal, _LONGEST)
    message = f"a counterexample exists, but none was found within {_LONGEST} steps"
    return Unknown(Reason.UNKNOWN, message) if refuted is None else refuted


def _validate(
    inference: InferenceContext,
    context: ProofContext,
    goal: Goal,
    invariant: Formula,
    options: str | None,
) -> InferenceResult:
    """Print an invariant as Python, re-prove it by induction and drop redundant conjuncts."""
    auxiliary = inference.rules.facts
    try:
        candidates = _conjuncts(inference, auxiliary, invariant)
    except EncodingError as error:
        return Unknown(Reason.UNKNOWN, f"cannot express {error} in the spec language")
    proved = _inductive_subset(context, goal, auxiliary.implied, candidates)
    if proved is None:
        return Unknown(Reason.UNKNOWN, "the inferred invariant failed the induction recheck")
    for each in candidates:
        fewer = [other for other in proved if other is not each and other not in auxiliary.implied]
        if each in proved and not context.clock.is_over:
            proved = _inductive_subset(context, goal, auxiliary.implied, fewer) or proved
    implied = tuple(each for each in proved if each in auxiliary.implied)
    return Invariant(tuple(each for each in proved if each not in implied), implied, options)


def _conjuncts(
    inference: InferenceContext, auxiliary: AuxiliaryInvariants, invariant: Formula
) -> list[Goal]:
    """Return the conjuncts as goals named by their Python source, likeliest redundant first."""
    inferred = junction_operands(to_nnf(inference.rules.shortened(invariant)), of_and=True)
    others = [each.formula for each in (*auxiliary.fixed, *auxiliary.others, *auxiliary.balances)]
    printed = (
        to_python(_plainer(inference, each), inference.names) for each in (*others, *inferred)
    )
    return list({each.text: Goal(each.text, each.formula) for each in printed}.values())


def _plainer(inference: InferenceContext, formula: Formula) -> Formula:
    """Rewrite `x <= 0` as `x == 0` where the field's bounds imply `x >= 0`."""
    if isinstance(formula, bool):
        return formula
    solver = inference.theory.solver()
    solver.add(
        inference.theory.system.domain, *(each.formula for each in inference.rules.facts.implied)
    )
    pairs: list[tuple[Term, Term]] = []
    for atom in atoms(formula):
        constraint = constraint_of(atom)
        if constraint is None or len(constraint.sum.parts) > 1:
            continue
        for each in (constraint, constraint.negation):
            if each.sign is ConstraintKind.AT_LEAST_ZERO and each.sum.number == 0:
                zero = each.sum.term == 0
                equality = zero if each is constraint else z3.Not(zero)
                if isinstance(solver.check(atom != equality), Unsat):
                    pairs.append((atom, equality))
    return z3.substitute(formula, *pairs)


def _inductive_subset(
    context: ProofContext, goal: Goal, implied: Iterable[Goal], conjuncts: Iterable[Goal]
) -> list[Goal] | None:
    """Return the largest inductive subset if it implies `goal`, else `None`."""
    inductive, _ = houdini(context, [*implied, *conjuncts])
    proof = prove(replace(context, known=inductive), goal, 1)
    return list(inductive) if isinstance(proof, Proved) else None
