"""IC3-style inductive strengthening: block each counterexample to induction by a lemma.

    1. z3 gives a step from a state in which all that is known holds to one in which a claim does
       not.  No run reaches that state.
    2. Which facts about it are enough for the step?  Those that are true together in no state
       that a run reaches make a lemma.
    3. The lemma is known from now on, and is itself to be kept by all steps.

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
from modelcheck.symbolic.smt.solver import Answer, Sat, Unknown, Unsat
from modelcheck.symbolic.smt.terms import is_true_in, neg
from modelcheck.symbolic.strengthening.atoms import AtomTable
from modelcheck.symbolic.strengthening.generalisation import Clause, generalise
from modelcheck.symbolic.strengthening.lifting import Cti, Lifter

_INDUCTIVE_COST_SLACK: Final = 0.9
"""How much more a lemma may cost that no step breaks."""


@dataclass(frozen=True, slots=True, eq=False)
class Lemma:
    """A goal that helps; without a `clause`, one that was there before the search.

    It is needed for `claim`, a goal or another lemma, which a step of `action` could break without
    it; without an action, a state could.
    """

    goal: Goal
    clause: Clause | None
    claim: str
    action: str | None


@dataclass(frozen=True, slots=True, eq=False)
class StrengtheningResult:
    """The lemmas that were found; with `open`, some step still breaks that goal, or may.

    `why` says why that is not known.
    """

    lemmas: tuple[Lemma, ...]
    open: Goal | None = None
    why: Unknown | None = None


def strengthen(
    theory: ProofContext, words: AtomTable, goals: Sequence[Goal], hints: Sequence[Goal] = ()
) -> StrengtheningResult:
    """Find lemmas with which no step breaks a goal, or a lemma; the `hints` are tried first.

    Requires: every goal and hint, and what the theory knows, is true in all states of the
    vocabulary.
    """
    return _Search(theory, words, goals, hints).result()


class _Search:
    def __init__(
        self, theory: ProofContext, words: AtomTable, goals: Sequence[Goal], hints: Sequence[Goal]
    ) -> None:
        self._theory, self._words, self._hints = theory, words, [*hints]
        self._unrolling = theory.unrolling
        self._lifting = Lifter(theory, words)
        self._steps = theory.solver()
        at, system = self._unrolling.at, theory.system
        self._steps.add(at(system.domain, 0), at(system.step, 0), at(system.domain, 1))
        self._states = theory.solver()
        self._states.add(at(system.domain, 0))
        self._lemmas: list[Lemma] = []
        self._open = deque[Goal]()
        for each in theory.known:
            self._know(each)
        for each in goals:
            self._open.append(each)
            if each.name != EVALUATION and not each.over_steps:
                self._know(each)

    def _know(self, goal: Goal) -> None:
        formula = self._unrolling.at(goal.formula, 0)
        for solver in (self._steps, self._states, self._lifting.solver):
            solver.add(formula)

    def result(self) -> StrengtheningResult:
        """Go on until no step breaks anything, or there is no more to say."""
        try:
            return self._result()
        except KeyboardInterrupt:
            why = Unknown(Reason.INTERRUPTED, "")
            return StrengtheningResult(tuple(self._lemmas), self._open[0], why)

    def _result(self) -> StrengtheningResult:
        while self._open:
            goal = self._open[0]
            answer = self._ask(goal)
            match answer:
                case Unsat():
                    self._open.popleft()
                case Unknown():
                    return StrengtheningResult(tuple(self._lemmas), goal, answer)
                case Sat(model):
                    found = self._ruling_out(Cti(goal, model))
                    if isinstance(found, Unknown | None):
                        return StrengtheningResult(tuple(self._lemmas), goal, found)
                    self._lemmas.append(found)
                    self._know(found.goal)
                    self._open.append(found.goal)
        return StrengtheningResult(tuple(self._lemmas))

    def _ask(self, goal: Goal) -> Answer:
        """Look for a step, or a state, that breaks the goal though all that is known holds."""
        at = self._unrolling.at
        if goal.name == EVALUATION:
            return self._states.check(at(neg(goal.formula), 0))
        return self._steps.check(at(neg(goal.formula), 0 if goal.over_steps else 1))

    def _ruling_out(self, broken: Cti) -> Lemma | Unknown | None:
        """Give the cheapest lemma that is false before the step; one that no step breaks first."""
        claim, action = broken.goal.name, broken.action(self._unrolling)
        for hint in self._hints:
            if not is_true_in(broken.model, self._unrolling.at(hint.formula, 0)):
                self._hints.remove(hint)
                return Lemma(hint, None, claim, action)
        facts = self._lifting.lift(broken)
        if isinstance(facts, Unknown):
            return facts
        found = generalise(facts, self._words)
        for each in found:
            if each.price > found[0].price + _INDUCTIVE_COST_SLACK:
                break
            goal = self._goal(each)
            now, then = (self._unrolling.at(goal.formula, place) for place in (0, 1))
            answer = self._steps.check(now, neg(then))
            if isinstance(answer, Unsat):
                return Lemma(goal, each, claim, action)
            if isinstance(answer, Unknown):
                return answer
        return Lemma(self._goal(found[0]), found[0], claim, action) if found else None

    def _goal(self, clause: Clause) -> Goal:
        return Goal(f"lemma {len(self._lemmas) + 1}", clause.formula(self._words))
