"""A process with a private name, for another case."""

from modelcheck import Spec, Steps, invariant, process


class S(Spec):
    out: int = 0

    def __bump(self):
        self.out = 2

    @process
    def p(self) -> Steps:
        yield "a"
        self.__bump()

    @invariant
    def ok(self) -> bool:
        return self.out != 1
