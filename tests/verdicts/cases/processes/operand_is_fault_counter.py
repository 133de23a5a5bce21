"""An operand that is a generated counter is read before the `yield`."""

from modelcheck import Cancelled, Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    def h(self) -> Steps[int]:
        try:
            yield "b"
        except Cancelled:
            pass
        return self.p_cancels

    @process(cancels=1)
    def p(self) -> Steps:
        yield "a"
        self.out = -self.p_cancels * 0 - (self.p_cancels - (yield from self.h()))

    @invariant
    def ok(self) -> bool:
        return self.out != 1
