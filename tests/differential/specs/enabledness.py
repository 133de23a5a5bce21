"""A lock, with claims that use `possible` in the current state, the old one and helpers."""

from __future__ import annotations

from modelcheck.lang import (
    Spec,
    Symmetric,
    action,
    happened,
    init,
    invariant,
    old,
    possible,
    require,
    step_invariant,
)


class Client(Symmetric, size=2):
    """A client of the lock."""


class Asked(Spec):
    """One client at a time has the lock."""

    waiting: set[Client]
    holder: Client | None

    @init
    def start(self) -> None:
        self.waiting, self.holder = set(), None

    @action
    def ask(self, c: Client) -> None:
        require(c not in self.waiting and self.holder != c)
        self.waiting.add(c)

    @action
    def take(self, c: Client) -> None:
        require(c in self.waiting and self.holder is None)
        self.waiting.remove(c)
        self.holder = c

    @action
    def give_back(self) -> None:
        require(self.holder is not None)
        self.holder = None

    def can(self, c: Client) -> bool:
        return possible(self.take, c)

    @step_invariant
    def takes_what_can_be_taken(self, c: Client) -> bool:
        return not happened(self.take, c) or old(self).can(c)

    @step_invariant
    def takes_what_cannot(self, c: Client) -> bool:
        """Violated: the lock was free before the step."""
        return not happened(self.take, c) or not old(self).can(c)

    @step_invariant
    def is_taken_once(self, c: Client) -> bool:
        return not happened(self.take, c) or not possible(self.take, c)

    @invariant
    def waits_until_it_is_free(self, c: Client) -> bool:
        return self.can(c) == (c in self.waiting and self.holder is None)
