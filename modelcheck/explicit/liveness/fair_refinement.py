"""Check the abstract spec's fairness, under a refinement mapping, as LTL claims.

Every set of steps to which runs of the abstract spec are fair is a claim about runs of this one:
that the steps of the set are taken again and again, or are not possible, as seen through the
mapping.  What leaves the abstract state as it is, is not a step there.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.explicit.cpython.refinement import MappingError, RefinementChecker
from modelcheck.explicit.cpython.temporal_claims import PropositionError, TemporalInstance
from modelcheck.ir.values import format_value
from modelcheck.semantics.ltl.formula import Always, Disjunction, Eventually, Proposition

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.liveness.lasso_finder import StateGraph
    from modelcheck.ir.module import Module, Refinement
    from modelcheck.semantics.ltl.formula import Formula
    from modelcheck.semantics.trace import Binding

_TAKEN: Final = Proposition(0)
_DISABLED: Final = Proposition(1)


class AbstractFairness:
    """What an abstract spec is fair to, asked of the states that a refinement maps to it."""

    def __init__(self, machine: TransitionSystem, refinement: Refinement) -> None:
        """Prepare to map the states of `machine`."""
        self.refined = RefinementChecker(refinement, machine.program, machine.instances)
        self.abstract = self.refined.abstract
        self.fairness = FairnessEvaluator(self.abstract, self.abstract.ways)

    def image(self, before: InternedState, after: InternedState) -> InternedState:
        """Give the abstract state of `after`, to which a step leads from `before`.

        Raises: `PropositionError` where there is none.
        """
        image = self.refined.image(after)
        if isinstance(image, MappingError):
            raise PropositionError(self.refined.name, before, after, image.message)
        return image

    def asked(self, reached: StateGraph) -> list[AbstractFairnessClaim]:
        """Give what is to be so of runs through these states: a claim for each set of steps."""
        states = (reached.state(number) for number in range(len(reached)))
        images = dict.fromkeys(self.image(each, each) for each in states)
        with use_context(self.abstract.run):
            return [AbstractFairnessClaim(self, each) for each in self.fairness.beginning(images)]


class AbstractFairnessClaim(TemporalInstance):
    """That runs are fair to a set of steps of the abstract spec: see `formulas.Asked`."""

    def __init__(self, there: AbstractFairness, steps: FairnessConstraint) -> None:
        """Prepare to ask it of moments."""
        self.name, self.arguments = there.refined.name, steps.arguments
        self.formula: Formula = Always(Eventually(Disjunction((_TAKEN, _DISABLED))))
        if steps.kind == "strong":
            now_and_then, in_the_end = Always(Eventually(_TAKEN)), Eventually(Always(_DISABLED))
            self.formula = Disjunction((now_and_then, in_the_end))
        self._there, self._steps = there, steps
        self._known: dict[tuple[InternedState, InternedState], int] = {}

    def truths(self, before: InternedState, after: InternedState) -> int:
        """Give a bit for each condition that is true at a moment."""
        images = self._there.image(before, before), self._there.image(before, after)
        known = self._known.get(images)
        if known is None:
            fairness, steps = self._there.fairness, self._steps
            with use_context(self._there.abstract.run):
                is_taken = images[0] != images[1] and fairness.has(steps, *images)
                is_possible = fairness.is_possible(steps, images[1])
            known = self._known[images] = is_taken << _TAKEN.number | (
                (not is_possible) << _DISABLED.number
            )
        return known

    def binding(self) -> Binding:
        """Name the arguments of the set, as the abstract spec does."""
        module = self._there.abstract.program.module
        methods = {each.name: each.function for each in module.fair}
        function = methods.get(self._steps.name) or module.action(self._steps.name).function
        return self._there.abstract.binding(function.parameters, self._steps.arguments)

    def told(self, loop: int) -> str:
        """Say how a run is not fair that repeats what comes after step `loop`."""
        given = ", ".join(f"{name} = {format_value(value)}" for name, value in self.binding())
        steps = f"{self._steps.name}{f' with {given}' if given else ''}"
        when = "always" if self._steps.kind == "weak" else "again and again"
        since = f"from step {loop} on" if loop else "from the start"
        name = self._there.abstract.program.module.name
        return f"seen as {name}, {steps} is {when} possible {since}, and never taken"


def fair_refinements(module: Module, names: frozenset[str] | None) -> list[Refinement]:
    """Give the refinements in `names` that compare fairness; `None` asks for all."""
    found = (each for each in module.refinements if each.compares_fairness)
    return [each for each in found if names is None or each.name in names]
