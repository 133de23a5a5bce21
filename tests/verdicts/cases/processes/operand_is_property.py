"""An operand that is a property is read before the `yield`."""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Box:
    n: int
    size = property(lambda s: s.n)


class S(Spec):
    out: int = 0
    box: Box = Box(1)

    def h(self) -> Steps[int]:
        yield "b"
        self.box.n = 2
        return 0

    @process
    def p(self) -> Steps:
        yield "a"
        self.out = self.box.size + (yield from self.h())

    @invariant
    def ok(self) -> bool:
        return self.out != 1
