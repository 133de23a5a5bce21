"""A parameter called `exc_info` is not `sys.exc_info`."""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Tx:
    n: int = 0

    def __enter__(self):
        pass

    def __exit__(self, *exc_info):
        self.n = 2 if exc_info[0] is None else 1


class S(Spec):
    out: int = 0
    t: Tx = Tx()

    @process
    def p(self) -> Steps:
        yield "a"
        with self.t:
            yield "b"

    @invariant
    def ok(self) -> bool:
        return self.out != 1
