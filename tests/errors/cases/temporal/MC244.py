from __future__ import annotations

from modelcheck.lang import (
    Spec,
    Symmetric,
    action,
    cover,
    happened,
    init,
    invariant,
    old,
    possible,
    require,
    step_invariant,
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

    @invariant
    def in_an_invariant(self, c: Client) -> bool:
        return not happened(self.take, c)  # error: MC244

    @invariant
    def through_a_helper(self, c: Client) -> bool:
        return not self.took(c)

    def took(self, c: Client) -> bool:
        return happened(self.take, c)  # error: MC244

    @action
    def steal(self, c: Client) -> None:
        require(happened(self.release))  # error: MC244
        self.holder = c

    @action
    def give_up(self, c: Client) -> None:
        require(not possible(self.take, c))  # error: MC244
        self.waiting.discard(c)

    @step_invariant
    def in_the_state_before(self, c: Client) -> bool:
        return not old(self).had_taken(c)

    def had_taken(self, c: Client) -> bool:
        return happened(self.take, c)  # error: MC244

    @cover
    def in_a_cover(self, c: Client) -> bool:
        return self.took(c) and not self.can_take(c)

    def can_take(self, c: Client) -> bool:
        return possible(self.take, c)
