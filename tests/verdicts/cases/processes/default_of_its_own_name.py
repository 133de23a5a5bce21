"""A parameter's default is the global of its own name."""

from modelcheck import Spec, Steps, invariant, process

retries = 1


class S(Spec):
    out: int = 0

    def h(self, retries: int = retries) -> Steps:
        yield "b"
        self.out = retries

    @process
    def p(self) -> Steps:
        yield "a"
        yield from self.h()

    @invariant
    def ok(self) -> bool:
        return self.out != 1
