"""Detect deadlocks hidden by self-loops or always-enabled actions: a greatest fixpoint.

Suppose two clerks each hold the key that the other needs, and a clock ticks. Every state has a
successor, yet no progress is possible. A state is a *hidden deadlock* if it is not final and each
of its steps leads to a hidden deadlock, and either stutters or belongs to an action that is enabled
in every non-final state. A timeout that enables something else is therefore not one.

If no state is final and every action that is ever taken is always enabled, there is no progress
that could stop, and nothing is reported.

A spec without final states may be meant to run forever. There, only actions that nothing else
observes can mask a deadlock, self-loops do not, and the other actions must have a cycle, so that
intended termination is not reported.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from graphlib import CycleError, TopologicalSorter
from typing import Final, Generic, TypeVar

from modelcheck.engines.claim_hits import is_selected
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Module
from modelcheck.passes.effects import unobserved_actions
from modelcheck.results.verdict import PropertyResult

_S = TypeVar("_S", bound=Hashable)

CYCLE_SEARCH_LIMIT: Final = 4096
"""The number of leading states that are searched for a cycle."""

MAX_TRACKED_ACTIONS: Final = 64
"""The number of leading actions that have a bit in the always-enabled mask."""


def should_check_hidden_deadlock(
    properties: tuple[PropertyResult, ...], names: frozenset[str] | None
) -> bool:
    """Return whether deadlock checking is selected and found no deadlock or error."""
    return is_deadlock_and_error_free(properties) and is_selected(ClaimKind.DEADLOCK.value, names)


def is_deadlock_and_error_free(properties: tuple[PropertyResult, ...]) -> bool:
    """Return whether no deadlock or evaluation error was found."""
    ends = {ClaimKind.DEADLOCK, ClaimKind.EVALUATION}
    return not any(result.kind in ends for result in properties)


class HiddenDeadlockDetector(Generic[_S]):
    """Collects hidden-deadlock candidates during a search."""

    def __init__(self, masking: AbstractSet[int], *, has_finals: bool) -> None:
        """Start with the ids of all actions that may mask a deadlock."""
        self._always_enabled = set(masking)
        self._taken = set[int]()
        self._has_finals = has_finals
        self._candidates: dict[_S, tuple[tuple[int, _S], ...]] = {}

    def record_state(
        self, state: _S, edges: Sequence[tuple[int, _S]], is_final: Callable[[], bool]
    ) -> None:
        """Record the (action, successor) edges of a state, which must have at least one."""
        enabled = {action for action, _ in edges}
        self._taken |= enabled
        if not self._always_enabled <= enabled and not is_final():
            self._always_enabled &= enabled
        # `_always_enabled` only shrinks, so a state that is not idle now never will be.
        may_be_idle = edges[-1][0] in self._always_enabled or edges[-1][1] == state
        if may_be_idle and self._is_idle(state, edges):
            self._candidates[state] = tuple(edges)

    def _is_idle(self, state: _S, edges: Iterable[tuple[int, _S]]) -> bool:
        return all(
            action in self._always_enabled or (self._has_finals and after == state)
            for action, after in edges
        )

    @property
    def are_all_always_enabled(self) -> bool:
        """Whether every action that was ever taken is always enabled."""
        return self._taken <= self._always_enabled

    def is_progress_step(self, action: int, before: _S, after: _S) -> bool:
        """Return whether a step changes the state, by an action that is not always enabled."""
        return action not in self._always_enabled and after != before

    def hidden_deadlocks(self, is_final: Callable[[_S], bool]) -> set[_S]:
        """Return the hidden deadlocks, once every state has been recorded."""
        successors = {
            state: {after for _, after in edges}
            for state, edges in self._candidates.items()
            if self._is_idle(state, edges) and not is_final(state)
        }
        return closed_subset(successors)


def has_cycle(successors: Mapping[_S, AbstractSet[_S]]) -> bool:
    """Return whether the subgraph induced by the keys of `successors` has a cycle."""
    try:
        TopologicalSorter(successors).prepare()
    except CycleError:
        return True
    return False


def closed_subset(successors: Mapping[_S, AbstractSet[_S]]) -> set[_S]:
    """Return the largest subset of the keys that is closed under `successors`.

    Cost: linear in the number of edges.
    """
    predecessors: defaultdict[_S, list[_S]] = defaultdict(list)
    for state, targets in successors.items():
        for after in targets:
            predecessors[after].append(state)
    outside = predecessors.keys() - successors.keys()
    return successors.keys() - depth_first(outside, predecessors.__getitem__)


def masking_actions(module: Module) -> frozenset[int]:
    """Return the ids of the actions that mask a deadlock if they are always enabled.

    Without final states, only actions that nothing else observes count.
    """
    tracked = frozenset(range(min(len(module.actions), MAX_TRACKED_ACTIONS)))
    return (
        tracked if module.claims_of_kind(ClaimKind.FINAL) else tracked & unobserved_actions(module)
    )
