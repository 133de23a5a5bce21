"""The reference engine's state graph, with memoised successor lists."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from modelcheck.explicit.cpython.action_predicates import ActionPredicates
    from modelcheck.explicit.cpython.execution import InternedState


class ReferenceStateGraph:
    """States by number: see `liveness.Reached`.  The steps from each are taken once."""

    def __init__(
        self,
        states: Sequence[InternedState],
        numbers: Mapping[InternedState, int],
        starts: Sequence[int],
        path: Callable[[int], list[int]],
        ways: ActionPredicates,
        cuts: Callable[[InternedState, InternedState], bool],
    ) -> None:
        """Take the states with their numbers; `starts` are those that are initial.

        `cuts` tells which steps between them a constraint leaves out.
        """
        self._cuts = cuts
        self.path = path
        self._states = states
        self._numbers = numbers
        self.starts = starts
        self._steps = ways
        self._ways: dict[int, tuple[int, ...]] = {}

    def __len__(self) -> int:
        """Give how many there are."""
        return len(self._states)

    def state(self, number: int) -> InternedState:
        """Give a state."""
        return self._states[number]

    def ways(self, number: int) -> tuple[int, ...]:
        """Give the other states among these that a step leads to, each once."""
        known = self._ways.get(number)
        if known is None:
            here = self._states[number]
            found = (end for steps in self._steps.of(here).values() for _, end in steps)
            ends = (
                self._numbers.get(end) for end in dict.fromkeys(found) if not self._cuts(here, end)
            )
            known = tuple(each for each in ends if each is not None and each != number)
            self._ways[number] = known
        return known
