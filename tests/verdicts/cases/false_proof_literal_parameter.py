"""An action has a parameter of type `Literal[-1, 1]`.

With five processes, all join and `move` changes `total`.
`mc prove --for-all Process` must report that `balanced` is violated.
"""

from typing import Literal

from modelcheck import Spec, Symmetric, action, invariant, require


class Process(Symmetric, size=3): ...


class Walk(Spec):
    joined: set[Process] = set()
    total: int = 0

    @action
    def join(self, p: Process) -> None:
        self.joined.add(p)

    @action
    def move(self, step: Literal[-1, 1]) -> None:
        require(len(self.joined) >= 5)
        self.total += step

    @invariant
    def balanced(self) -> bool:
        return self.total == 0
