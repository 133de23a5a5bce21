"""Two transfers take two locks in opposite orders."""

from modelcheck import Spec, Steps, process
from modelcheck.components import Lock


class Bank(Spec):
    locks: dict[int, Lock] = {0: Lock(), 1: Lock()}

    @process(range(2), cancels=0)
    def transfer(self, source: int) -> Steps:
        with (yield from self.locks[source].acquire()):
            yield "debit"
            with (yield from self.locks[1 - source].acquire()):
                yield "credit"
