"""An exception with two bases takes the first clause that matches."""

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4


class BadReply(ValueError, ConnectionError):
    pass


class Example(Spec):
    has_given_up: bool = False

    @process
    def client(self) -> Steps:
        try:
            yield "call"
            raise BadReply() if self.is_lagging() else ConnectionError()
        except ValueError:
            self.has_given_up = True
        except ConnectionError:
            pass

    @invariant
    def never_gives_up(self) -> bool:
        return not self.has_given_up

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
