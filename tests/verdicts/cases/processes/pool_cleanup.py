"""`try/except/else/finally` around a `yield`, a `raise` in a plain method, a `return` through a `finally` that yields,
and labels with spaces. The bug: after a timeout, the connection returns to the pool with its reply unread.
"""

from modelcheck import Spec, Steps, invariant, oneof, process, require


class NetworkError(Exception):
    pass


class Timeout(NetworkError):
    pass


class Client(Spec):
    is_free: bool = True
    unread: list[int] = []
    answers: dict[int, int] = {}

    def may_time_out(self) -> None:
        if oneof(bool):
            raise Timeout("no reply")

    def query(self, user: int) -> Steps[int]:
        yield "check out"
        require(self.is_free)
        self.is_free = False
        try:
            yield "send query"
            self.unread.append(user)
            yield "read reply"
            self.may_time_out()
            return self.unread.pop(0)
        finally:
            yield "check in"
            self.is_free = True

    @process(range(2))
    def request(self, user: int) -> Steps:
        for attempt in range(2):
            try:
                answer = yield from self.query(user)
            except NetworkError:
                yield f"back off {attempt}"
            else:
                self.answers[user] = answer
                break

    @invariant
    def own_answer(self) -> bool:
        return all(user == answer for user, answer in self.answers.items())
