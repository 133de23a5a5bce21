"""A `for` ignores `__len__`."""

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4


class Slots:
    """`len` counts the used slots, and iteration visits all."""

    def __init__(self):
        self.slots = [1, 1, 2]

    def __len__(self):
        return sum(slot != 0 for slot in self.slots)

    def __iter__(self):
        return iter(self.slots)


class Example(Spec):
    table: Slots = Slots()
    last: int = 0

    @process
    def scanner(self) -> Steps:
        self.table.slots = [1, 0, 2] if self.is_lagging() else [1, 1, 1]
        for slot in self.table:
            self.last = slot
            yield "visit"

    @invariant
    def never_reads_last(self) -> bool:
        return self.last != 2

    sent: int = 0
    acked: int = 0

    @action
    def send(self) -> None:
        require(self.sent < LIMIT)
        self.sent += 1

    @action
    def ack(self) -> None:
        require(self.acked < self.sent)
        self.acked += 1

    def is_lagging(self) -> bool:
        """True in few states; in all of them if LIMIT is 0."""
        return self.sent == LIMIT * 3 // 4 and self.acked == LIMIT // 8

    @final
    def may_rest(self) -> bool:
        return True
