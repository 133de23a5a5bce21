"""A thrower cannot suppress what the process does not catch."""

from contextlib import suppress

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4



class Example(Spec):
    is_locked: bool = False
    is_written: bool = False
    was_unlocked: bool = False

    @process
    def writer(self) -> Steps:
        self.is_locked = True
        try:
            yield "write"
            self.is_written = True
        finally:
            self.is_locked = False
            self.was_unlocked = True

    @action
    def watchdog(self) -> None:
        if self.writer.at("write") and self.is_lagging():
            with suppress(TimeoutError):
                self.writer.throw(TimeoutError)

    @invariant
    def written_before_unlock(self) -> bool:
        return self.is_written or not self.was_unlocked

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
