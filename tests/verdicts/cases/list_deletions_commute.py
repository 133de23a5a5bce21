"""A loop over a dict deletes from a list by index, so the insertion order decides what is left.

`tail_survives` is violated: ack(2), ack(0), trim() deletes the indexes 2 and 0, and leaves
["b", "d"].  In ascending order, the deletions would leave ["b", "c"].
"""

from modelcheck.lang import Spec, action, final, init, invariant, require


class Outbox(Spec):
    queue: list[str]
    acked: dict[int, bool]

    @init
    def start(self) -> None:
        self.queue = ["a", "b", "c", "d"]
        self.acked = {}

    @action
    def ack(self, i: int) -> None:
        require(i in (0, 2) and len(self.queue) == 4)
        self.acked[i] = True

    @action
    def trim(self) -> None:
        require(len(self.acked) == 2)
        for i in self.acked:
            del self.queue[i]
        self.acked = {}

    @invariant
    def tail_survives(self) -> bool:
        return "c" in self.queue

    @final
    def done(self) -> bool:
        return True


if __name__ == "__main__":
    s = Outbox()
    s.start(), s.ack(2), s.ack(0), s.trim()
    print(s.queue, "tail_survives:", s.tail_survives())
