from __future__ import annotations

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    always,
    eventually,
    init,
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
    def both(self) -> Formula:
        return always(self.is_free) and eventually(self.is_free)  # error: MC240

    @temporal
    def either(self) -> Formula:
        return eventually(always(self.is_free) or eventually(self.is_free))  # error: MC240

    @temporal
    def never(self) -> Formula:
        return not eventually(self.is_free)  # error: MC240

    @temporal
    def conditions(self) -> Formula:
        return always(not self.is_free)  # error: MC240

    @temporal
    def inside_of_a_condition(self) -> Formula:
        return always(lambda: not self.is_free() or len(self.waiting) < 3)
