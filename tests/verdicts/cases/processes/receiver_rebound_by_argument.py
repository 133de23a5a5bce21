"""The object of a call is evaluated before its arguments."""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass(frozen=True)
class B:
    n: int

    def h(self, k: int) -> Steps[int]:
        yield "b"
        return self.n


class S(Spec):
    out: int = 0

    @process
    def p(self) -> Steps:
        yield "a"
        b = B(1)
        self.out = yield from b.h([(b := B(2)) for _ in range(1)][0].n)

    @invariant
    def ok(self) -> bool:
        return self.out != 1
