"""Reduce a trace to a 1-minimal subtrace by delta debugging.

Removing a step also removes the later steps that it enabled. In the result every step is necessary:
without any one of them, the oracle rejects the trace.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.model import INIT_ACTION, StepError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True, slots=True)
class Subtrace:
    """A replayed subsequence of a trace's steps.

    `step_numbers` are their numbers in the original trace. `transitions` starts with the initial
    state. In a lasso, the steps after the first `stem` form the cycle; otherwise `stem` counts all
    steps.
    """

    step_numbers: tuple[int, ...]
    transitions: tuple[Transition, ...]
    stem: int

    def prefix(self, position: int) -> Subtrace:
        """Return the prefix of `position` steps."""
        return Subtrace(self.step_numbers[:position], self.transitions[: position + 1], position)


ReductionTest: TypeAlias = "Callable[[Subtrace], Subtrace | None]"
"""The oracle: returns the prefix of a subtrace that shows the result, or `None`."""


class TraceReducer:
    """Replays subsequences of a trace.

    Requires: the trace replays in CPython, and the machine's execution context is active for every
    call.
    """

    def __init__(self, machine: TransitionSystem, trace: Trace, loop: int | None = None) -> None:
        """Take a trace; for a lasso, the cycle starts after step `loop`."""
        self._machine = machine
        self._steps = trace.steps
        self.length = trace.depth
        self._loop = trace.depth if loop is None else loop
        self._action_ids = {
            each.name: action_id for action_id, each in enumerate(machine.program.module.actions)
        }
        first = trace.steps[0].state
        self._start = next(
            each for each in machine.initial_transitions() if machine.to_step(each).state == first
        )
        self._cache: dict[tuple[InternedState, int], Transition | None] = {}

    def replay_all(self) -> Subtrace:
        """Replay all steps that change the state."""
        return self.replay_steps(range(1, len(self._steps)))

    def reductions(self, subtrace: Subtrace, oracle: ReductionTest) -> Iterator[Subtrace]:
        """Yield ever smaller subtraces that the oracle accepts; the last is 1-minimal.

        Yield nothing if `subtrace` is 1-minimal already. Requires: the oracle accepts it.

        Cost: quadratic in its length.
        """
        size = max(1, len(subtrace.step_numbers) // 2)
        while True:
            reduced = self._remove_cycles(subtrace, oracle) or self._remove_chunk(
                subtrace, size, oracle
            )
            if reduced is not None:
                subtrace = reduced
                yield subtrace
            elif size == 1:
                return
            else:
                size //= 2

    def _remove_cycles(self, subtrace: Subtrace, oracle: ReductionTest) -> Subtrace | None:
        """Remove the cycles from the stem; return `None` if there are none or they matter."""
        ends = [each[3] for each in subtrace.transitions[: subtrace.stem + 1]]
        last = {state: position for position, state in enumerate(ends)}
        kept: list[int] = []
        position = last[ends[0]]
        while position < subtrace.stem:
            kept.append(subtrace.step_numbers[position])
            position = last[ends[position + 1]]
        if len(kept) == subtrace.stem:
            return None
        return oracle(self.replay_steps((*kept, *subtrace.step_numbers[subtrace.stem :])))

    def _remove_chunk(
        self, subtrace: Subtrace, size: int, oracle: ReductionTest
    ) -> Subtrace | None:
        """Remove one chunk of `size` steps, trying late ones first; `None` if none can go."""
        step_numbers = subtrace.step_numbers
        for end in range(len(step_numbers), 0, -size):
            reduced = oracle(
                self.replay_steps((*step_numbers[: max(0, end - size)], *step_numbers[end:]))
            )
            if reduced is not None:
                return reduced
        return None

    def replay_steps(self, step_numbers: Iterable[int]) -> Subtrace:
        """Replay these steps, skipping those that are disabled or do not change the state."""
        kept: list[int] = []
        taken = [self._start]
        for step_number in step_numbers:
            before = taken[-1][3]
            if isinstance(before, StepError):
                break
            transition = self._cached_transition(before, step_number)
            if transition is not None:
                kept.append(step_number)
                taken.append(transition)
        return Subtrace(tuple(kept), tuple(taken), sum(each <= self._loop for each in kept))

    def first_dependent_step(self, subtrace: Subtrace, step_number: int) -> int | None:
        """Return the first step of a subtrace that drops out if this step is removed."""
        others = [each for each in subtrace.step_numbers if each != step_number]
        kept = set(self.replay_steps(others).step_numbers)
        return next((each for each in others if each not in kept), None)

    def _cached_transition(self, state: InternedState, step_number: int) -> Transition | None:
        key = state, step_number
        if key not in self._cache:
            self._cache[key] = self._replay_step(state, step_number)
        return self._cache[key]

    def _replay_step(self, state: InternedState, step_number: int) -> Transition | None:
        """Return the transition with this step's arguments and choices, if it is enabled."""
        step = self._steps[step_number]
        action_id = self._action_ids.get(step.action or "", INIT_ACTION)
        wanted = tuple(value for _, value in step.arguments)
        transition = self._machine.find_transition(action_id, wanted, step.choices, state)
        if (
            transition is None
            or transition[3] == state
            or tuple(map(to_value, transition[2])) != step.choices
        ):
            return None
        return transition
