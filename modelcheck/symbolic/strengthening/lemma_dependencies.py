"""Build the lemma dependency graph from minimal unsat cores and prune unused lemmas.

Each goal, and each lemma that one of them needs, is asked for lemmas that are enough to keep it, of
which none is to spare.  What nothing needs is left out.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from modelcheck.symbolic.induction.k_induction import EVALUATION, Goal, ProofContext
from modelcheck.symbolic.smt.solver import Sat, Solver
from modelcheck.symbolic.smt.terms import Term, disj, neg, z3
from modelcheck.symbolic.strengthening.lifting import Cti
from modelcheck.symbolic.strengthening.search import Lemma


@dataclass(frozen=True, slots=True, eq=False)
class ProofGraph:
    """The lemmas that goals need, each before those that it needs itself."""

    needed: tuple[Lemma, ...]
    below: Mapping[str, tuple[str, ...]]
    """For each goal and lemma the names of the lemmas that it needs itself."""

    def under(self, goal: str) -> tuple[Lemma, ...]:
        """Give all that a goal rests on."""
        names, waiting = set[str](), [goal]
        while waiting:
            more = [each for each in self.below.get(waiting.pop(), ()) if each not in names]
            names.update(more)
            waiting += more
        return tuple(each for each in self.needed if each.goal.name in names)


def build_proof_graph(
    theory: ProofContext, goals: Sequence[Goal], lemmas: Sequence[Lemma]
) -> ProofGraph:
    """Give what the goals need of the lemmas.

    Where the goals and the lemmas are not inductive together, or the time is up, more may be
    needed than is known.
    """
    return _SupportFinder(theory, goals, lemmas).result()


class _SupportFinder:
    def __init__(
        self, theory: ProofContext, goals: Sequence[Goal], lemmas: Sequence[Lemma]
    ) -> None:
        self._theory, self._goals, self._lemmas = theory, goals, lemmas
        self._unrolling = theory.unrolling
        at, system = self._unrolling.at, theory.system
        self._names = [z3.Bool(f"the lemma/{number}") for number, _ in enumerate(lemmas)]
        self._states, self._steps = theory.solver(), theory.solver()
        known = [*theory.known, *(each for each in goals if _is_state_predicate(each))]
        for solver in (self._states, self._steps):
            solver.add(at(system.domain, 0), *(at(each.formula, 0) for each in known))
            pairs = zip(self._names, lemmas, strict=True)
            solver.add(*(disj(neg(name), at(each.goal.formula, 0)) for name, each in pairs))
        self._steps.add(at(system.step, 0), at(system.domain, 1))

    def result(self) -> ProofGraph:
        """Go from the goals to what they need, and from there on."""
        found: dict[int, Lemma] = {}
        below: dict[str, tuple[str, ...]] = {}
        waiting = deque(self._goals)
        while waiting:
            goal = waiting.popleft()
            needed = self._needed_for(goal, [*found])
            below[goal.name] = tuple(self._lemmas[at].goal.name for at, _ in needed)
            for at, action in needed:
                if at not in found:
                    found[at] = replace(self._lemmas[at], claim=goal.name, action=action)
                    waiting.append(self._lemmas[at].goal)
        return ProofGraph(tuple(found.values()), below)

    def _needed_for(self, goal: Goal, taken: Sequence[int]) -> list[tuple[int, str | None]]:
        """Give the lemmas that a goal needs, those that are `taken` rather than others."""
        solver, broken = self._steps, self._unrolling.at(neg(goal.formula), 1)
        if goal.name == EVALUATION:
            solver, broken = self._states, self._unrolling.at(neg(goal.formula), 0)
        elif goal.over_steps:
            broken = self._unrolling.at(neg(goal.formula), 0)
        question = z3.FreshConst(z3.BoolSort(), "question")
        solver.add(disj(neg(question), broken))
        rest = [at for at, _ in enumerate(self._lemmas) if at not in taken]
        left = self._among(solver, question, [*taken, *rest])
        found: list[tuple[int, str | None]] = []
        for each in reversed(left):
            fewer = [other for other in left if other != each]
            answer = solver.unsat_core(question, [self._names[at] for at in fewer])
            if isinstance(answer, tuple):
                left = fewer
            elif isinstance(answer, Sat):
                found.append((each, Cti(goal, answer.model).action(self._unrolling)))
            else:
                found.append((each, self._lemmas[each].action))
        solver.add(neg(question))
        return found[::-1]

    def _among(self, solver: Solver, question: Term, places: list[int]) -> list[int]:
        answer = solver.unsat_core(question, [self._names[at] for at in places])
        return [places[at] for at in answer] if isinstance(answer, tuple) else places


def _is_state_predicate(goal: Goal) -> bool:
    return goal.name != EVALUATION and not goal.over_steps
