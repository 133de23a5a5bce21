"""Holds."""

from typing import Callable
from modelcheck.lang import Spec, action


def inc(n):
    return (n + 1) % 3


def dec(n):
    return (n - 1) % 3


class S(Spec):
    op: Callable[[int], int] = inc
    n: int = 0

    @action
    def go(self):
        self.n = self.op(self.n)

    @action
    def flip(self):
        self.op = dec
