"""A lambda that passes through a helper outlives its call."""

from modelcheck.lang import Spec, invariant, process


def ident(f):
    return f
    yield "never"


class S(Spec):
    r: int = 0

    def ident(self, f):
        if self.r < 0:
            yield "never"
        return f

    def make(self, k):
        return (yield from ident(lambda: abs(k)))

    @process
    def p(self):
        yield "a"
        fs = []
        for i in (1, 2):
            fs.append((yield from self.make(i)))
        self.r = fs[0]() * 10 + fs[1]()

    @invariant
    def differs_from_cpython(self) -> bool:
        return self.r != 12
