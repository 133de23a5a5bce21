"""An `__exit__` that raises cancels the `return` in its `with`."""

from contextlib import contextmanager

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4


class Conflict(Exception):
    pass


class Example(Spec):
    is_committed: bool = False
    is_recorded: bool = False

    @contextmanager
    def transaction(self):
        yield
        self.is_committed = True
        if self.is_lagging():
            raise Conflict  # the commit went through, but its reply says otherwise

    def pay(self) -> Steps[bool]:
        yield "pay"
        with self.transaction():
            return True

    @process
    def client(self) -> Steps:
        is_paid = False
        try:
            is_paid = yield from self.pay()
        except Conflict:
            pass
        self.is_recorded = is_paid

    @invariant
    def commit_is_recorded(self) -> bool:
        return self.is_recorded == self.is_committed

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
