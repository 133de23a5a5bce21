"""Holds."""

from modelcheck.lang import Spec, action, invariant
from functools import partial

product = partial(pow, exp=2)


class S(Spec):
    n: int = 2

    @action
    def go(self):
        self.n = product(self.n) % 7

    @invariant
    def ok(self):
        return self.n < 7
