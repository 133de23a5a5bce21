"""Detect liveness claims that hold vacuously because of fairness or a constraint.

The analysis is the same for all engines, which answer its questions through `Behaviours`.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Protocol

from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.liveness.cut_trace import open_trace_to_cut
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import And, Happened, Or
from modelcheck.ir.stmt import Return
from modelcheck.ir.temporal import Implies, Temporal
from modelcheck.passes.premises import ANY_BEHAVIOUR, is_safety, premises
from modelcheck.semantics.results.vacuity import ForcedFault, NoFairBehaviour, UnsatisfiedPremise

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessEvaluator
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.module import Module, Refinement
    from modelcheck.ir.temporal import FairnessConstraint as FairnessDeclaration
    from modelcheck.semantics.results.vacuity import LivenessVacuityCause


class Behaviours(Protocol):
    """The behaviours within the constraints.  `premise` is an index as for `witness_claim`."""

    def has_fair_witness(self, claim: Temporal, premise: int | None) -> bool:
        """Return whether a fair behaviour satisfies the premise, for any binding."""
        ...

    def witness_prefix(
        self, claim: Temporal, premise: int | None
    ) -> Sequence[InternedState] | None:
        """Return a prefix of which every continuation satisfies the premise, if there is one."""
        ...

    def violating_cycle(
        self, claim: Temporal | Refinement, fairness: FairnessEvaluator
    ) -> Sequence[InternedState] | None:
        """Return the states that repeat in a counterexample under another fairness, if any."""
        ...


class VacuityCheck:
    """Explains why a claim without a counterexample holds vacuously.

    Requires: the machine's execution context is active, and no limit cut the search.
    """

    def __init__(
        self,
        machine: TransitionSystem,
        fairness: FairnessEvaluator,
        behaviours: Behaviours,
        *,
        is_cut: bool,
    ) -> None:
        """`is_cut` is whether a constraint may have excluded behaviours."""
        self._machine, self._fairness, self._behaviours = machine, fairness, behaviours
        self._module = machine.program.module
        constraints = self._module.claims_of_kind(ClaimKind.CONSTRAINT) if is_cut else ()
        self._constraints = tuple(each.name for each in constraints)

    def explain(
        self,
        claim: Temporal | Refinement,
        fair: Collection[str],
        *,
        skip_reachability: bool = False,
    ) -> LivenessVacuityCause | None:
        """Return the first reason for vacuity; `fair` names fairness that suffices for the claim.

        With `skip_reachability`, premises that only need to be reachable are not checked.
        """
        # These searches may evaluate conditions where the claim did not; that changes no verdict.
        with suppress(PropositionError):
            unexercised = self._find_unexercised_premise(claim, skip_reachability=skip_reachability)
            return unexercised or self._find_forced_fault(claim, fair)
        return None

    def _find_unexercised_premise(
        self, claim: Temporal | Refinement, *, skip_reachability: bool
    ) -> NoFairBehaviour | UnsatisfiedPremise | None:
        """Return why no behaviour exercises the claim, if so. Raises `PropositionError`."""
        if not isinstance(claim, Temporal):
            return self._no_fair_behaviour(ANY_BEHAVIOUR)
        # Prefixes decide a safety claim, whether or not a fair continuation was explored.
        needs_fair_behaviour = not is_safety(claim.formula)
        for index, premise in enumerate(premises(claim.formula)):
            if premise.is_constant or (skip_reachability and premise.is_reachability):
                continue
            if self._behaviours.has_fair_witness(claim, index):
                self._has_fair_behaviour = True  # the witness is one, which saves a search
                continue
            if needs_fair_behaviour and not self._has_fair_behaviour:
                break
            prefix = self._behaviours.witness_prefix(claim, index) if self._constraints else None
            if prefix is None or needs_fair_behaviour:
                exercised = replace(claim, formula=Implies(premise.witness, claim.formula))
                trace = open_trace_to_cut(self._machine, self._fairness, exercised, prefix)
                return UnsatisfiedPremise(premise.conditions[0], self._constraints, trace)
        return self._no_fair_behaviour(claim) if needs_fair_behaviour else None

    @cached_property
    def _has_fair_behaviour(self) -> bool:
        # Without a cut there always is one: weak and strong fairness are machine closed.
        return not self._constraints or self._behaviours.has_fair_witness(ANY_BEHAVIOUR, None)

    def _no_fair_behaviour(self, claim: Temporal) -> NoFairBehaviour | None:
        if self._has_fair_behaviour:
            return None
        start = self._behaviours.witness_prefix(ANY_BEHAVIOUR, None)
        trace = open_trace_to_cut(self._machine, self._fairness, claim, start)
        return NoFairBehaviour(self._constraints, trace)

    def _find_forced_fault(
        self, claim: Temporal | Refinement, fair: Collection[str]
    ) -> ForcedFault | None:
        """Check the claim again with the fault steps taken out of all fairness sets."""
        module, fairness = self._module, self._fairness
        if _fairness_sets_with_faults(module).isdisjoint(fair):
            return None
        cycle = self._behaviours.violating_cycle(claim, fairness.without_faults())
        if cycle is None:
            return None
        violated = fairness.violated_constraints(cycle, 0)
        forced = {
            name
            for state in cycle
            for name, steps in self._machine.predicates.steps_by_action(state).items()
            for _, end in steps
            if end != state and any(fairness.contains_step(each, state, end) for each in violated)
        }
        faults = tuple(each.name for each in module.actions if each.fault and each.name in forced)
        return ForcedFault(faults, tuple(dict.fromkeys(each.name for each in violated)))


def _fairness_sets_with_faults(module: Module) -> set[str]:
    """Return the actions and `@fair` methods whose fairness sets may contain a fault step."""
    faults = {each.name for each in module.actions if each.fault}

    def excludes_faults(condition: Expr | None) -> bool:
        match condition:
            case Happened(action=action):
                return action is not None and action not in faults
            case And(operands=operands):
                return any(map(excludes_faults, operands))
            case Or(operands=operands):
                return all(map(excludes_faults, operands))
            case _:
                return False

    def may_contain_fault(method: FairnessDeclaration) -> bool:
        first, *_ = method.function.body
        return not (isinstance(first, Return) and excludes_faults(first.value))

    return faults | {each.name for each in module.fair if faults and may_contain_fault(each)}
