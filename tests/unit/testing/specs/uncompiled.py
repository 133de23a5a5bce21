"""A spec on the Python tier, for the tests of `drive`: it has floats and mutable arguments."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.lang import Spec, Symmetric, action, init, require


class Owner(Symmetric, size=2):
    pass


@dataclass
class Account:
    owner: Owner
    balance: float


class Bank(Spec):
    accounts: list[Account]

    @init
    def start(self) -> None:
        self.accounts = []

    @action
    def open(self, owner: Owner) -> None:
        require(not self.accounts)
        self.accounts.append(Account(owner, 1.0))

    @action
    def halve(self, account: Account) -> None:
        require(account in self.accounts)
        require(account.balance * 4 > 1)
        account.balance /= 2
