"""A handler catches the error of unpacking a loop's target."""

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0
    xs: tuple[tuple[int, ...], ...] = ((1, 2), (3,))

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            for a, b in list(self.xs):
                try:
                    self.n = a
                finally:
                    self.n = b
        except ValueError:
            self.r = 1

    @invariant
    def ok(self) -> bool:
        return self.r <= 1
