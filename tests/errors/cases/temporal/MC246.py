from __future__ import annotations

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    always,
    any_of,
    eventually,
    init,
    invariant,
    require,
    temporal,
)


class Client(Symmetric, size=2):
    """Clients of a lock."""


class Lock(Spec):
    """Clients request a lock and hold it one at a time."""

    waiting: set[Client]
    holder: Client | None

    @init
    def start(self) -> None:
        self.waiting = set()
        self.holder = None

    @action
    def ask(self, c: Client) -> None:
        require(c not in self.waiting and self.holder != c)
        self.waiting.add(c)

    @action(fair="strong")
    def take(self, c: Client) -> None:
        require(c in self.waiting and self.holder is None)
        self.waiting.discard(c)
        self.holder = c

    @action(fair="weak")
    def release(self) -> None:
        require(self.holder is not None)
        self.holder = None

    def is_free(self) -> bool:
        return self.holder is None

    @temporal
    def in_a_condition(self) -> Formula:
        return eventually(lambda: self.is_free() and always(self.is_free))  # error: MC246

    @temporal
    def through_a_helper(self) -> Formula:
        return eventually(lambda: self.stays_free())  # error: MC246

    @invariant
    def in_an_invariant(self) -> bool:
        return eventually(self.is_free)  # error: MC246

    @action
    def steal(self, c: Client) -> None:
        require(any_of(self.is_free, self.stays_free()))  # error: MC246
        self.holder = c

    def stays_free(self) -> Formula:
        return always(self.is_free)
