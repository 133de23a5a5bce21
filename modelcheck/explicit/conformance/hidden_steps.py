"""The steps that have no event: those of hidden actions, and the lost tail of a truncated file."""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING

from modelcheck.explicit.conformance.matching import leaves
from modelcheck.logs.events import ANY

if TYPE_CHECKING:
    from collections.abc import Hashable

    from modelcheck.explicit.conformance.cuts import Cut, Lattice
    from modelcheck.explicit.conformance.matching import Matcher
    from modelcheck.explicit.conformance.problem import Problem
    from modelcheck.explicit.model import Model, ModelState, Transition
    from modelcheck.logs.events import LogEvent


class HiddenSteps:
    """Enumerates the unlogged steps from a cut and a state."""

    def __init__(
        self, model: Model, problem: Problem, matcher: Matcher, lattice: Lattice, *, is_ranked: bool
    ) -> None:
        """With `is_ranked`, the steps that concern a ready event come first."""
        self._model = model
        self._problem = problem
        self._matcher = matcher
        self._lengths = lattice.lengths
        self._is_ranked = is_ranked
        actions = range(len(model.signature.actions))
        self._logged_actions = [each for each in actions if each not in problem.hidden]
        self.has_excluded_tail = False
        """Whether a step was left out of a tail because its actor has a complete file."""

    def are_possible(self, cut: Cut) -> bool:
        """Return whether any action may occur without an event at this cut."""
        return bool(self._problem.hidden) or self._is_in_tail(cut)

    def successors(self, cut: Cut, state: ModelState) -> list[Transition]:
        """Return the unlogged transitions that change the state."""
        transitions = self._matcher.unlogged(self._problem.hidden, state)
        if self._is_in_tail(cut):
            tail = self._matcher.unlogged(self._logged_actions, state)
            kept = [each for each in tail if self._model.actor(each) not in self._complete_actors]
            self.has_excluded_tail |= len(kept) < len(tail)
            transitions += kept
        if self._is_ranked and len(transitions) > 1:
            wanted = [_values(each.event) for each in cut.ready]
            transitions.sort(key=lambda each: -self._relevance(each, wanted))
        return transitions

    def _is_in_tail(self, cut: Cut) -> bool:
        return any(cut.counts[each] == self._lengths[each] for each in self._problem.truncated)

    def _relevance(self, transition: Transition, wanted: list[set[Hashable]]) -> float:
        """Return the weight of the values shared with a ready event; rare values weigh more."""
        values = dict.fromkeys(leaves(transition[1:3]))
        return max(
            (sum(1 / self._frequency[v] for v in values if v in each) for each in wanted), default=0
        )

    @cached_property
    def _frequency(self) -> Counter[Hashable]:
        return Counter(v for chain in self._problem.chains for each in chain for v in _values(each))

    @cached_property
    def _complete_actors(self) -> set[object]:
        """The actors that have steps in complete files and none in truncated ones."""
        complete: set[object] = set()
        truncated: set[object] = {None, ANY}
        for number, chain in enumerate(self._problem.chains):
            actors = truncated if number in self._problem.truncated else complete
            for action, arguments, *_ in (each for event in chain for each in event.patterns):
                if action is not None:
                    actors.add(self._actor(action, arguments))
        return complete - truncated

    def _actor(self, action: int, arguments: tuple[object, ...]) -> object:
        try:
            return self._model.actor((action, arguments, (), None))
        except (AttributeError, TypeError):  # The actor is part of an argument that is `ANY`.
            return None


def _values(event: LogEvent) -> set[Hashable]:
    logged = [
        (each.arguments, each.choices or (), [seen.value for seen in each.observations])
        for each in event.patterns
    ]
    return set(leaves(logged))
