"""`OSError` with an error number creates a subclass."""

import errno

from modelcheck import Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            raise OSError(errno.ETIMEDOUT, "x")
        except TimeoutError:
            self.out = 1
        except OSError:
            self.out = 2

    @invariant
    def ok(self) -> bool:
        return self.out != 1
