"""Lift a counterexample to induction to a cube, using unsat cores as in IC3.

A state of a counterexample says something of everything; most of it has nothing to do with the
step.  What is left here is enough: from every state of which it is true, the same step leads to
where the goal is false.  So no run reaches any of these.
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
"""Of more facts than these, z3 is not asked which could be spared: each answer takes long."""


@dataclass(frozen=True, slots=True, eq=False)
class Cti:
    """A goal, and a model of a step, or of a state, that breaks it."""

    goal: Goal
    model: Term

    def action(self, unrolling: Unrolling) -> str | None:
        """Give the action of the step that breaks the goal; `None` where a state does."""
        if self.goal.name == EVALUATION:
            return None
        return unrolling.system.transitions[self.chosen(unrolling)].action

    def chosen(self, unrolling: Unrolling) -> int:
        """Give the number of the transition that the step is of."""
        chosen = unrolling.variable_at(unrolling.system.chosen, 0)
        return int(self.model.eval(chosen, model_completion=True).as_long())


class Lifter:
    """Asks which facts are enough; its solver is to know all that is known of the state before."""

    def __init__(self, theory: ProofContext, words: AtomTable) -> None:
        """Give each fact a name to the solver, and say what each transition leads to."""
        self._theory, self._words = theory, words
        self._unrolling = unrolling = theory.unrolling
        system, at = theory.system, unrolling.at
        self.solver = theory.solver()
        self.solver.add(at(system.domain, 0))
        prices = {each.phrase: template_cost(words.phrases[each.phrase]) for each in words.telling}
        self._facts = sorted(words.telling, key=lambda each: prices[each.phrase])
        names = [z3.Bool(f"the fact/{number}") for number, _ in enumerate(self._facts)]
        self._named = [(neg(each), each) for each in names]
        """That a fact is not so, and that it is."""
        for name, each in zip(names, self._facts, strict=True):
            self.solver.add(name == as_term(at(each.formula, 0)))
        for number, transition in enumerate(system.transitions):
            chosen = at(system.chosen == number, 0)
            for variable, after in zip(system.variables, transition.after, strict=True):
                then = unrolling.variable_at(variable.then, 0)
                now = variable.now if after is None else after
                self.solver.add(disj(neg(chosen), then == unrolling.term_at(now, 0)))
        free = [each.term for transition in system.transitions for each in transition.inputs]
        self._free = [unrolling.variable_at(each, 0) for each in (system.chosen, *free)]

    def lift(self, broken: Cti) -> Sequence[tuple[GroundPredicate, bool]] | Unknown:
        """Give facts that are so in the state before, and are enough; all where none are."""
        model, at = broken.model, self._unrolling.at
        so = [is_true_in(model, at(each.formula, 0)) for each in self._facts]
        question = z3.FreshConst(z3.BoolSort(), "question")
        fixed = [each == model.eval(each, model_completion=True) for each in self._free]
        self.solver.add(*(disj(neg(question), each) for each in (self._is_kept(broken), *fixed)))
        try:
            needed = self._needed(question, so)
        finally:
            self.solver.add(neg(question))
        if isinstance(needed, Unknown) or len(needed) == len(so):
            return needed if isinstance(needed, Unknown) else self._told(enumerate(so))
        # What follows from these facts is so in all the same states, and may be said more simply.
        names = [name for _, name in self._named]
        places = {each.get_id(): (at, True) for at, each in enumerate(names)}
        places |= {each.get_id(): (at, False) for at, (each, _) in enumerate(self._named)}
        implied = self.solver.consequences([self._named[at][so[at]] for at in needed], names)
        found = {at: so[at] for at in needed} | dict(places[each.get_id()] for each in implied)
        return self._told(found.items())

    def _told(self, so: Iterable[tuple[int, bool]]) -> list[tuple[GroundPredicate, bool]]:
        return [(self._facts[at], is_so) for at, is_so in so]

    def _is_kept(self, broken: Cti) -> Formula:
        """Give that the step is none, or does not break the goal."""
        goal, at = broken.goal, self._unrolling.at
        if goal.name == EVALUATION:
            return at(goal.formula, 0)
        chosen = self._theory.system.transitions[broken.chosen(self._unrolling)]
        enabled = at(chosen.enabled, 0)
        return disj(neg(enabled), at(goal.formula, 0 if goal.over_steps else 1))

    def _needed(self, question: Term, so: Sequence[bool]) -> Sequence[int] | Unknown:
        """Give the places of facts that are enough; if they are few, none is to spare."""
        every = range(len(so))
        needed = self._among(question, so, every)
        if isinstance(needed, Unknown | None):
            return every if needed is None else needed
        if len(needed) > _MAX_CORE_TO_MINIMISE:
            return needed
        for each in reversed(needed):  # those that cost most go first
            if each in needed:
                fewer = self._among(question, so, [other for other in needed if other != each])
                if isinstance(fewer, Unknown):
                    return fewer
                needed = needed if fewer is None else fewer
        return needed

    def _among(
        self, question: Term, so: Sequence[bool], places: Sequence[int]
    ) -> list[int] | Unknown | None:
        """Give the places of those that are enough; `None` where all of these are not."""
        found = self.solver.unsat_core(question, [self._named[at][so[at]] for at in places])
        if isinstance(found, Sat):
            return None
        return found if isinstance(found, Unknown) else [places[at] for at in found]
