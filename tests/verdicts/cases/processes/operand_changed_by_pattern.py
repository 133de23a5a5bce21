"""An operand is read before the `yield`, although a pattern changes it later."""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Box:
    cells: list[int]


class S(Spec):
    out: int = 0
    box: Box = Box([1])

    def h(self) -> Steps[int]:
        yield "b"
        match self.box:
            case Box(c):
                c[0] = 2
        return 0

    @process
    def p(self) -> Steps:
        yield "a"
        self.out = self.box.cells[0] + (yield from self.h())

    @invariant
    def ok(self) -> bool:
        return self.out != 1
