"""Holds, in about a second."""

from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import Spec, action, invariant

N = Annotated[int, Interval(ge=0, le=59)]


class S(Spec):
    n: int = 0

    @action
    def go(self):
        self.n = (self.n + 1) % 10

    @invariant
    def ok(self, a: N, b: N, c: N):
        return a + b + c + self.n < 1000
