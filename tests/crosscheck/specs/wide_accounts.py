"""Accounts with 32-bit balances, so that a state has several words: holds."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, init, invariant, require


class Account(Ordered, size=3):
    pass


class Bank(Spec):
    balance: dict[Account, Annotated[int, Interval(ge=0, le=2**32 - 1)]]

    @init
    def start(self) -> None:
        self.balance = {a: 100 for a in Account}

    @action
    def deposit(self, a: Account) -> None:
        require(self.balance[a] < 200)
        self.balance[a] += 100

    @action
    def withdraw(self, a: Account) -> None:
        require(self.balance[a] >= 100)
        self.balance[a] -= 100

    @invariant
    def within_limit(self, a: Account) -> bool:
        return self.balance[a] <= 200
