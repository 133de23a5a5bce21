"""A claim reads a local whose generator the process calls."""

from modelcheck import *


class Cell(Component):
    def __init__(self) -> None:
        self.v = 0

    def put(self) -> Steps:
        yield "put"
        self.v = 1


class S(Spec):
    n: int = 0
    r: int = 0
    cell: Cell

    @init
    def setup(self) -> None:
        self.cell = Cell()

    @process
    def p(self) -> Steps:
        c = self.cell
        yield from c.put()
        yield "b"
        self.r = c.v

    @invariant
    def ok(self) -> bool:
        return not self.p.at("b") or self.p.local("c", Cell).v == 1
