"""A timeout and then a cancellation hit one instance, whose `reply` may be unassigned."""

from modelcheck import Spec, Steps, action, invariant, process, require


class Calls(Spec):
    timeouts: int = 0
    total: int = 0

    @process(range(2), cancels=1)
    def call(self, c: int) -> Steps:
        try:
            yield "wait"
            reply = c
        except TimeoutError:
            self.timeouts += 1
        yield "add"
        if not self.timeouts:
            self.total += reply

    @action(fault=True)
    def time_out(self, k: int) -> None:
        require(k in range(1, 2) and self.call[k].at("wait"))
        self.call[k].throw(TimeoutError)

    @invariant
    def one_fault(self) -> bool:
        return not (self.timeouts and self.call[1].at("stopped"))
