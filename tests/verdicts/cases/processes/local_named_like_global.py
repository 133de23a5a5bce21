"""An inlined method reads the global, not its caller's local."""

from limit_check import check

from modelcheck import Spec, Steps, invariant, process

limit = 5


class S(Spec):
    out: int = 0

    def h(self):
        check(limit)

    @process
    def p(self) -> Steps:
        yield "a"
        limit = 0
        try:
            self.h()
            self.out = limit
        except ValueError:
            self.out = 1

    @invariant
    def ok(self) -> bool:
        return self.out != 1
