"""A strict `zip` raises only after its last pair."""

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0
    xs: tuple[int, ...] = (1, 2)

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            for a, b in zip(list(self.xs), [1], strict=True):
                try:
                    self.r = a
                finally:
                    self.n = b
        except ValueError:
            self.r = 1

    @invariant
    def ok(self) -> bool:
        return self.n == 0
