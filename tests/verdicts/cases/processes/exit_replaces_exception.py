"""An `__exit__` replaces an exception by one that is caught."""

from dataclasses import dataclass

from modelcheck import Spec, Steps, invariant, process


@dataclass
class Tx:
    n: int = 0

    def __enter__(self):
        pass

    def __exit__(self, t, e, tb):
        if t is KeyError:
            raise ValueError


class S(Spec):
    out: int = 0
    t: Tx = Tx()

    @process
    def p(self) -> Steps:
        yield "a"
        try:
            with self.t:
                yield "b"
                raise KeyError
        except ValueError:
            self.out = 2

    @invariant
    def ok(self) -> bool:
        return self.out != 1
