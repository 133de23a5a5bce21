"""Check the abstract spec's fairness, under a refinement mapping, as LTL claims.

Each fairness constraint of the abstract spec becomes a claim about the concrete one: under the
mapping, its steps are taken infinitely often or are disabled. A step that leaves the abstract state
unchanged does not count as taken. The native engine compiles the same claims from
`passes.temporal_analysis`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from modelcheck.engines.python import temporal_claims
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.refinement import MappingError, RefinementChecker
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.module import Refinement
from modelcheck.liveness.lasso_finder import StateGraph
from modelcheck.passes.temporal_analysis import SEPARATOR
from modelcheck.semantics.ltl import Always, Disjunction, Eventually, Formula, Proposition
from modelcheck.semantics.trace import Binding, format_binding

_TAKEN: Final = Proposition(0)
_DISABLED: Final = Proposition(1)

_MAX_LISTED: Final = 1024
"""The most constraints of one method or action that are checked without a scan of the states."""


class AbstractFairness:
    """The fairness constraints of an abstract spec, evaluated on mapped states."""

    def __init__(self, system: TransitionSystem, refinement: Refinement) -> None:
        self.refined = RefinementChecker(refinement, system.program, system.instances)
        self.abstract = self.refined.abstract
        self.fairness = FairnessEvaluator(self.abstract, self.abstract.predicates)

    def abstract_state(self, before: InternedState, after: InternedState) -> InternedState:
        """Return the abstract state of `after`, a successor of `before`.

        Raises: `PropositionError` if the mapping fails.
        """
        image = self.refined.abstract_state(after)
        if isinstance(image, MappingError):
            raise temporal_claims.PropositionError(
                self.refined.name, before, after, image.message, image.stack
            )
        return image

    def claims_to_check(
        self, reached: StateGraph, is_representative: Callable[[Arguments], bool]
    ) -> Iterator[AbstractFairnessClaim]:
        """Yield claims that together imply all of the abstract fairness, up to symmetry.

        Cost: the states are mapped in CPython only for constraints that cannot be listed.
        """
        unlisted: set[str] = set()
        for name in self.fairness.kinds:
            listed = self.fairness.constraints_if_few(name, _MAX_LISTED)
            if not listed:
                unlisted.add(name)
            for constraint in listed:
                if is_representative(constraint.arguments):
                    yield AbstractFairnessClaim(self, constraint)
        if unlisted:
            claims = self.fairness_claims(reached)
            yield from (claim for claim in claims if claim.constraint.name in unlisted)

    def fairness_claims(self, reached: StateGraph) -> list[AbstractFairnessClaim]:
        """Return a claim for each abstract constraint that some mapped state enables."""
        states = (reached.state(state_id) for state_id in range(len(reached)))
        images = dict.fromkeys(self.abstract_state(state, state) for state in states)
        with use_context(self.abstract.context):
            enabled = self.fairness.enabled_constraints(images)
            return [AbstractFairnessClaim(self, constraint) for constraint in enabled]


class AbstractFairnessClaim(temporal_claims.TemporalInstance):
    """The claim that executions satisfy one fairness constraint of the abstract spec."""

    def __init__(self, abstract_fairness: AbstractFairness, constraint: FairnessConstraint) -> None:
        self.name = f"{abstract_fairness.refined.name}{SEPARATOR}{constraint.name}"
        self.arguments = constraint.arguments
        self.formula: Formula = Always(Eventually(Disjunction((_TAKEN, _DISABLED))))
        if constraint.kind == "strong":
            self.formula = Disjunction((Always(Eventually(_TAKEN)), Eventually(Always(_DISABLED))))
        self._abstract_fairness, self.constraint = abstract_fairness, constraint
        self._labels: dict[tuple[InternedState, InternedState], int] = {}

    def evaluate_propositions(self, before: InternedState, after: InternedState) -> int:
        image_of = self._abstract_fairness.abstract_state
        images = image_of(before, before), image_of(before, after)
        label = self._labels.get(images)
        if label is None:
            fairness, constraint = self._abstract_fairness.fairness, self.constraint
            with use_context(self._abstract_fairness.abstract.context):
                is_taken = images[0] != images[1] and fairness.contains_step(constraint, *images)
                is_enabled = fairness.is_enabled(constraint, images[1])
            label = self._labels[images] = is_taken << _TAKEN.number | (
                (not is_enabled) << _DISABLED.number
            )
        return label

    def binding(self) -> Binding:
        """Return the constraint's arguments, named as in the abstract spec."""
        return self._abstract_fairness.fairness.binding(self.constraint)

    def describe_violation(self, loop: int) -> str:
        """Describe how a lasso whose cycle starts after step `loop` violates the constraint."""
        arguments = format_binding(self.binding())
        steps = f"{self.constraint.name}{f' with {arguments}' if arguments else ''}"
        when = "continuously" if self.constraint.kind == "weak" else "infinitely often"
        since = f"from step {loop} on" if loop else "from the start"
        name = self._abstract_fairness.abstract.program.module.name
        return f"seen as {name}, {steps} is enabled {when} {since}, and never taken"
