"""Weak and strong fairness constraints as bit masks, with memoised edge labels."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache

from modelcheck.explicit.liveness.automata.graph import FairnessLabels
from modelcheck.semantics.ltl.lasso import Fairness


@dataclass(frozen=True, slots=True)
class FairnessMasks:
    """The sets of each kind, a bit each, and `FairnessLabels` that are asked nothing twice."""

    weak: int
    strong: int
    taken: Callable[[int, int], int]
    possible: Callable[[int], int]

    @property
    def sets(self) -> int:
        """All of them."""
        return self.weak | self.strong

    def rests(self, state: int) -> bool:
        """Tell whether a run that ends in a state is fair to them."""
        return not self.sets or not self.possible(state) & self.sets

    def only(self, sets: int) -> FairnessMasks:
        """Leave out the sets that are not among these."""
        return FairnessMasks(self.weak & sets, self.strong & sets, self.taken, self.possible)


def fairness_masks(kinds: Fairness, steps: FairnessLabels) -> FairnessMasks:
    """Give all sets, by their kinds."""
    weak, strong = (
        sum(1 << number for number, each in enumerate(kinds) if each == kind)
        for kind in ("weak", "strong")
    )
    return FairnessMasks(weak, strong, cache(steps.taken), cache(steps.possible))
