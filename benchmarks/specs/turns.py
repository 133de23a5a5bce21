"""A starvation-free lock, with one strong fairness constraint per client.

Source: none.

Assumptions: releasing the lock is weakly fair, and acquiring it is strongly fair.
"""

from __future__ import annotations

from modelcheck.lang import Formula, Spec, Symmetric, action, init, leads_to, require, temporal


class Client(Symmetric, size=8):
    """A client that repeatedly requests the lock."""


class Turns(Spec):
    """A client requests the lock, waits, holds it and releases it."""

    waiting: set[Client]
    holder: Client | None

    @init
    def start(self) -> None:
        """The lock is free, and no client is waiting."""
        self.waiting = set()
        self.holder = None

    @action
    def ask(self, c: Client) -> None:
        """A client requests the lock."""
        require(c not in self.waiting and self.holder != c)
        self.waiting.add(c)

    @action(fair="strong")
    def take(self, c: Client) -> None:
        """A waiting client acquires the lock."""
        require(c in self.waiting and self.holder is None)
        self.waiting.discard(c)
        self.holder = c

    @action(fair="weak")
    def give_back(self) -> None:
        """The holder releases the lock."""
        require(self.holder is not None)
        self.holder = None

    @temporal
    def served(self, c: Client) -> Formula:
        """Every waiting client eventually acquires the lock."""
        return leads_to(lambda: c in self.waiting, lambda: self.holder == c)
