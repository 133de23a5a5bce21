"""Lift a counterexample to induction to a cube, using unsat cores as in IC3.

Most of a counterexample's pre-state is irrelevant.  From every state in the lifted cube the same
step violates the goal, so if the goal holds then none of these states is reachable.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.induction.k_induction import EVALUATION, Goal, ProofContext
from modelcheck.symbolic.smt.solver import Sat, Unknown
from modelcheck.symbolic.smt.terms import Formula, Term, as_term, disj, is_true_in, neg, z3
from modelcheck.symbolic.strengthening.atoms import AtomTable, GroundPredicate
from modelcheck.symbolic.strengthening.generalisation import template_cost

_MAX_CORE_TO_MINIMISE: Final = 16
"""Larger cores are not minimised, since each solver call is slow."""


@dataclass(frozen=True, slots=True, eq=False)
class CounterexampleToInduction:
    """A counterexample to induction: a goal, and a model of a step or state that violates it."""

    goal: Goal
    model: Term

    def violating_action(self, unrolling: Unrolling) -> str | None:
        """Return the violating step's action, or `None` if a state violates the goal."""
        if self.goal.name == EVALUATION:
            return None
        return unrolling.system.transitions[self.transition_index(unrolling)].action

    def transition_index(self, unrolling: Unrolling) -> int:
        """Return the index of the step's transition."""
        chosen = unrolling.variable_at(unrolling.system.selector, 0)
        return int(self.model.eval(chosen, model_completion=True).as_long())


class Lifter:
    """Lifts counterexamples to cubes.  The caller asserts known invariants on `solver`."""

    def __init__(self, context: ProofContext, table: AtomTable) -> None:
        """Define a literal for each atom, and assert each transition's updates."""
        self._context, self._table = context, table
        self._unrolling = unrolling = context.unrolling
        system, at = context.system, unrolling.at_frame
        self.solver = context.make_solver()
        self.solver.add(at(system.domain, 0))
        costs = {
            each.template: template_cost(table.templates[each.template])
            for each in table.nontrivial
        }
        self._atoms = sorted(table.nontrivial, key=lambda each: costs[each.template])
        names = [z3.Bool(f"the fact/{number}") for number, _ in enumerate(self._atoms)]
        self._literals = [(neg(each), each) for each in names]
        """The negative and positive literal of each atom."""
        for name, each in zip(names, self._atoms, strict=True):
            self.solver.add(name == as_term(at(each.formula, 0)))
        for number, transition in enumerate(system.transitions):
            chosen = at(system.selector == number, 0)
            for variable, after in zip(system.variables, transition.updates, strict=True):
                then = unrolling.variable_at(variable.primed, 0)
                now = variable.current if after is None else after
                self.solver.add(disj(neg(chosen), then == unrolling.term_at(now, 0)))
        free = [each.term for transition in system.transitions for each in transition.inputs]
        self._inputs = [unrolling.variable_at(each, 0) for each in (system.selector, *free)]

    def lift(
        self, cti: CounterexampleToInduction
    ) -> Sequence[tuple[GroundPredicate, bool]] | Unknown:
        """Return literals of the pre-state that force the violation; all, if no subset does."""
        model, at = cti.model, self._unrolling.at_frame
        truths = [is_true_in(model, at(each.formula, 0)) for each in self._atoms]
        query = z3.FreshConst(z3.BoolSort(), "question")
        fixed = [each == model.eval(each, model_completion=True) for each in self._inputs]
        self.solver.add(
            *(disj(neg(query), each) for each in (self._encode_goal_preserved(cti), *fixed))
        )
        try:
            needed = self._minimal_core(query, truths)
        finally:
            self.solver.add(neg(query))
        if isinstance(needed, Unknown) or len(needed) == len(truths):
            return needed if isinstance(needed, Unknown) else self._to_cube(enumerate(truths))
        # Add the implied literals: they describe the same states and may be simpler.
        names = [name for _, name in self._literals]
        indexes = {each.get_id(): (at, True) for at, each in enumerate(names)}
        indexes |= {each.get_id(): (at, False) for at, (each, _) in enumerate(self._literals)}
        implied = self.solver.consequences([self._literals[at][truths[at]] for at in needed], names)
        core_literals = {at: truths[at] for at in needed} | dict(
            indexes[each.get_id()] for each in implied
        )
        return self._to_cube(core_literals.items())

    def _to_cube(self, truths: Iterable[tuple[int, bool]]) -> list[tuple[GroundPredicate, bool]]:
        return [(self._atoms[at], polarity) for at, polarity in truths]

    def _encode_goal_preserved(self, cti: CounterexampleToInduction) -> Formula:
        """Encode that the step is disabled or preserves the goal."""
        goal, at = cti.goal, self._unrolling.at_frame
        if goal.name == EVALUATION:
            return at(goal.formula, 0)
        chosen = self._context.system.transitions[cti.transition_index(self._unrolling)]
        enabled = at(chosen.enabled, 0)
        return disj(neg(enabled), at(goal.formula, 0 if goal.over_steps else 1))

    def _minimal_core(self, query: Term, truths: Sequence[bool]) -> Sequence[int] | Unknown:
        """Return the indexes of an unsat core, minimised if it is small."""
        every = range(len(truths))
        needed = self._core_among(query, truths, every)
        if isinstance(needed, Unknown | None):
            return every if needed is None else needed
        if len(needed) > _MAX_CORE_TO_MINIMISE:
            return needed
        for each in reversed(needed):  # drop the costliest first
            if each in needed:
                fewer = self._core_among(
                    query, truths, [other for other in needed if other != each]
                )
                if isinstance(fewer, Unknown):
                    return fewer
                needed = needed if fewer is None else fewer
        return needed

    def _core_among(
        self, query: Term, truths: Sequence[bool], indexes: Sequence[int]
    ) -> list[int] | Unknown | None:
        """Return an unsat core among `indexes`, or `None` if they are satisfiable."""
        core_literals = self.solver.unsat_core(
            query, [self._literals[at][truths[at]] for at in indexes]
        )
        if isinstance(core_literals, Sat):
            return None
        return (
            core_literals
            if isinstance(core_literals, Unknown)
            else [indexes[at] for at in core_literals]
        )
