"""A lock that clients request, acquire and release."""

from __future__ import annotations

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    fair,
    happened,
    init,
    leads_to,
    require,
    temporal,
    variant,
)


class Client(Symmetric, size=3):
    """A client of the lock."""


class FairLock(Spec):
    """Everybody gets a turn."""

    waiting: set[Client]
    holder: Client | None

    @init
    def start(self) -> None:
        """The lock is free, and nobody wants it."""
        self.waiting = set()
        self.holder = None

    @action
    def ask(self, c: Client) -> None:
        """A client wants the lock."""
        require(c not in self.waiting and self.holder != c)
        self.waiting.add(c)

    @action(fair="strong")
    def take(self, c: Client) -> None:
        """A client that waits gets the lock."""
        require(c in self.waiting and self.holder is None)
        self.waiting.discard(c)
        self.holder = c

    @action(fair="weak")
    def give_back(self) -> None:
        """The lock is free again."""
        require(self.holder is not None)
        self.holder = None

    @temporal
    def served(self, c: Client) -> Formula:
        """A waiting client eventually gets the lock."""
        return leads_to(lambda: c in self.waiting, lambda: self.holder == c)


@variant(breaks="served")
class Overtaken(FairLock):
    """Other clients may overtake a waiting one forever."""

    @action(fair="weak")
    def take(self, c: Client) -> None:
        """A client that waits gets the lock."""
        super().take(c)


@variant(breaks="served")
class Kept(FairLock):
    """Nobody has to give the lock back."""

    @action
    def give_back(self) -> None:
        """The lock is free again."""
        super().give_back()


@variant(breaks="served")
class FairToSomebody(FairLock):
    """Some client gets the lock infinitely often, but possibly always the same one."""

    @action
    def take(self, c: Client) -> None:
        """A client that waits gets the lock."""
        super().take(c)

    @fair("strong")
    def somebody(self) -> bool:
        """Any client acquires the lock."""
        return happened(self.take)
