"""A generator that is an argument has another as its argument."""

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0

    def f(self) -> Steps:
        yield "f"
        self.r = 1

    def timed(self, g: Steps) -> Steps:
        yield "t"
        yield from g

    @process
    def p(self) -> Steps:
        yield from self.timed(self.timed(self.f()))

    @invariant
    def ok(self) -> bool:
        return self.r <= 2
