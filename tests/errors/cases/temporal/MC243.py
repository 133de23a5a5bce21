from __future__ import annotations

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    cover,
    eventually,
    happened,
    init,
    invariant,
    possible,
    require,
    step_invariant,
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
    def of_a_helper(self) -> Formula:
        return eventually(lambda: happened(self.is_free))  # error: MC243

    @temporal
    def of_a_claim(self) -> Formula:
        return eventually(lambda: possible(self.of_a_helper))  # error: MC243

    @step_invariant
    def of_no_method(self) -> bool:
        return not happened(self.tkae)  # error: MC243

    @cover
    def that_is_called(self, c: Client) -> bool:
        return happened(self.take(c))  # error: MC243

    @invariant
    def of_an_action(self, c: Client) -> bool:
        return not possible(self.take, c) or self.is_free()
