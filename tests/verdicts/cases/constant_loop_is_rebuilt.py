"""Both items of `[[]] * 2` are one list, also in a loop that yields.

`one_alarm_per_batch` is violated.
"""

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 5


class Batches(Spec):
    sent: int = 0
    misses: int = 0

    @action
    def heartbeat(self, ok: bool):
        require(self.misses < LIMIT)
        self.misses = 0 if ok else self.misses + 1

    @process
    def flush(self) -> Steps:
        for batch in list([[]] * 2):
            if self.misses == LIMIT:
                batch.append("alarm")
            self.sent += len(batch)
            yield "sent"

    @invariant
    def one_alarm_per_batch(self):
        return self.sent <= 2

    @final
    def anywhere(self):
        return True
