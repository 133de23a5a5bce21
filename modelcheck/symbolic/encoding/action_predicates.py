"""Encode `happened` and `possible` (ENABLED in TLA+) as formulas over states.

The arguments and choices of these steps are taken away: see `expand_exists`.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from modelcheck.symbolic.encoding.quantifier_expansion import expand_exists
from modelcheck.symbolic.encoding.transition_system import Transition, Variable, transition_formula
from modelcheck.symbolic.smt.terms import Formula, Substitution, conj, conj_all, disj_all, neg
from modelcheck.symbolic.values.algebra import Algebra
from modelcheck.symbolic.values.types import Symbolic


@dataclass(frozen=True, eq=False)
class ActionPredicates:
    """The steps of a spec, as claims ask about them.

    Raises: `BeyondError` where these have too many arguments and choices to tell.  Below, too.
    """

    algebra: Algebra
    variables: tuple[Variable, ...]
    transitions: tuple[Transition, ...]

    def happened(self, action: str | None, first: Sequence[Symbolic]) -> Formula:
        """Give that a step of the action, with these first arguments, leads from `now` to `then`.

        Without an action, any step does: there is one wherever this is asked.
        """
        if action is None:
            return True
        return disj_all(
            expand_exists(
                conj(fits, transition_formula(self.variables, each)),
                each.inputs,
                self.algebra.numbers,
            )
            for each, fits in self._of(action, first)
        )

    def possible(self, action: str, first: Sequence[Symbolic], *, is_after: bool) -> Formula:
        """Give that such a step leads from `now`, or from `then`, to another state."""
        found = disj_all(
            expand_exists(
                conj(fits, each.enabled, self.changes(each)), each.inputs, self.algebra.numbers
            )
            for each, fits in self._of(action, first)
        )
        if isinstance(found, bool) or not is_after:
            return found
        return Substitution([(each.now, each.then) for each in self.variables])(found)

    def is_enabled(self, steps: Formula) -> Formula:
        """Give that a step for which `steps` is true leads from `now` to another state."""
        return disj_all(
            expand_exists(
                conj(each.enabled, self.changes(each), self._after(each, steps)),
                each.inputs,
                self.algebra.numbers,
            )
            for each in self.transitions
        )

    def changes(self, transition: Transition) -> Formula:
        """Give that a step of the transition from `now` changes something."""
        after = zip(self.variables, transition.after, strict=True)
        return neg(conj_all(each.now == term for each, term in after if term is not None))

    def _after(self, transition: Transition, steps: Formula) -> Formula:
        """Give what is said of the step to `then` as one of what the transition leads to."""
        if isinstance(steps, bool):
            return steps
        after = zip(self.variables, transition.after, strict=True)
        pairs = [(each.then, each.now if term is None else term) for each, term in after]
        return Substitution(pairs)(steps)

    def _of(self, action: str, first: Sequence[Symbolic]) -> list[tuple[Transition, Formula]]:
        """Give the transitions of an action, and that its first arguments are these."""
        own = (each for each in self.transitions if each.action == action)
        equal = self.algebra.equal
        return [
            (each, conj_all(equal(*pair) for pair in zip(each.given, first, strict=False)))
            for each in own
        ]
