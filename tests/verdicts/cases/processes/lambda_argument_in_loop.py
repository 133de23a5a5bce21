"""A helper that a loop calls passes a generator as a lambda."""

from collections.abc import Callable

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0

    def fetch(self, k: int) -> Steps:
        yield "f"
        self.r = k

    def retry(self, op: Callable[[], Steps]) -> Steps:
        for _ in range(2):
            yield from op()

    def get(self, k: int) -> Steps:
        yield from self.retry(lambda: self.fetch(k))

    @process
    def p(self) -> Steps:
        for k in range(2):
            yield from self.get(k)

    @invariant
    def ok(self) -> bool:
        return self.r <= 1
