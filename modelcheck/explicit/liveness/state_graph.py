"""The Python engine's state graph, with memoised successor lists."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from modelcheck.explicit.cpython.action_predicates import ActionPredicates
    from modelcheck.explicit.cpython.choice_enumeration import InternedState


class ReferenceStateGraph:
    """A `StateGraph` whose successors are computed once, in CPython."""

    def __init__(
        self,
        states: Sequence[InternedState],
        ids: Mapping[InternedState, int],
        starts: Sequence[int],
        path: Callable[[int], list[int]],
        predicates: ActionPredicates,
        is_excluded_step: Callable[[InternedState, InternedState], bool],
    ) -> None:
        """Take the states and their ids; `starts` are the initial ones.

        `is_excluded_step` returns whether a constraint rejects a step.
        """
        self._is_excluded_step = is_excluded_step
        self.path = path
        self._states = states
        self._ids = ids
        self.starts = starts
        self._predicates = predicates
        self._successors: dict[int, tuple[int, ...]] = {}

    def __len__(self) -> int:
        """Return the number of states."""
        return len(self._states)

    def state(self, state_id: int) -> InternedState:
        """Return the state that has this id."""
        return self._states[state_id]

    def successors(self, state_id: int) -> tuple[int, ...]:
        """Return the distinct successors among these states, without self-loops."""
        successors = self._successors.get(state_id)
        if successors is None:
            here = self._states[state_id]
            targets = (
                end for steps in self._predicates.steps_by_action(here).values() for _, end in steps
            )
            target_ids = (
                self._ids.get(end)
                for end in dict.fromkeys(targets)
                if not self._is_excluded_step(here, end)
            )
            successors = tuple(each for each in target_ids if each is not None and each != state_id)
            self._successors[state_id] = successors
        return successors
