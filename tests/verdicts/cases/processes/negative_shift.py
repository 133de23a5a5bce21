"""A broad handler catches the `ValueError` of a shift."""

from modelcheck.lang import Spec, invariant, process


class S(Spec):
    r: int = 0

    d: dict[int, int] = {0: -1}

    @process
    def p(self):
        try:
            yield "a"
            self.r = 1 << self.d[0]
        except LookupError:
            self.r = 2
        except Exception:
            self.r = 3

    @invariant
    def differs_from_cpython(self) -> bool:
        return self.r != 3
