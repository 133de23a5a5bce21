"""A default reads the global, not the parameter of that name."""

from modelcheck import Spec, Steps, invariant, process

n = 1


class S(Spec):
    out: int = 0

    def h(self, n: int, m: int = n) -> Steps:
        yield "b"
        self.out = m

    @process
    def p(self) -> Steps:
        yield "a"
        yield from self.h(2)

    @invariant
    def ok(self) -> bool:
        return self.out != 1
