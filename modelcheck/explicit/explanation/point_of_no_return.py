"""Find the step after which a violation is inevitable, and how it could be avoided.

A way on has no faults: that a crash could still make the claim true helps nobody.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Protocol, TypeAlias

from modelcheck.explicit.model import StepError

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem

Way: TypeAlias = "tuple[Transition, ...]"

_FEW = 3
"""How many ways that are equally short are given."""


class ViabilityUnknown(Exception):  # ends a search, and is not an error
    """More states were met than may be looked at, or one outside of a constraint."""


class Viability(Protocol):
    """Tells of the beginning of a run whether it is lost."""

    def is_open(self, states: Sequence[InternedState], /) -> bool:
        """Tell whether a run that begins with these states can still keep the claim.

        Raises: `ViabilityUnknown` where that takes too long to tell.
        """
        ...


@dataclass(frozen=True, slots=True)
class PointOfNoReturn:
    """After the step at `place`, 0 being the initial state, every way on breaks the claim.

    `is_first` says that it could still be kept before that; otherwise it is not known since when it
    cannot.  `instead` has the shortest ways from there after which the step does no harm any more.
    """

    place: int
    is_first: bool
    instead: tuple[Way, ...] = ()


def find_with_alternatives(
    machine: TransitionSystem, taken: Sequence[Transition], prospects: Viability
) -> PointOfNoReturn | None:
    """Give where a run turns that breaks a claim, as `turn_of` does, with what is possible instead.

    Requires: the machine's run is the current one.
    Raises: `ViabilityUnknown` as `find_point_of_no_return`.
    """
    found = find_point_of_no_return(taken, prospects)
    if found is None or not found.is_first or found.place == 0:
        return found
    states = [each[3] for each in taken[: found.place] if not isinstance(each[3], StepError)]
    ways = _AlternativeSearch(machine, prospects, taken[found.place]).ways(states)
    return replace(found, instead=tuple(ways))


def find_point_of_no_return(
    taken: Sequence[Transition], prospects: Viability
) -> PointOfNoReturn | None:
    """Give where a run turns that breaks a claim; `None` if the claim can be kept until its end.

    Requires: the run of the machine whose prospects are asked is the current one.
    Raises: `ViabilityUnknown` where not even that can be told.
    """
    states = [each[3] for each in taken if not isinstance(each[3], StepError)]
    for place in range(len(taken), 0, -1):
        if place > len(states):  # the last step raises
            continue
        try:
            if not prospects.is_open(states[:place]):
                continue
        except ViabilityUnknown:
            if place == len(taken):
                raise
            return PointOfNoReturn(place, is_first=False)
        return None if place == len(taken) else PointOfNoReturn(place, is_first=True)
    return PointOfNoReturn(0, is_first=True)


class _AlternativeSearch:
    """Looks for what makes a step harmless, or impossible."""

    def __init__(self, machine: TransitionSystem, prospects: Viability, fatal: Transition) -> None:
        self._machine = machine
        self._prospects = prospects
        self._fatal = fatal

    def ways(self, states: Sequence[InternedState]) -> list[Way]:
        """Give the shortest ways on after which the step does no harm, each with other actions.

        There are none if that takes too long to tell.
        """
        seen = {states[-1]}
        level: list[tuple[Way, tuple[InternedState, ...]]] = [((), tuple(states))]
        try:
            while level:
                level = [
                    ((*way, taken), (*run, after))
                    for way, run in level
                    for taken, after in self._steps(run, seen)
                ]
                found = [way for way, run in level if self._is_harmless(run)]
                if found:
                    same = {tuple(each[:2] for each in way): way for way in reversed(found)}
                    return list(reversed(same.values()))[:_FEW]
        except ViabilityUnknown:
            pass
        return []

    def _steps(
        self, run: tuple[InternedState, ...], seen: set[InternedState]
    ) -> Iterator[tuple[Transition, InternedState]]:
        """Give the steps to new states in which all is open, but for the fatal one and faults."""
        for taken in list(self._machine.steps(run[-1])):
            after = taken[3]
            if isinstance(after, StepError) or after in seen or taken[:3] == self._fatal[:3]:
                continue
            if self._machine.is_fault(taken):
                continue
            if self._prospects.is_open((*run, after)):
                seen.add(after)
                yield taken, after

    def _is_harmless(self, run: tuple[InternedState, ...]) -> bool:
        steps = list(self._machine.steps_by(self._fatal[0], run[-1]))
        ends = [each[3] for each in steps if each[:3] == self._fatal[:3]]
        return not ends or any(
            not isinstance(each, StepError) and self._prospects.is_open((*run, each))
            for each in ends
        )
