"""IC3-style inductive strengthening: block each counterexample to induction by a lemma.

    1. Find a counterexample to induction.  Its pre-state is unreachable.
    2. Lift the pre-state to a cube, and generalise that to a clause that holds in all reachable
       states.
    3. Assume the clause from now on, and add it to the goals.

Sources: A. Bradley, "SAT-based model checking without unrolling", VMCAI 2011; W. Schultz,
I. Dardik and S. Tripakis, "Plain and simple inductive invariant inference for distributed
protocols in TLA+", FMCAD 2022; A. Goel and K. Sakallah, "On symmetry and quantification", NFM 2021.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.induction.k_induction import EVALUATION, Goal, ProofContext
from modelcheck.symbolic.smt.solver import Sat, SolverAnswer, Unknown, Unsat
from modelcheck.symbolic.smt.terms import is_true_in, neg
from modelcheck.symbolic.strengthening.atoms import AtomTable
from modelcheck.symbolic.strengthening.cube_lifting import CounterexampleToInduction, Lifter
from modelcheck.symbolic.strengthening.generalisation import Clause, generalise

_INDUCTIVE_COST_SLACK: Final = 0.9
"""The extra cost accepted for a lemma that is already relatively inductive."""


@dataclass(frozen=True, slots=True, eq=False)
class Lemma:
    """An auxiliary invariant: an inferred `clause`, or else one of the hints.

    Without it, a step of `action` could violate `claim`, a goal or another lemma.  If `action` is
    `None`, a state could.
    """

    goal: Goal
    clause: Clause | None
    claim: str
    action: str | None


@dataclass(frozen=True, slots=True, eq=False)
class StrengtheningResult:
    """The lemmas found.  `open_goal` is a goal that is still not inductive, if any.

    `why` is set if the solver gave up on it.
    """

    lemmas: tuple[Lemma, ...]
    open_goal: Goal | None = None
    why: Unknown | None = None


def strengthen(
    context: ProofContext, table: AtomTable, goals: Sequence[Goal], hints: Sequence[Goal] = ()
) -> StrengtheningResult:
    """Find lemmas that make `goals` inductive, trying the `hints` first.

    Requires: all goals, hints and known invariants hold in every state of `table`.
    """
    return _LemmaSearch(context, table, goals, hints).search()


class _LemmaSearch:
    def __init__(
        self, context: ProofContext, table: AtomTable, goals: Sequence[Goal], hints: Sequence[Goal]
    ) -> None:
        self._context, self._table, self._hints = context, table, [*hints]
        self._unrolling = context.unrolling
        self._lifter = Lifter(context, table)
        self._steps = context.make_solver()
        at, system = self._unrolling.at_frame, context.system
        self._steps.add(at(system.domain, 0), at(system.step, 0), at(system.domain, 1))
        self._states = context.make_solver()
        self._states.add(at(system.domain, 0))
        self._lemmas: list[Lemma] = []
        self._pending = deque[Goal]()
        for each in context.invariants:
            self._assume_invariant(each)
        for each in goals:
            self._pending.append(each)
            if each.name != EVALUATION and not each.over_steps:
                self._assume_invariant(each)

    def _assume_invariant(self, goal: Goal) -> None:
        formula = self._unrolling.at_frame(goal.formula, 0)
        for solver in (self._steps, self._states, self._lifter.solver):
            solver.add(formula)

    def search(self) -> StrengtheningResult:
        """Search until all goals are inductive or no lemma blocks a counterexample."""
        try:
            return self._search_loop()
        except KeyboardInterrupt:
            why = Unknown(Reason.INTERRUPTED, "")
            return StrengtheningResult(tuple(self._lemmas), self._pending[0], why)

    def _search_loop(self) -> StrengtheningResult:
        while self._pending:
            goal = self._pending[0]
            answer = self._find_cti(goal)
            match answer:
                case Unsat():
                    self._pending.popleft()
                case Unknown():
                    return StrengtheningResult(tuple(self._lemmas), goal, answer)
                case Sat(model):
                    lemma = self._find_blocking_lemma(CounterexampleToInduction(goal, model))
                    if isinstance(lemma, Unknown | None):
                        return StrengtheningResult(tuple(self._lemmas), goal, lemma)
                    self._lemmas.append(lemma)
                    self._assume_invariant(lemma.goal)
                    self._pending.append(lemma.goal)
        return StrengtheningResult(tuple(self._lemmas))

    def _find_cti(self, goal: Goal) -> SolverAnswer:
        """Search for a counterexample to induction, relative to all known invariants."""
        at = self._unrolling.at_frame
        if goal.name == EVALUATION:
            return self._states.check(at(neg(goal.formula), 0))
        return self._steps.check(at(neg(goal.formula), 0 if goal.over_steps else 1))

    def _find_blocking_lemma(self, cti: CounterexampleToInduction) -> Lemma | Unknown | None:
        """Return a cheap lemma that excludes the pre-state, preferring an inductive one."""
        claim, action = cti.goal.name, cti.violating_action(self._unrolling)
        for hint in self._hints:
            if not is_true_in(cti.model, self._unrolling.at_frame(hint.formula, 0)):
                self._hints.remove(hint)
                return Lemma(hint, None, claim, action)
        cube = self._lifter.lift(cti)
        if isinstance(cube, Unknown):
            return cube
        clauses = generalise(cube, self._table)
        for each in clauses:
            if each.cost > clauses[0].cost + _INDUCTIVE_COST_SLACK:
                break
            goal = self._clause_to_goal(each)
            now, then = (self._unrolling.at_frame(goal.formula, frame) for frame in (0, 1))
            answer = self._steps.check(now, neg(then))
            if isinstance(answer, Unsat):
                return Lemma(goal, each, claim, action)
            if isinstance(answer, Unknown):
                return answer
        return (
            Lemma(self._clause_to_goal(clauses[0]), clauses[0], claim, action) if clauses else None
        )

    def _clause_to_goal(self, clause: Clause) -> Goal:
        return Goal(f"lemma {len(self._lemmas) + 1}", clause.to_formula(self._table))
