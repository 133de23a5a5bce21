"""`cancels=1`, the library's `Condition`, and `with`. A consumer that is cancelled between `wait` and taking the item
has used up the notification, so the other one sleeps next to the item.
"""

from modelcheck import Spec, Steps, final, process
from modelcheck.components import Condition


class Mailbox(Spec):
    items: int = 0
    ready: Condition[int] = Condition()

    @process(range(2), cancels=1)
    def consumer(self, t: int) -> Steps:
        with (yield from self.ready.acquire()):
            while self.items == 0:
                yield from self.ready.wait(t)
            yield "take"
            self.items -= 1

    @process
    def producer(self) -> Steps:
        with (yield from self.ready.acquire()):
            self.items += 1
            self.ready.notify()

    @final
    def nothing_to_take(self) -> bool:
        return self.producer.at("done") and (self.items == 0 or not self.ready.sleepers)
