"""Holds, cover reached."""

from modelcheck.lang import Spec, action, cover, init, oneof


def inc(n):
    return n + 1


def dec(n):
    return n - 1


class S(Spec):
    @init
    def start(self):
        self.op = oneof([inc, dec])
        self.n = 0

    @action
    def go(self):
        self.n = self.op(self.n) % 3

    @cover
    def first(self):
        return self.op is inc and self.n == 1

    @cover
    def second(self):
        return self.op is dec and self.n == 1
