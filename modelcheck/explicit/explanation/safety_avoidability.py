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

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.parameter_domains import Arguments
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.traces.safety_monitor import SafetyMonitor

_ActionInstance: TypeAlias = "tuple[int, Arguments]"
"""An action id with its arguments."""


_MAX_EAGER_CYCLE: Final = 200
"""The longest cycle that is tested before its SCC is complete."""


@dataclass(slots=True)
class _DfsNode:
    """A visited state, with its `index` and `lowlink` on the Tarjan stack."""

    index: int
    lowlink: int
    enabled: frozenset[_ActionInstance]
    steps: tuple[tuple[_ActionInstance, InternedState], ...]
    """The steps that do not violate the claim."""
    unexplored: list[tuple[_ActionInstance, InternedState]]
    """The steps not yet explored, the next one last."""


@dataclass(slots=True)
class _TarjanState:
    """The state of one run of Tarjan's algorithm."""

    visited: dict[InternedState, _DfsNode] = field(default_factory=dict["InternedState", _DfsNode])
    stack: list[InternedState] = field(default_factory=list["InternedState"])
    path: list[InternedState] = field(default_factory=list["InternedState"])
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
        self._monitor = monitor
        self._max_states = max_states
        self._is_cut = False
        self.expanded_count = 0
        """The number of states expanded so far."""
        self._viable: set[InternedState] = set()
        self._doomed: set[InternedState] = set()
        self._last_taken: dict[_ActionInstance, int] = {}
        """When each action instance was last taken; the one that has waited longest goes first."""

    def is_viable(self, states: Sequence[InternedState]) -> bool:
        """Return whether a prefix is viable; only its last step may violate the claim.

        Raises: `ViabilityUnknown`.
        """
        before, last = states[-2] if len(states) > 1 else None, states[-1]
        if self._monitor.check_step(before, last) is not None:
            return False
        if self._monitor.excludes_step_or_state(before, last):
            raise ViabilityUnknown
        return self._is_state_viable(last)

    def _is_state_viable(self, start: InternedState) -> bool:
        if start not in self._viable and start not in self._doomed:
            self._is_cut = False
            search = _TarjanState()
            if self._find_fair_extension(search, start):
                self._viable.update(search.stack)
            elif self._is_cut:
                raise ViabilityUnknown
            else:
                self._doomed |= search.closed
        return start in self._viable

    def _find_fair_extension(self, search: _TarjanState, start: InternedState) -> bool:
        """Search depth first for a terminal state or a fair cycle."""
        self._push_state(search, start)
        while search.path:
            state = search.path[-1]
            node = search.visited[state]
            if not node.enabled:
                return True
            if node.unexplored:
                move, after = node.unexplored.pop()
                if after in self._viable:
                    return True
                if after in self._doomed or after in search.closed:
                    continue
                self._last_taken[move] = self.expanded_count
                search.moves.append(move)
                if after not in search.visited:
                    self._push_state(search, after)
                    continue
                if _is_fair_cycle(search, after):
                    return True
                search.moves.pop()
                node.lowlink = min(node.lowlink, search.visited[after].index)
            elif _backtrack(search, node):
                return True
        return False

    def _push_state(self, search: _TarjanState, state: InternedState) -> None:
        index = len(search.stack)
        enabled, steps = self._safe_steps(state)
        unexplored = sorted(steps, key=lambda each: self._last_taken.get(each[0], -1), reverse=True)
        search.visited[state] = _DfsNode(index, index, enabled, steps, unexplored)
        search.stack.append(state)
        search.path.append(state)

    def _safe_steps(
        self, state: InternedState
    ) -> tuple[frozenset[_ActionInstance], tuple[tuple[_ActionInstance, InternedState], ...]]:
        """Return the enabled action instances, and the steps that do not violate the claim."""
        self.expanded_count += 1
        if self.expanded_count > self._max_states:
            raise ViabilityUnknown
        enabled: set[_ActionInstance] = set()
        safe_steps: dict[tuple[_ActionInstance, InternedState], None] = {}
        for taken in list(self._machine.successors(state)):
            action_id, arguments, _, after = taken
            if after == state or self._machine.is_fault(taken):
                continue
            move = action_id, arguments
            enabled.add(move)
            if isinstance(after, StepError) or self._monitor.check_step(state, after) is not None:
                continue
            if self._monitor.excludes_step_or_state(state, after):
                self._is_cut = True
            else:
                safe_steps[move, after] = None
        return frozenset(enabled), tuple(reversed(safe_steps))


def _backtrack(search: _TarjanState, node: _DfsNode) -> bool:
    """Pop a fully explored state; return whether that completes an SCC with a fair cycle."""
    search.path.pop()
    if search.path:
        search.moves.pop()
        parent = search.visited[search.path[-1]]
        parent.lowlink = min(parent.lowlink, node.lowlink)
    if node.lowlink < node.index:
        return False
    scc = search.stack[node.index :]
    if len(scc) > 1 and _is_fair_scc(search, scc):
        return True
    del search.stack[node.index :]
    search.closed.update(scc)
    return False


def _is_fair_cycle(search: _TarjanState, first: InternedState) -> bool:
    """Return whether the cycle from `first` along the DFS path is weakly fair."""
    taken: set[_ActionInstance] = set()
    always: frozenset[_ActionInstance] | None = None
    pairs = zip(reversed(search.path[-_MAX_EAGER_CYCLE:]), reversed(search.moves), strict=False)
    for state, move in pairs:
        enabled = search.visited[state].enabled
        always = enabled if always is None else always & enabled
        taken.add(move)
        if state == first:
            return always <= taken
    return False  # not on the path, or too far back


def _is_fair_scc(search: _TarjanState, scc: list[InternedState]) -> bool:
    """Return whether a cycle through the whole SCC is weakly fair."""
    inside = set(scc)
    always = frozenset[_ActionInstance].intersection(
        *(search.visited[each].enabled for each in scc)
    )
    taken = {move for each in scc for move, after in search.visited[each].steps if after in inside}
    return always <= taken
