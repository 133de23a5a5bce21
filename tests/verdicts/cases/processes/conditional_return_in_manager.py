"""A result is returned through a `@contextmanager` on only one path."""

from collections.abc import Iterator
from contextlib import contextmanager

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0

    @contextmanager
    def m(self) -> Iterator[None]:
        self.n += 1
        try:
            yield
        finally:
            self.n -= 1

    def get(self) -> Steps[int]:
        with self.m():
            yield "a"
            if self.n == 5:
                return 1
        return 2

    @process
    def p(self) -> Steps:
        self.r = yield from self.get()

    @invariant
    def ok(self) -> bool:
        return self.r in (0, 2)
