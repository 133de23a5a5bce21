"""`StopIteration` leaves a generator as a `RuntimeError`."""

from modelcheck import Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    def h(self) -> Steps:
        yield "b"
        self.out = next(x for x in range(3) if x > 5)

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            yield from self.h()
        except StopIteration:
            self.out = 2

    @invariant
    def ok(self) -> bool:
        return self.out != 1
