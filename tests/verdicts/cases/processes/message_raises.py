"""The message of a caught exception is evaluated."""

from modelcheck import Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            raise ValueError("n=" + self.out)
        except ValueError:
            self.out = 2

    @invariant
    def ok(self) -> bool:
        return self.out != 1
