"""After an exception, `__exit__` gets a traceback that is not `None`."""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Tx:
    n: int = 0

    def __enter__(self):
        pass

    def __exit__(self, t, e, tb):
        self.n = 2 if tb is None else 1


class S(Spec):
    out: int = 0
    t: Tx = Tx()

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            with self.t:
                yield "b"
                raise ValueError
        except ValueError:
            self.out = self.t.n

    @invariant
    def ok(self) -> bool:
        return self.out != 1
