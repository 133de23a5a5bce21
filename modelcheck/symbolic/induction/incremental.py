"""1-induction for many goals on two incremental solvers, which encode the system only once."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from modelcheck.symbolic.smt.solver import Solver, SolverAnswer, Unsat
from modelcheck.symbolic.smt.terms import conj, neg

if TYPE_CHECKING:
    from modelcheck.symbolic.induction.k_induction import Goal, ProofContext


class IncrementalInduction:
    """Checks goals in a context whose list of invariants only grows."""

    def __init__(self, context: ProofContext) -> None:
        """Take the context; nothing is encoded before the first query."""
        self._context = context
        self._unrolling = context.unrolling
        self._invariants: tuple[Goal, ...] = ()
        self._asserted = 0

    def serves(self, context: ProofContext) -> bool:
        """Return whether everything that the solvers assume may be assumed in `context`."""
        own = self._context
        return (
            context.system is own.system
            and context.assumptions is own.assumptions
            and context.deadline is own.deadline
            and context.invariants[: len(self._invariants)] == self._invariants
        )

    def check(self, context: ProofContext, goal: Goal) -> SolverAnswer | None:
        """Search for a step that violates `goal`; return `None` if the base case is not proved.

        `Unsat` proves the goal.  A state predicate is assumed before the step, and only the
        transitions that write one of its variables are tried.  A step predicate gets neither.
        Requires: `serves(context)`; the goal is not `evaluation`.
        """
        self._invariants = context.invariants
        at = self._unrolling.at_frame
        if goal.over_steps:
            return self._step_solver().check(neg(at(goal.formula, 0)))
        if not isinstance(self._base.check(neg(at(goal.formula, 0))), Unsat):
            return None
        changes = context.system.frame_rule.may_change(goal.formula)
        if changes is False:
            return Unsat()
        violation = at(conj(changes, goal.formula), 0), neg(at(goal.formula, 1))
        return self._step_solver().check(*violation)

    @cached_property
    def _base(self) -> Solver:
        solver = self._context.make_solver()
        solver.add(self._unrolling.at_frame(self._context.system.init, 0))
        return solver

    @cached_property
    def _step(self) -> Solver:
        solver, system = self._context.make_solver(), self._context.system
        at = self._unrolling.at_frame
        solver.add(at(system.step, 0), at(system.domain, 0), at(system.domain, 1))
        return solver

    def _step_solver(self) -> Solver:
        """Return the solver of one step, with all invariants asserted in both of its states."""
        for each in self._invariants[self._asserted :]:
            if not each.over_steps:
                self._step.add(*(self._unrolling.at_frame(each.formula, n) for n in (0, 1)))
        self._asserted = len(self._invariants)
        return self._step
