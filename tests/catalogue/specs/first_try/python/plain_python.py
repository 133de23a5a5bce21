"""A sum of conditions, a list of elements, and an assignment to a parameter."""
from typing import Annotated

from annotated_types import Interval, MaxLen

from modelcheck.lang import Spec, Symmetric, action, init, invariant, oneof


class Node(Symmetric, size=3): ...


class Plain(Spec):
    up: dict[Node, bool]
    slots: Annotated[list[Annotated[int, Interval(ge=0, le=1)]], MaxLen(2)]

    @init
    def start(self) -> None:
        self.up = {n: False for n in Node}
        self.slots = [0] * 2

    def half(self, k: int) -> int:
        k = k // 2
        return k

    @action
    def wake(self) -> None:
        down = [n for n in Node if not self.up[n]]
        if down:
            self.up[oneof(down)] = True

    @invariant
    def few(self) -> bool:
        return self.half(sum(self.up[n] for n in Node)) <= 1
