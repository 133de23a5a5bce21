"""Two transfers deadlock, unless `ORDERED`, beside a heartbeat and an idle auditor."""

from modelcheck import Spec, Steps, process
from modelcheck.components import Lock, Queue

ORDERED = False


class Bank(Spec):
    locks: dict[int, Lock] = {0: Lock(), 1: Lock()}
    journal: Queue[int] = Queue(1)
    beat: bool = False

    @process(range(2))
    def transfer(self, source: int) -> Steps:
        first = 0 if ORDERED else source
        with (yield from self.locks[first].acquire()), (yield from self.locks[1 - first].acquire()):
            yield from self.journal.put(source)

    @process
    def auditor(self) -> Steps:
        while True:
            yield from self.journal.get()

    @process
    def heartbeat(self) -> Steps:
        while True:
            yield "beat"
            self.beat = True
            yield "sleep"
            self.beat = False
