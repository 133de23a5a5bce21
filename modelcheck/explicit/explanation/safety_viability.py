"""Decide by DFS with SCCs whether a prefix has a fair extension that keeps a safety claim.

An extension either terminates or is infinite. An infinite one must be weakly fair to every action;
otherwise a ticking clock would always avoid the violation.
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
"""An action id with its arguments."""


_MAX_EAGER_CYCLE: Final = 200
"""The longest cycle that is tested before its SCC is complete."""


@dataclass(slots=True)
class _DfsNode:
    """A visited state, with its `index` and `lowlink` on the Tarjan stack."""

    place: int
    lowest: int
    possible: frozenset[_ActionInstance]
    steps: tuple[tuple[_ActionInstance, InternedState], ...]
    """The steps that do not violate the claim."""
    left: list[tuple[_ActionInstance, InternedState]]
    """The steps not yet explored, the next one last."""


@dataclass(slots=True)
class _Search:
    """The state of one run of Tarjan's algorithm."""

    met: dict[InternedState, _DfsNode] = field(default_factory=dict["InternedState", _DfsNode])
    open: list[InternedState] = field(default_factory=list["InternedState"])
    way: list[InternedState] = field(default_factory=list["InternedState"])
    moves: list[_ActionInstance] = field(default_factory=list["_ActionInstance"])
    closed: set[InternedState] = field(default_factory=set["InternedState"])
    """The states of completed SCCs, which have no fair extension."""


class SafetyViability:
    """A memoising viability test for a safety claim.

    Requires: the machine's execution context is active for every call.
    """

    def __init__(self, machine: TransitionSystem, monitor: SafetyMonitor, max_states: int) -> None:
        """Allow up to `max_states` states in all."""
        self._machine = machine
        self._breaking = monitor
        self._most = max_states
        self._is_cut = False
        self.seen = 0
        """The number of states expanded so far."""
        self._can: set[InternedState] = set()
        self._cannot: set[InternedState] = set()
        self._last: dict[_ActionInstance, int] = {}
        """When each action instance was last taken; the one that has waited longest goes first."""

    def is_open(self, states: Sequence[InternedState]) -> bool:
        """Return whether a prefix is viable; only its last step may violate the claim.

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
        """Search depth first for a terminal state or a fair cycle."""
        self._enter(search, start)
        while search.way:
            state = search.way[-1]
            node = search.met[state]
            if not node.possible:
                return True
            if node.left:
                move, after = node.left.pop()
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
                node.lowest = min(node.lowest, search.met[after].place)
            elif _backtrack(search, node):
                return True
        return False

    def _enter(self, search: _Search, state: InternedState) -> None:
        index = len(search.open)
        enabled, steps = self._steps(state)
        unexplored = sorted(steps, key=lambda each: self._last.get(each[0], -1), reverse=True)
        search.met[state] = _DfsNode(index, index, enabled, steps, unexplored)
        search.open.append(state)
        search.way.append(state)

    def _steps(
        self, state: InternedState
    ) -> tuple[frozenset[_ActionInstance], tuple[tuple[_ActionInstance, InternedState], ...]]:
        """Return the enabled action instances, and the steps that do not violate the claim."""
        self.seen += 1
        if self.seen > self._most:
            raise ViabilityUnknown
        enabled: set[_ActionInstance] = set()
        safe_steps: dict[InternedState, _ActionInstance] = {}
        for taken in list(self._machine.steps(state)):
            action_id, arguments, _, after = taken
            if after == state or self._machine.is_fault(taken):
                continue
            move = action_id, arguments
            enabled.add(move)
            if isinstance(after, StepError) or self._breaking.after(state, after) is not None:
                continue
            if self._breaking.leaves(state, after):
                self._is_cut = True
            else:
                safe_steps.setdefault(after, move)
        return frozenset(enabled), tuple(
            (move, after) for after, move in reversed(safe_steps.items())
        )


def _backtrack(search: _Search, node: _DfsNode) -> bool:
    """Pop a fully explored state; return whether that completes an SCC with a fair cycle."""
    search.way.pop()
    if search.way:
        search.moves.pop()
        parent = search.met[search.way[-1]]
        parent.lowest = min(parent.lowest, node.lowest)
    if node.lowest < node.place:
        return False
    scc = search.open[node.place :]
    if len(scc) > 1 and _is_fair_scc(search, scc):
        return True
    del search.open[node.place :]
    search.closed.update(scc)
    return False


def _is_fair_loop(search: _Search, first: InternedState) -> bool:
    """Return whether the cycle from `first` along the DFS path is weakly fair."""
    taken: set[_ActionInstance] = set()
    always: frozenset[_ActionInstance] | None = None
    pairs = zip(reversed(search.way[-_MAX_EAGER_CYCLE:]), reversed(search.moves), strict=False)
    for state, move in pairs:
        enabled = search.met[state].possible
        always = enabled if always is None else always & enabled
        taken.add(move)
        if state == first:
            return always <= taken
    return False  # not on the path, or too far back


def _is_fair_scc(search: _Search, scc: list[InternedState]) -> bool:
    """Return whether a cycle through the whole SCC is weakly fair."""
    inside = set(scc)
    always = frozenset[_ActionInstance].intersection(*(search.met[each].possible for each in scc))
    taken = {move for each in scc for move, after in search.met[each].steps if after in inside}
    return always <= taken
