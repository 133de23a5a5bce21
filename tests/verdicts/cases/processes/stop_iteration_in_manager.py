"""`StopIteration` would leave a `@contextmanager` as a `RuntimeError`."""

from collections.abc import Iterator
from contextlib import contextmanager

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0

    @contextmanager
    def m(self) -> Iterator[None]:
        yield
        self.n = next(x for x in range(2) if x > 5)

    @process
    def p(self) -> Steps:
        try:
            with self.m():
                yield "a"
        except StopIteration:
            self.r = 1
        except RuntimeError:
            self.r = 2

    @invariant
    def ok(self) -> bool:
        return self.r != 2
