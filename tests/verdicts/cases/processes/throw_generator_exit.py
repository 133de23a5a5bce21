"""`yield from` raises `GeneratorExit` in the caller, even if the helper returns."""

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4



class Example(Spec):
    is_aborted: bool = False

    def receive(self) -> Steps:
        try:
            yield "receive"
        except GeneratorExit:
            return

    @process
    def session(self) -> Steps:
        try:
            yield from self.receive()
        except GeneratorExit:
            self.is_aborted = True

    @action
    def supervise(self) -> None:
        if self.session.at("receive") and self.is_lagging():
            self.session.throw(GeneratorExit)

    @invariant
    def never_aborts(self) -> bool:
        return not self.is_aborted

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
