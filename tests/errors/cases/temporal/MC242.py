from __future__ import annotations

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    all_of,
    always,
    any_of,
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

    @temporal
    def each_gets_it(self) -> Formula:
        return all_of(*(eventually(lambda: self.holder == c) for c in Client))  # error: MC242

    @temporal
    def in_a_list(self) -> Formula:
        return any_of(*[always(lambda: c not in self.waiting) for c in Client])  # error: MC242

    @temporal
    def of_its_own(self) -> Formula:
        return all_of(*(self.gets_it(c, True) for c in Client))

    def gets_it(self, c: Client, fairly: bool) -> Formula:
        return any_of(
            always(lambda: all(c != d for d in self.waiting)),
            eventually(lambda: fairly and self.holder == c),
        )
