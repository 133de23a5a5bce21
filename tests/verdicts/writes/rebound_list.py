"""`enumerate` goes on through the old list, so the total is 6 and `small` is violated."""

from modelcheck import Spec, action, final, invariant, require


class S(Spec):
    queue: list[int] = [1, 2, 3]
    total: int = 0
    done: bool = False

    @action
    def drain(self):
        require(not self.done)
        self.done = True
        for i, x in enumerate(self.queue):
            self.total += x
            self.queue = self.queue[1:] + [0]

    @final
    def finished(self):
        return self.done

    @invariant
    def small(self):
        return self.total < 6
