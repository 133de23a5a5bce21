"""Find the step after which a violation is inevitable, and how it could be avoided.

Extensions contain no faults: it is no help that a crash could still make the claim true.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Protocol, TypeAlias

from modelcheck.explicit.model import StepError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem

TransitionPath: TypeAlias = "tuple[Transition, ...]"

_MAX_ALTERNATIVES = 3
"""The most alternatives of equal length that are reported."""


class ViabilityUnknown(Exception):  # control flow, not an error
    """The search exceeded its state limit, or met a state outside the constraints."""


class Viability(Protocol):
    """Decides whether a prefix can still be extended to satisfy the claim."""

    def is_viable(self, states: Sequence[InternedState], /) -> bool:
        """Return whether some extension of these states satisfies the claim.

        Raises: `ViabilityUnknown`.
        """
        ...


@dataclass(frozen=True, slots=True)
class PointOfNoReturn:
    """After step `position` (0: the initial state), every extension violates the claim.

    `is_first` is true if the prefix before that step is known to be viable. `alternatives` has the
    shortest paths from that prefix after which the step is harmless.
    """

    position: int
    is_first: bool
    alternatives: tuple[TransitionPath, ...] = ()


def find_with_alternatives(
    machine: TransitionSystem, transitions: Sequence[Transition], viability: Viability
) -> PointOfNoReturn | None:
    """Return the result of `find_point_of_no_return`, with its alternatives.

    Requires: the machine's execution context is active.

    Raises: `ViabilityUnknown` like `find_point_of_no_return`.
    """
    point = find_point_of_no_return(transitions, viability)
    if point is None or not point.is_first or point.position == 0:
        return point
    states = [
        each[3] for each in transitions[: point.position] if not isinstance(each[3], StepError)
    ]
    alternatives = _AlternativeSearch(
        machine, viability, transitions[point.position]
    ).shortest_alternatives(states)
    return replace(point, alternatives=tuple(alternatives))


def find_point_of_no_return(
    transitions: Sequence[Transition], viability: Viability
) -> PointOfNoReturn | None:
    """Return a counterexample's point of no return, or `None` if it is viable to its end.

    Requires: the machine's execution context is active.

    Raises: `ViabilityUnknown` if even the viability of the whole trace is unknown.
    """
    states = [each[3] for each in transitions if not isinstance(each[3], StepError)]
    for position in range(len(transitions), 0, -1):
        if position > len(states):  # the last step raises
            continue
        del states[position:]
        try:
            if not viability.is_viable(states):
                continue
        except ViabilityUnknown:
            if position == len(transitions):
                raise
            return PointOfNoReturn(position, is_first=False)
        return None if position == len(transitions) else PointOfNoReturn(position, is_first=True)
    return PointOfNoReturn(0, is_first=True)


class _AlternativeSearch:
    """A BFS for paths after which the fatal step is harmless or disabled."""

    def __init__(self, machine: TransitionSystem, viability: Viability, fatal: Transition) -> None:
        self._machine = machine
        self._viability = viability
        self._fatal = fatal

    def shortest_alternatives(self, states: Sequence[InternedState]) -> list[TransitionPath]:
        """Return the shortest such paths, with distinct action sequences.

        Return none if the state limit is reached.
        """
        seen = {states[-1]}
        level: list[tuple[TransitionPath, tuple[InternedState, ...]]] = [((), tuple(states))]
        try:
            while level:
                level = [
                    ((*path, transition), (*prefix, after))
                    for path, prefix in level
                    for transition, after in self._viable_steps(prefix, seen)
                ]
                harmless = [path for path, prefix in level if self._is_harmless(prefix)]
                if harmless:
                    by_actions = {
                        tuple(each[:2] for each in path): path for path in reversed(harmless)
                    }
                    return list(reversed(by_actions.values()))[:_MAX_ALTERNATIVES]
        except ViabilityUnknown:
            pass
        return []

    def _viable_steps(
        self, prefix: tuple[InternedState, ...], seen: set[InternedState]
    ) -> Iterator[tuple[Transition, InternedState]]:
        """Yield the steps to new viable states, other than faults and the fatal step."""
        for transition in list(self._machine.successors(prefix[-1])):
            after = transition[3]
            if isinstance(after, StepError) or after in seen or transition[:3] == self._fatal[:3]:
                continue
            if self._machine.is_fault(transition):
                continue
            if self._viability.is_viable((*prefix, after)):
                seen.add(after)
                yield transition, after

    def _is_harmless(self, prefix: tuple[InternedState, ...]) -> bool:
        steps = list(self._machine.action_successors(self._fatal[0], prefix[-1]))
        ends = [each[3] for each in steps if each[:3] == self._fatal[:3]]
        return not ends or any(
            not isinstance(each, StepError) and self._viability.is_viable((*prefix, each))
            for each in ends
        )
