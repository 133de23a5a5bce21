"""Infer an inductive invariant with Spacer, then validate and minimise it.

Auxiliary invariants derived from the transitions are tried first, then z3's Horn solver.  Neither
is trusted: the result is re-proved by 1-induction in a fresh solver, and redundant conjuncts are
dropped.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.limits import Deadline
from modelcheck.proofs.find.spacer import preprocessing, spacer
from modelcheck.proofs.find.spacer.formula_to_python import SourceNames, source_names, to_python
from modelcheck.proofs.find.spacer.spacer import solve_chc
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import Goal, ProofContext, prove_by_induction
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import linear_arithmetic
from modelcheck.proofs.smt.cancellation import (
    catch_cancellation,
)
from modelcheck.proofs.smt.solver import Unknown, Unsat
from modelcheck.proofs.smt.terms import Formula, Term, conj, conj_all, z3
from modelcheck.results.verdict import Reason
from modelcheck.source.frozen import frozen

_PARAMETER_BOUNDS: Final = (4, 7, 10, 20)
"""Upper bounds on symbolic parameters, tried in order: small counterexamples are easier to read."""
_MAX_TRACE_LENGTH: Final = 40


@frozen(slots=True, eq=False)
class InferredInvariant:
    """Conjuncts that, with `implied`, are inductive and imply the goal.

    Each conjunct's name is its Python source.  `implied` holds the built-in invariants: dict
    totality and integer bounds.
    """

    conjuncts: tuple[Goal, ...]
    implied: tuple[Goal, ...]


InferenceResult: TypeAlias = InferredInvariant | k_induction.Refuted | Unknown


@frozen(slots=True, eq=False)
class InferenceContext:
    """The goal-independent preprocessing of a system for invariant inference."""

    rules: preprocessing.RuleSystem
    names: SourceNames


def prepare_inference(context: ProofContext) -> InferenceContext:
    """Derive auxiliary invariants and Horn rules, without using the spec's lemmas.

    Raises: `EncodingError` unless the state consists of integers, Booleans and enums.
    """
    names = source_names(context.system)
    auxiliary = preprocessing.auxiliary_invariants(context)
    rules = preprocessing.simplify_system(context, auxiliary)
    candidates = list(preprocessing.candidate_invariants(rules))
    inductive, _ = k_induction.houdini(context, [*auxiliary.all, *candidates])
    others = tuple(candidate for candidate in candidates if candidate in inductive)
    return InferenceContext(rules.with_invariants(others), names)


def infer_invariant(inference: InferenceContext, goal: Goal, deadline: Deadline) -> InferenceResult:
    """Find an inductive invariant that implies `goal`, or a counterexample, before the deadline."""
    context = replace(inference.rules.context, deadline=deadline)
    auxiliary = inference.rules.invariants.all
    proof = prove_by_induction(replace(context, invariants=auxiliary), goal, 1)
    if isinstance(proof, k_induction.Refuted | Unknown):
        return proof
    if isinstance(proof, k_induction.Proved):
        return _validate_and_minimise(inference, context, goal, conj())
    answer = solve_chc(spacer.build_chc_query(inference.rules, goal), deadline)
    match answer:
        case spacer.Safe(invariant):
            return _validate_and_minimise(inference, context, goal, invariant)
        case spacer.Unsafe():
            return _find_small_counterexample(context, goal)
        case Unknown():
            return answer


def _find_small_counterexample(context: ProofContext, goal: Goal) -> InferenceResult:
    """Find by BMC the counterexample that Spacer reported, preferring small parameters."""
    bounds = _PARAMETER_BOUNDS if context.system.parameters else ()
    for bound in bounds:
        small = conj_all(term <= bound for term in context.system.parameters.values())
        bounded = replace(context, assumptions=conj(context.assumptions, small))
        refuted = k_induction.find_counterexample(bounded, goal, _MAX_TRACE_LENGTH)
        if refuted is not None:
            return refuted
    refuted = k_induction.find_counterexample(context, goal, _MAX_TRACE_LENGTH)
    message = f"a counterexample exists, but none was found within {_MAX_TRACE_LENGTH} steps"
    return Unknown(Reason.UNKNOWN, message) if refuted is None else refuted


def _validate_and_minimise(
    inference: InferenceContext, context: ProofContext, goal: Goal, invariant: Formula
) -> InferenceResult:
    """Print an invariant as Python, re-prove it by induction and drop redundant conjuncts."""
    auxiliary = inference.rules.invariants
    try:
        candidates = _printable_conjuncts(inference, auxiliary, invariant)
    except EncodingError as error:
        return Unknown(Reason.UNKNOWN, f"cannot express {error} in the spec language")
    proved = _inductive_subset(context, goal, auxiliary.implied, candidates)
    if proved is None:
        return Unknown(Reason.UNKNOWN, "the inferred invariant failed the induction recheck")
    # Houdini runs again on each smaller set, so it also drops the conjuncts that relied on the
    # candidate.  A set is adopted only with a proof of the goal, so the deadline may end the
    # minimisation at any point.
    for candidate in candidates:
        fewer = [
            other for other in proved if other is not candidate and other not in auxiliary.implied
        ]
        if candidate in proved and not context.deadline.has_expired:
            with catch_cancellation(context.deadline):
                proved = _inductive_subset(context, goal, auxiliary.implied, fewer) or proved
    implied = tuple(lemma for lemma in proved if lemma in auxiliary.implied)
    return InferredInvariant(tuple(lemma for lemma in proved if lemma not in implied), implied)


def _printable_conjuncts(
    inference: InferenceContext, auxiliary: preprocessing.AuxiliaryInvariants, invariant: Formula
) -> list[Goal]:
    """Return the conjuncts as goals named by their Python source, likeliest redundant first."""
    inferred = linear_arithmetic.junction_operands(
        linear_arithmetic.to_nnf(inference.rules.simplify(invariant)), conjunction=True
    )
    others = [
        lemma.formula
        for lemma in (*auxiliary.constant_bits, *auxiliary.others, *auxiliary.place_invariants)
    ]
    printed = (
        to_python(_tighten_to_equalities(inference, formula), inference.names)
        for formula in (*others, *inferred)
    )
    return list({line.text: Goal(line.text, line.formula) for line in printed}.values())


def _tighten_to_equalities(inference: InferenceContext, formula: Formula) -> Formula:
    """Rewrite `x <= 0` as `x == 0` where the field's bounds imply `x >= 0`."""
    if isinstance(formula, bool):
        return formula
    solver = inference.rules.context.make_solver()
    solver.add(
        inference.rules.context.system.domain,
        *(lemma.formula for lemma in inference.rules.invariants.implied),
    )
    pairs: list[tuple[Term, Term]] = []
    for atom in linear_arithmetic.formula_atoms(formula):
        constraint = linear_arithmetic.to_linear_constraint(atom)
        if constraint is None or len(constraint.lhs.summands) > 1:
            continue
        for polarity in (constraint, constraint.negation):
            is_inequality = polarity.kind is linear_arithmetic.ConstraintKind.AT_LEAST_ZERO
            if is_inequality and polarity.lhs.constant == 0:
                zero = polarity.lhs.term == 0
                equality = zero if polarity is constraint else z3.Not(zero)
                if isinstance(solver.check(atom != equality), Unsat):
                    pairs.append((atom, equality))
    return z3.substitute(formula, *pairs)


def _inductive_subset(
    context: ProofContext, goal: Goal, implied: Iterable[Goal], conjuncts: Iterable[Goal]
) -> list[Goal] | None:
    """Return the largest inductive subset if it implies `goal`, else `None`."""
    inductive, _ = k_induction.houdini(context, [*implied, *conjuncts])
    proof = prove_by_induction(replace(context, invariants=inductive), goal, 1)
    return list(inductive) if isinstance(proof, k_induction.Proved) else None
