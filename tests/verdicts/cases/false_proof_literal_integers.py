"""A dict holds values of type `Literal[1, 3] | None`.

With five processes, all join, one stores 3, and `decide` violates `undecided`.
`mc prove --for-all Process` must not prove it.
"""

from typing import Literal

from modelcheck import Spec, Symmetric, action, invariant, require


class Process(Symmetric, size=3): ...


class Votes(Spec):
    joined: set[Process] = set()
    vote: dict[Process, Literal[1, 3] | None] = {p: None for p in Process}
    decided: bool = False

    @action
    def join(self, p: Process) -> None:
        self.joined.add(p)

    @action
    def cast(self, p: Process) -> None:
        require(len(self.joined) >= 5)
        self.vote[p] = 3

    @action
    def decide(self, p: Process) -> None:
        require(self.vote[p] is not None)
        self.decided = True

    @invariant
    def undecided(self) -> bool:
        return not self.decided
