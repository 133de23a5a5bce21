"""A generator helper needs `yield from`, whatever its annotation."""

from modelcheck import Spec, Steps, invariant, process


class Bank(Spec):
    balance: int = 1

    def withdraw(self):
        if self.balance >= 1:
            yield "debit"
            self.balance -= 1

    @process(range(2))
    def client(self, i: int) -> Steps:
        yield "request"
        self.withdraw()

    @invariant
    def never_overdrawn(self):
        return self.balance >= 0
