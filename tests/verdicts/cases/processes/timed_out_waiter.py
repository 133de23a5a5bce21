"""As in `threading`, a waiter that has timed out is a sleeper until it has the lock again. It can absorb
the only `notify`, so that the other consumer sleeps next to the item.
"""

from modelcheck import Spec, Steps, action, final, invariant, process, require
from modelcheck.components import Condition


class Example(Spec):
    changed: Condition[int] = Condition()
    items: int = 0

    @process(range(2))
    def consumer(self, c: int) -> Steps:
        with (yield from self.changed.acquire()):
            while self.items == 0:
                try:
                    yield from self.changed.wait(c)
                except TimeoutError:
                    return
            self.items -= 1

    @process
    def producer(self) -> Steps:
        with (yield from self.changed.acquire()):
            self.items += 1
            self.changed.notify()

    @action(fault=True)
    def time_out(self) -> None:
        require(self.consumer[0].at("sleep"))
        self.consumer[0].throw(TimeoutError)

    @final
    def may_rest(self) -> bool:
        return True

    @invariant
    def no_lost_wakeup(self) -> bool:
        is_over = self.producer.at("done") and self.consumer[0].at("done")
        return not (is_over and self.items > 0 and 1 in self.changed.sleepers)
