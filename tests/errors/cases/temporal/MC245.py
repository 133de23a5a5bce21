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
    leads_to,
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

    def has(self, c: Client) -> bool:
        return self.holder == c

    @temporal
    def asked_at_once(self) -> Formula:
        return always(self.is_free())  # error: MC245

    @temporal
    def compared_at_once(self) -> Formula:
        return eventually(self.holder is None)  # error: MC245

    @temporal
    def a_condition(self) -> Formula:
        return self.is_free  # error: MC245

    @temporal
    def an_action(self) -> Formula:
        return eventually(self.release)  # error: MC245

    @temporal
    def without_its_argument(self) -> Formula:
        return eventually(self.has)  # error: MC245

    @temporal
    def a_formula_that_is_not_called(self) -> Formula:
        return eventually(self.asked_at_once)  # error: MC245

    @temporal
    def a_parameter_of_a_lambda(self) -> Formula:
        return eventually(lambda c: self.holder == c)  # error: MC245

    @temporal
    def a_collection(self) -> Formula:
        return all_of(self.frees(c) for c in Client)  # error: MC245

    @temporal
    def builtins_join_conditions(self) -> Formula:
        return all(self.frees(c) for c in Client)  # error: MC245

    @temporal
    def a_loop(self) -> Formula:
        for c in Client:  # error: MC245
            return self.frees(c)
        return always(self.is_free)

    @temporal
    def not_returned(self) -> Formula:
        always(self.is_free)  # error: MC245

    @temporal
    def returned_on_one_way(self) -> Formula:  # error: MC245
        if len(Client) > 1:
            return always(eventually(self.is_free))

    def frees(self, c: Client) -> Formula:
        return leads_to(lambda: self.has(c), self.is_free)
