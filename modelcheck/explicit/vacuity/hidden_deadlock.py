"""Detect deadlocks hidden by self-loops or always-enabled actions: a greatest fixpoint.

Two clerks have one key each, and a clock ticks.  No state is without a step, so none is a
deadlock, and yet nothing will happen any more.  A state is *at rest* if it is not final, and each
step from it leads to a state at rest, and changes nothing or is of an action that is possible in
every state but final ones.  Where a timer gives up waiting there is no rest: something else is
possible after it.

Where no state is final, and every action that is ever taken is always possible, there is nothing
that could come to rest.
A spec without final states may be meant to go on for ever.  There, only those actions count that
nothing else takes notice of, steps that change nothing do not, and the others must have some way to
go on for ever, so that the author does not take this for the end.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Final, Generic, TypeVar

from modelcheck.explicit.abi.search_context import MAX_TRACKED_ACTIONS
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module
from modelcheck.passes.unobserved_actions import unobserved_actions
from modelcheck.semantics.results.verdict import PropertyResult

_S = TypeVar("_S", bound=Hashable)

CYCLE_SEARCH_LIMIT: Final = 4096
"""How many states, the first ones, are looked at for a way to go on for ever."""


def may_be_hidden(properties: tuple[PropertyResult, ...], names: frozenset[str] | None) -> bool:
    """Tell whether to look for hidden deadlocks: they are asked for, and there is no other one."""
    return is_deadlock_and_error_free(properties) and (
        names is None or ClaimKind.DEADLOCK.value in names
    )


def is_deadlock_and_error_free(properties: tuple[PropertyResult, ...]) -> bool:
    """Tell whether no run ends in a deadlock or an evaluation error."""
    ends = {ClaimKind.DEADLOCK, ClaimKind.EVALUATION}
    return not any(each.kind in ends for each in properties)


class HiddenDeadlockDetector(Generic[_S]):
    """What a search has seen of states that may be at rest."""

    def __init__(self, hiding: AbstractSet[int], *, has_finals: bool) -> None:
        """Begin with every action that may hide a deadlock, by its place in the module."""
        self._always = set(hiding)
        self._taken = set[int]()
        self._has_finals = has_finals
        self._noted: dict[_S, tuple[tuple[int, _S], ...]] = {}

    def look(self, state: _S, ways: Sequence[tuple[int, _S]], is_final: Callable[[], bool]) -> None:
        """See where a state leads, by which actions; there is some step from it."""
        possible = {action for action, _ in ways}
        self._taken |= possible
        if not self._always <= possible and not is_final():
            self._always &= possible
        if self._is_idle(state, ways):
            self._noted[state] = tuple(ways)

    def _is_idle(self, state: _S, ways: Iterable[tuple[int, _S]]) -> bool:
        return all(
            action in self._always or (self._has_finals and after == state)
            for action, after in ways
        )

    @property
    def is_all_always(self) -> bool:
        """Whether every action that was ever taken is always possible."""
        return self._taken <= self._always

    def is_other(self, action: int, before: _S, after: _S) -> bool:
        """Tell whether a step changes something, by an action that is not always possible."""
        return action not in self._always and after != before

    def found(self, is_final: Callable[[_S], bool]) -> set[_S]:
        """Give the states at rest, once every state was looked at."""
        leads = {
            state: {after for _, after in ways}
            for state, ways in self._noted.items()
            if self._is_idle(state, ways) and not is_final(state)
        }
        return closed_subset(leads)


def has_cycle(leads: Mapping[_S, AbstractSet[_S]]) -> bool:
    """Tell whether there is a way through these states that never ends."""
    ended = {state for state in leads if not leads[state] & leads.keys()}
    left = {state: ways & leads.keys() for state, ways in leads.items()}
    while ended:
        left = {state: ways - ended for state, ways in left.items() if state not in ended}
        ended = {state for state, ways in left.items() if not ways}
    return bool(left)


def closed_subset(leads: Mapping[_S, AbstractSet[_S]]) -> set[_S]:
    """Give the states, of these, that lead to no other than those given.

    `leads` has where the steps from a state lead that may be at rest.
    Cost: linear in the number of steps.
    """
    found = set(leads)
    before: defaultdict[_S, list[_S]] = defaultdict(list)
    for state, ways in leads.items():
        for after in ways:
            before[after].append(state)
    leaving = [after for after in before if after not in found]
    while leaving:
        for state in before[leaving.pop()]:
            if state in found:
                found.remove(state)
                leaving.append(state)
    return found


def masking_actions(module: Module) -> frozenset[int]:
    """Give the places of the actions that hide a deadlock if they are always possible.

    Without final states, they are those that nothing else takes notice of.
    """
    told = frozenset(range(min(len(module.actions), MAX_TRACKED_ACTIONS)))
    return told if module.of_kind(ClaimKind.FINAL) else told & unobserved_actions(module)
