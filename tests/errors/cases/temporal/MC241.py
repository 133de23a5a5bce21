from __future__ import annotations

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    all_of,
    always,
    eventually,
    init,
    old,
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
    def in_an_if(self, c: Client) -> Formula:
        if self.holder == c:  # error: MC241
            return eventually(lambda: self.holder is None)
        return always(lambda: True)

    @temporal
    def in_a_local(self) -> Formula:
        before = self.holder  # error: MC241
        return eventually(lambda: self.holder != before)

    @temporal
    def in_an_argument(self) -> Formula:
        return self.releases(self.holder)  # error: MC241

    @temporal
    def in_a_comprehension(self) -> Formula:
        return all_of(*(self.releases(c) for c in self.waiting))  # error: MC241

    @temporal
    def in_its_condition(self) -> Formula:
        return all_of(*(self.releases(c) for c in Client if c in self.waiting))  # error: MC241

    @temporal
    def before_the_step(self) -> Formula:
        if old(self).holder is None:  # error: MC241
            return always(lambda: True)
        return always(self.unknown)

    @temporal
    def through_a_helper(self) -> Formula:
        return self.releases(None) if self.unknown() else self.releases(None)  # error: MC241

    @temporal
    def of_what_never_changes(self) -> Formula:
        if len(Client) > 1:
            return all_of(*(self.releases(c) for c in Client if len(Client) > 1))
        return self.releases(None)

    def unknown(self) -> bool:
        return self.holder is None

    def releases(self, c: Client | None) -> Formula:
        return always(eventually(lambda: self.holder != c or c is None))
