"""A computed clause catches the `TypeError` of an operand."""

from typing import ClassVar

from modelcheck import *


class S(Spec):
    n: int = 0
    r: int = 0
    ERRS: ClassVar[tuple[type[Exception], ...]] = (TypeError,)
    x: int | None = None

    @process
    def p(self) -> Steps:
        try:
            yield "a"
            self.n = self.x + 1
        except self.ERRS:
            self.r = 1

    @invariant
    def ok(self) -> bool:
        return self.r != 1
