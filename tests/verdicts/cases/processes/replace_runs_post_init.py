"""`replace` runs a `__post_init__` that raises."""

from dataclasses import dataclass, replace

from modelcheck import Spec, Steps, invariant, process


class Bad(Exception):
    pass


@dataclass(frozen=True)
class B:
    n: int

    def __post_init__(self):
        if self.n < 0:
            raise Bad


class S(Spec):
    out: int = 0
    b: B = B(0)

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            self.b = replace(self.b, n=-1)
            yield "b"
        except Bad:
            self.out = 2

    @invariant
    def ok(self) -> bool:
        return self.out != 1
