"""A counter that the size of a sort bounds."""
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, Symmetric, action, assume, init, invariant, require

N: Final[int] = 3


class Thread(Symmetric, size=3): ...


class Incr(Spec):
    n: Annotated[int, Interval(ge=0, le=N)]
    done: set[Thread]

    @init
    def start(self) -> None:
        self.n = 0
        self.done = set()

    @action
    def add(self, t: Thread) -> None:
        require(t not in self.done)
        self.done.add(t)
        self.n += 1

    @assume
    def room(self) -> bool:
        return N >= len(Thread)

    @invariant
    def counted(self) -> bool:
        return self.n == len(self.done)
