"""A `ClassVar` of a dataclass is a constant, not a field."""

from dataclasses import dataclass
from typing import ClassVar

from modelcheck import Spec, action, invariant


@dataclass
class Budget:
    LIMIT: ClassVar[int] = 3
    used: int = 0

    def spend(self) -> None:
        self.used = (self.used + 1) % self.LIMIT


class Retries(Spec):
    budget: Budget = Budget()

    @action
    def attempt(self):
        self.budget.spend()

    @invariant
    def within_limit(self):
        return self.budget.used < Budget.LIMIT
