"""A generator that a handler calls raises the current exception again."""

from modelcheck import Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    def h(self) -> Steps:
        yield "b"
        try:
            raise
        except KeyError:
            self.out = 1
        except Exception:
            self.out = 2

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            self.out = {1: 2}[self.out]
        except Exception:
            yield from self.h()

    @invariant
    def ok(self) -> bool:
        return self.out != 1
