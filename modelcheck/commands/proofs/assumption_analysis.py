"""Find which assumptions a proof needs by dropping or weakening each in turn.

A proof that fails without an assumption shows that the proof needs it.  That the claim needs it
shows a run: of sizes that satisfy all other assumptions, found by z3 and taken by the class.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.semantics.results.proof import AssumptionNecessity, ParameterCounterexample
from modelcheck.semantics.results.verdict import Reason
from modelcheck.semantics.trace import Trace
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.induction.assumption_weakening import weakenings
from modelcheck.symbolic.induction.k_induction import (
    Goal,
    Proof,
    ProofContext,
    Proved,
    Refuted,
    houdini,
    prove,
    refute,
)
from modelcheck.symbolic.induction.model_minimisation import SIZES, parameter_range
from modelcheck.symbolic.smt.solver import Unknown
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, neg

_LONGEST: Final = 8
"""Runs of up to so many steps are looked for."""


@dataclass(frozen=True, eq=False)
class Assumption:
    """An assumption, as a condition and as a formula."""

    name: str
    condition: Expr
    formula: Formula


@dataclass(frozen=True, eq=False)
class _DroppedAssumption:
    """What is known where an assumption is left out; why that could not be told, if so."""

    assumption: Assumption
    others: Formula
    theory: ProofContext
    unknown: Unknown | None


@dataclass(frozen=True, eq=False)
class AssumptionAnalysis:
    """What it takes to prove goals without an assumption."""

    theory: ProofContext
    candidates: tuple[Goal, ...]
    most_k: int
    replayed: Callable[[dict[str, int], str, Trace], Trace | None]
    """Takes a run under these values by the class; `None` where it cannot be run."""

    @cached_property
    def each(self) -> tuple[_DroppedAssumption, ...]:
        """What is known without each assumption in turn."""
        return tuple(map(self._without, spec_assumptions(self.theory.system)))

    def _without(self, assumption: Assumption) -> _DroppedAssumption:
        others = _others(self.theory.system, assumption)
        theory = replace(self.theory, assumed=others, known=())
        lemmas, unknown = houdini(theory, self.candidates)
        return _DroppedAssumption(assumption, others, replace(theory, known=lemmas), unknown)


def required_assumptions(
    leaving: AssumptionAnalysis, goal: Goal
) -> tuple[AssumptionNecessity, ...]:
    """Say of each assumption whether the proof of the goal needs it, as far as there is time."""
    if leaving.theory.clock.is_over:
        return unknown_needs(leaving)
    return tuple(_need(leaving, goal, each) for each in leaving.each)


def unknown_needs(leaving: AssumptionAnalysis) -> tuple[AssumptionNecessity, ...]:
    """Return every assumption as undecided: an empty result would say that none is needed."""
    every = spec_assumptions(leaving.theory.system)
    return tuple(
        AssumptionNecessity(each.name, show_expr(each.condition), is_needed=None) for each in every
    )


def spec_assumptions(system: TransitionSystem) -> tuple[Assumption, ...]:
    """Give the assumptions of a spec."""
    conditions = {
        each.name: each.condition for each in system.normal.claims if each.kind is ClaimKind.ASSUME
    }
    return tuple(
        Assumption(each.claim.name, conditions[each.claim.name], each.everywhere)
        for each in system.of_kind(ClaimKind.ASSUME)
    )


def _need(
    leaving: AssumptionAnalysis, goal: Goal, without: _DroppedAssumption
) -> AssumptionNecessity:
    name, text = without.assumption.name, show_expr(without.assumption.condition)
    clock = without.theory.clock
    if clock.is_over:
        return AssumptionNecessity(name, text, is_needed=None)
    proof = without.unknown or prove(without.theory, goal, leaving.most_k)
    if isinstance(proof, Proved):
        return AssumptionNecessity(name, text, is_needed=False)
    shown = _shown(leaving, goal, without.assumption, without.others)
    is_told = shown is not None or not (_is_open(proof) or clock.is_over)
    return AssumptionNecessity(name, text, is_needed=True if is_told else None, shown_by=shown)


def _is_open(proof: Proof) -> bool:
    """Tell whether z3 could not say; that only runs which leave bounds break a claim, it did."""
    return isinstance(proof, Unknown) and proof.reason is not Reason.CONSTRAINT


def _others(system: TransitionSystem, assumption: Assumption) -> Formula:
    return conj_all(
        each.formula for each in spec_assumptions(system) if each.name != assumption.name
    )


def _shown(
    leaving: AssumptionAnalysis, goal: Goal, assumption: Assumption, others: Formula
) -> ParameterCounterexample | None:
    """Give a run that breaks the goal where the assumption is false, the nearest such."""
    for text, instead in _weakenings(leaving, assumption):
        given = conj_all((others, neg(assumption.formula), instead))
        theory = replace(leaving.theory, assumed=given, known=())
        for found in small_counterexamples(theory, goal):
            run = leaving.replayed(dict(found.values), goal.name, found.trace)
            if run is not None:
                return ParameterCounterexample(text, tuple(found.values.items()), run)
    return None


def small_counterexamples(theory: ProofContext, goal: Goal) -> Iterator[Refuted]:
    """Give runs that break the goal, of small sizes, the smallest first."""
    for least, most in SIZES:
        if theory.clock.is_over:
            return
        small = parameter_range(theory.system, least, most)
        found = refute(replace(theory, assumed=conj(theory.assumed, small)), goal, _LONGEST)
        if found is not None:
            yield found


def _weakenings(
    leaving: AssumptionAnalysis, assumption: Assumption
) -> Iterator[tuple[str | None, Formula]]:
    for condition in weakenings(assumption.condition):
        yield show_expr(condition), leaving.theory.system.of_constants(condition)
    yield None, True
