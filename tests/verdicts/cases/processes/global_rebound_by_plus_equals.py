"""A handler catches the classes that `+=` has added to its tuple."""

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4
RETRY_TIMEOUTS = True

RETRYABLE = (ConnectionError,)
if RETRY_TIMEOUTS:
    RETRYABLE += (TimeoutError,)


class Example(Spec):
    charges: int = 0

    @process
    def client(self) -> Steps:
        for _ in range(2):
            try:
                yield "charge"
                self.charges += 1
                if self.is_lagging():
                    raise TimeoutError
                return
            except RETRYABLE:
                continue
            except OSError:
                return

    @invariant
    def charged_once(self) -> bool:
        return self.charges <= 1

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
