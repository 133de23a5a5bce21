"""1-induction for many goals on two incremental solvers, which encode the system only once."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from modelcheck.limits import Deadline
from modelcheck.symbolic.smt.solver import Solver, SolverAnswer, Unsat
from modelcheck.symbolic.smt.terms import Formula, conj, neg

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.symbolic.encoding.unrolling import Unrolling


@dataclass(eq=False)
class IncrementalInduction:
    """Checks goals relative to a list of invariants that only grows.

    Nothing is encoded before the first query.
    """

    unrolling: Unrolling
    assumptions: Formula
    deadline: Deadline
    is_finite: bool
    asserted: tuple[Formula, ...] = ()
    """The invariants that the solver of the step assumes in both of its states."""

    def assumes_only(self, invariants: Sequence[Formula]) -> bool:
        """Return whether the invariants asserted so far are a prefix of these."""
        pairs = zip(self.asserted, invariants, strict=False)
        return len(self.asserted) <= len(invariants) and all(own is each for own, each in pairs)

    def check_state_goal(self, goal: Formula, invariants: Sequence[Formula]) -> SolverAnswer:
        """Search for an initial state that violates `goal`, or a step that falsifies it.

        Only the transitions that write one of its variables are tried.
        Requires: `assumes_only(invariants)`.
        """
        at = self.unrolling.at_frame
        initially = self._base.check(neg(at(goal, 0)))
        if not isinstance(initially, Unsat):
            return initially
        changes = self.unrolling.system.frame_rule.may_change(goal)
        if changes is False:
            return Unsat()
        return self._step_solver(invariants).check(at(conj(changes, goal), 0), neg(at(goal, 1)))

    def check_step_goal(self, goal: Formula, invariants: Sequence[Formula]) -> SolverAnswer:
        """Search all transitions for a step that violates `goal`.

        Requires: `assumes_only(invariants)`.
        """
        return self._step_solver(invariants).check(neg(self.unrolling.at_frame(goal, 0)))

    @cached_property
    def _base(self) -> Solver:
        solver = Solver(self.deadline, finite=self.is_finite)
        solver.add(self.assumptions, self.unrolling.at_frame(self.unrolling.system.init, 0))
        return solver

    @cached_property
    def _step(self) -> Solver:
        solver = Solver(self.deadline, finite=self.is_finite)
        system, at = self.unrolling.system, self.unrolling.at_frame
        solver.add(self.assumptions, at(system.step, 0), at(system.domain, 0), at(system.domain, 1))
        return solver

    def _step_solver(self, invariants: Sequence[Formula]) -> Solver:
        new, self.asserted = invariants[len(self.asserted) :], tuple(invariants)
        self._step.add(*(self.unrolling.at_frame(each, frame) for each in new for frame in (0, 1)))
        return self._step
