"""A `finally` replaces an exception by one that is caught."""

from modelcheck import Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    def h(self):
        raise ValueError

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            try:
                raise KeyError
            finally:
                self.h()
        except ValueError:
            self.out = 2

    @invariant
    def ok(self) -> bool:
        return self.out != 1
