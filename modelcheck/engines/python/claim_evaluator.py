"""Evaluate invariants, step claims, covers, constraints and deadlock during a search."""

from __future__ import annotations

from collections.abc import Container

from modelcheck.engines.claim_hits import Hit, is_selected
from modelcheck.engines.model import Claims
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claims import BoundClaim, ClaimWitness, bound_claims
from modelcheck.engines.python.refinement import RefinementChecker
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import INVARIANT_KINDS, ClaimKind
from modelcheck.results.verdict import AbstractActionCoverage
from modelcheck.tier_runtime.structure import PyObject


class ClaimEvaluator(Claims):
    """The `Claims` of a spec, evaluated by calling its methods.

    Requires: the transition system's context is active.
    """

    def __init__(self, system: TransitionSystem, names: frozenset[str] | None) -> None:
        """Select the claims and covers in `names`, or all."""
        self._system = system
        program = system.program
        covers = bound_claims(program, ClaimKind.COVER, names=names)
        invariants = bound_claims(program, *INVARIANT_KINDS, names=names)
        self.invariants = [bound for bound in invariants if bound.claim.kind.is_state_invariant]
        self.step_invariants = [bound for bound in invariants if bound.claim.kind.is_step_invariant]
        self._state_covers, self._step_covers = _split_by_subject(covers)
        self._finals = bound_claims(program, ClaimKind.FINAL)
        constraints = bound_claims(program, ClaimKind.CONSTRAINT)
        self._constraints, self._step_constraints = _split_by_subject(constraints)
        self._names = names
        self.refinements = tuple(
            RefinementChecker(refinement, program, system.instances)
            for refinement in program.module.refinements
            if is_selected(refinement.name, names)
        )

    @property
    def checks_steps(self) -> bool:
        """Whether a claim, constraint, refinement or unreached cover is over steps."""
        step_claims = self.step_invariants or self._step_covers or self._step_constraints
        return bool(step_claims or self.refinements)

    def abstract_action_coverage(
        self, seen: Container[tuple[str, str]] = ()
    ) -> tuple[AbstractActionCoverage, ...]:
        """Return which abstract actions each selected refinement has exercised.

        `seen` adds the (mapping, action) pairs that another engine has observed.
        """
        return tuple(refinement.abstract_action_coverage(seen) for refinement in self.refinements)

    def retire_cover(self, cover: str) -> None:
        for covers in (self._state_covers, self._step_covers):
            covers[:] = (bound for bound in covers if bound.name != cover)

    def check_state(self, state: InternedState) -> list[Hit]:
        self._system.context.previous = None
        for invariant in self.invariants:
            if not invariant.has_no_bindings(state, truth=False):
                break
        else:
            if not self._state_covers:
                return []
        view = self._system.instances.instance_over(state)
        return self._evaluate_claims(view, self.invariants, self._state_covers)

    def check_initial_state(self, state: InternedState) -> list[Hit]:
        """Return the refinements that an initial state violates."""
        return [
            hit for refinement in self.refinements for hit in refinement.check_initial_state(state)
        ]

    def check_step(self, before: InternedState, after: InternedState) -> list[Hit]:
        """Return the hits of the step invariants, step covers and refinements."""
        over = self._system.instances.instance_over
        self._system.context.previous = over(before)
        view = over(after)
        hits = self._evaluate_claims(view, self.step_invariants, self._step_covers)
        for constraint in self._step_constraints:
            outcomes = constraint.find_bindings(view, truth=False)
            hits += self._errors(constraint, outcomes)
        self._system.context.previous = None
        for refinement in self.refinements:
            hits += refinement.check_step(before, after)
        return hits

    def check_deadlock(self, state: InternedState) -> list[Hit]:
        view = self._system.instances.instance_over(state)
        errors: list[Hit] = []
        for final in self._finals:
            outcomes = final.find_bindings(view, truth=False)
            if not outcomes:
                return []
            errors += self._errors(final, outcomes)
        checks_deadlock = is_selected("deadlock", self._names)
        return errors or ([Hit("deadlock", ClaimKind.DEADLOCK)] if checks_deadlock else [])

    def is_final(self, state: InternedState) -> bool:
        """Return whether some `@final` method is true of the state."""
        view = self._system.instances.instance_over(state)
        return any(not final.find_bindings(view, truth=False) for final in self._finals)

    @property
    def has_finals(self) -> bool:
        """Whether the spec has a `@final` method."""
        return bool(self._finals)

    def excludes_step(self, before: InternedState, after: InternedState) -> bool:
        """Return whether a constraint excludes the step.  Stuttering is never excluded."""
        if not self._step_constraints or before == after:
            return False
        over, context = self._system.instances.instance_over, self._system.context
        context.previous = over(before)
        view = over(after)
        is_excluded = any(
            constraint.find_bindings(view, truth=False) for constraint in self._step_constraints
        )
        context.previous = None
        return is_excluded

    def check_state_constraints(self, state: InternedState) -> tuple[bool, list[Hit]]:
        if not self._constraints:
            return False, []
        view = self._system.instances.instance_over(state)
        is_excluded = False
        errors: list[Hit] = []
        for constraint in self._constraints:
            if outcomes := constraint.find_bindings(view, truth=False):
                is_excluded = True  # also if it raises
                errors += self._errors(constraint, outcomes)
        return is_excluded, errors

    def _evaluate_claims(
        self, view: PyObject, claims: list[BoundClaim], covers: list[BoundClaim]
    ) -> list[Hit]:
        hits: list[Hit] = []
        for claim in claims:
            if outcomes := claim.find_bindings(view, truth=False):
                hits += [self._to_hit(claim, outcome) for outcome in outcomes]
        for cover in covers:
            if outcomes := cover.find_bindings(view, truth=True):
                hits += [self._to_hit(cover, outcome) for outcome in outcomes]
        return hits

    def _errors(self, claim: BoundClaim, outcomes: list[ClaimWitness]) -> list[Hit]:
        return [self._to_hit(claim, outcome) for outcome in outcomes if outcome.raised]

    def _to_hit(self, claim: BoundClaim, outcome: ClaimWitness) -> Hit:
        binding = self._system.to_binding(claim.claim.function.parameters, outcome.arguments)
        if outcome.raised is not None:
            message, stack = outcome.raised, outcome.stack
            return Hit(
                "evaluation", ClaimKind.EVALUATION, binding, message, claim.name, stack=stack
            )
        return Hit(claim.name, claim.claim.kind, binding)


def _split_by_subject(claims: list[BoundClaim]) -> tuple[list[BoundClaim], list[BoundClaim]]:
    """Return the claims about states, and those about steps."""
    over_states: list[BoundClaim] = []
    over_steps: list[BoundClaim] = []
    for bound in claims:
        if bound.claim.over_steps:
            over_steps.append(bound)
        else:
            over_states.append(bound)
    return over_states, over_steps
