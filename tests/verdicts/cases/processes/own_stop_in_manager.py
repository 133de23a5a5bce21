"""No handler hides that an instance stops itself."""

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

    @process(range(2))
    def p(self, i: int) -> Steps:
        try:
            with self.m():
                yield "a"
                self.p[self.r].stop()
        except Exception:
            pass

    @invariant
    def ok(self) -> bool:
        return True
