"""Decide by DFS with SCCs whether a prefix has a fair extension that keeps a safety claim.

Such a way goes on until nothing more happens, or for ever.  One that goes on for ever puts off no
step for ever that stays possible all the time: otherwise a clock that ticks would be a way out.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.explicit.explanation.point_of_no_return import ViabilityUnknown
from modelcheck.explicit.model import StepError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.traces.monitor import SafetyMonitor

_ActionInstance: TypeAlias = "tuple[int, Arguments]"
"""An action, by its place, with its arguments."""


_MAX_EAGER_CYCLE: Final = 200
"""The longest loop that is looked at before all that leads around it is known."""


@dataclass(slots=True)
class _DfsNode:
    """A state that a search has come to.

    `lowest` is the place among the open states of the first that it leads back to.
    """

    place: int
    lowest: int
    possible: frozenset[_ActionInstance]
    steps: tuple[tuple[_ActionInstance, InternedState], ...]
    """Those that do not break the claim."""
    left: list[tuple[_ActionInstance, InternedState]]
    """Those that were not taken yet, the next one last."""


@dataclass(slots=True)
class _Search:
    """The states on the way from where a search began, and those that lead back to one of them."""

    met: dict[InternedState, _DfsNode] = field(default_factory=dict["InternedState", _DfsNode])
    open: list[InternedState] = field(default_factory=list["InternedState"])
    way: list[InternedState] = field(default_factory=list["InternedState"])
    moves: list[_ActionInstance] = field(default_factory=list["_ActionInstance"])
    closed: set[InternedState] = field(default_factory=set["InternedState"])
    """From these no way was found."""


class SafetyViability:
    """What is known of the ways on from states.

    Requires: the machine's run is the current one, here and below.
    """

    def __init__(self, machine: TransitionSystem, breaking: SafetyMonitor, most: int) -> None:
        """Prepare to look at up to so many states."""
        self._machine = machine
        self._breaking = breaking
        self._most = most
        self._is_cut = False
        self.seen = 0
        """How many states were looked at."""
        self._can: set[InternedState] = set()
        self._cannot: set[InternedState] = set()
        self._last: dict[_ActionInstance, int] = {}
        """When each move was made last: those that wait longest are tried first."""

    def is_open(self, states: Sequence[InternedState]) -> bool:
        """Tell whether a run can still keep the claim of which only the last step may break it.

        Raises: `ViabilityUnknown`.
        """
        *others, last = states
        before = others[-1] if others else None
        if self._breaking.after(before, last) is not None:
            return False
        if self._breaking.leaves(before, last):
            raise ViabilityUnknown
        return self._can_hold(last)

    def _can_hold(self, start: InternedState) -> bool:
        if start not in self._can and start not in self._cannot:
            self._is_cut = False
            search = _Search()
            if self._has_way(search, start):
                self._can.update(search.open)
            elif self._is_cut:
                raise ViabilityUnknown
            else:
                self._cannot |= search.closed
        return start in self._can

    def _has_way(self, search: _Search, start: InternedState) -> bool:
        """Look depth first at the states on the way, until a way on has ended or goes round."""
        self._enter(search, start)
        while search.way:
            state = search.way[-1]
            here = search.met[state]
            if not here.possible:
                return True
            if here.left:
                move, after = here.left.pop()
                if after in self._can:
                    return True
                if after in self._cannot or after in search.closed:
                    continue
                self._last[move] = self.seen
                search.moves.append(move)
                if after not in search.met:
                    self._enter(search, after)
                    continue
                if _is_fair_loop(search, after):
                    return True
                search.moves.pop()
                here.lowest = min(here.lowest, search.met[after].place)
            elif _backtrack(search, here):
                return True
        return False

    def _enter(self, search: _Search, state: InternedState) -> None:
        place = len(search.open)
        possible, steps = self._steps(state)
        left = sorted(steps, key=lambda each: self._last.get(each[0], -1), reverse=True)
        search.met[state] = _DfsNode(place, place, possible, steps, left)
        search.open.append(state)
        search.way.append(state)

    def _steps(
        self, state: InternedState
    ) -> tuple[frozenset[_ActionInstance], tuple[tuple[_ActionInstance, InternedState], ...]]:
        """Give what is possible in a state, and the steps that do not break the claim."""
        self.seen += 1
        if self.seen > self._most:
            raise ViabilityUnknown
        possible: set[_ActionInstance] = set()
        ways: dict[InternedState, _ActionInstance] = {}
        for taken in list(self._machine.steps(state)):
            at, arguments, _, after = taken
            if after == state or self._machine.is_fault(taken):
                continue
            move = at, arguments
            possible.add(move)
            if isinstance(after, StepError) or self._breaking.after(state, after) is not None:
                continue
            if self._breaking.leaves(state, after):
                self._is_cut = True
            else:
                ways.setdefault(after, move)
        return frozenset(possible), tuple((move, after) for after, move in reversed(ways.items()))


def _backtrack(search: _Search, here: _DfsNode) -> bool:
    """Go back from a state all of whose steps were taken.

    Tells whether a way on goes round for ever among the states that it closes.
    """
    search.way.pop()
    if search.way:
        search.moves.pop()
        above = search.met[search.way[-1]]
        above.lowest = min(above.lowest, here.lowest)
    if here.lowest < here.place:
        return False
    part = search.open[here.place :]
    if len(part) > 1 and _is_fair_scc(search, part):
        return True
    del search.open[here.place :]
    search.closed.update(part)
    return False


def _is_fair_loop(search: _Search, first: InternedState) -> bool:
    """Tell whether the way from a state back to it puts nothing off that stays possible."""
    taken: set[_ActionInstance] = set()
    always: frozenset[_ActionInstance] | None = None
    pairs = zip(reversed(search.way[-_MAX_EAGER_CYCLE:]), reversed(search.moves), strict=False)
    for state, move in pairs:
        possible = search.met[state].possible
        always = possible if always is None else always & possible
        taken.add(move)
        if state == first:
            return always <= taken
    return False  # it is beside the way, or too far back


def _is_fair_scc(search: _Search, part: list[InternedState]) -> bool:
    """Tell whether a way round these states puts nothing off that stays possible."""
    inside = set(part)
    always = frozenset[_ActionInstance].intersection(*(search.met[each].possible for each in part))
    taken = {move for each in part for move, after in search.met[each].steps if after in inside}
    return always <= taken
