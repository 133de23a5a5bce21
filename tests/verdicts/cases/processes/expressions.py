"""`:=`, and `yield from` inside an expression. As in CPython, `+=` reads its target before the call, so an update is lost."""

from modelcheck import Spec, Steps, invariant, process


class Totals(Spec):
    todo: list[int] = [1, 2, 4]
    total: int = 0

    def take(self) -> Steps[int]:
        yield "take"
        return self.todo.pop(0) if self.todo else 0

    def price(self, item: int) -> Steps[int]:
        yield "look up"
        return 10 * item

    @process(range(2))
    def worker(self, w: int) -> Steps:
        while (item := (yield from self.take())) > 0:
            self.total += yield from self.price(item)

    @invariant
    def nothing_is_lost(self) -> bool:
        return self.total == 70 or not all(self.worker[w].at("done") for w in range(2))
