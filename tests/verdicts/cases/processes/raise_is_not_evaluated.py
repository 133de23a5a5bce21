"""A constructor of the standard library runs, and may refuse its arguments."""

from subprocess import TimeoutExpired

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4



class Example(Spec):
    timeouts: int = 0

    @process
    def runner(self) -> Steps:
        try:
            yield "run"
            if self.is_lagging():
                raise TimeoutExpired
            raise TimeoutExpired("job", 1)
        except TimeoutExpired:
            self.timeouts += 1

    @invariant
    def bounded(self) -> bool:
        return self.timeouts <= 1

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
