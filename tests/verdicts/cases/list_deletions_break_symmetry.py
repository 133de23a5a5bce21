"""A loop over a symmetric sort deletes from a list by index, which distinguishes the clients.

Both claims are violated, with or without symmetry reduction.  With the positions (0, 1) the loop
leaves [6]; with (1, 0) it leaves [7].  Both assignments of positions are reachable.
"""

from modelcheck.lang import Spec, Symmetric, action, final, invariant, require


class Client(Symmetric, size=2): ...


class Cancel(Spec):
    queue: list[int] = [5, 6, 7]
    position: dict[Client, int] = {}

    @action
    def mark(self, c: Client) -> None:
        require(c not in self.position)
        self.position[c] = len(self.position)

    @action
    def cancel(self) -> None:
        require(len(self.position) == 2 and len(self.queue) == 3)
        for i in [self.position[c] for c in Client]:
            del self.queue[i]

    @invariant
    def keeps_6(self) -> bool:
        return 6 in self.queue

    @invariant
    def keeps_7(self) -> bool:
        return 7 in self.queue

    @final
    def done(self) -> bool:
        return True
