"""A client reads the reply to an earlier request."""

from modelcheck import Spec, Steps, process


class Replies(Spec):
    pending: list[int] = [7]

    def lookup(self, key: int) -> int:
        return key * 100

    @process
    def client(self) -> Steps:
        yield "send"
        key = 8
        self.pending.append(key)
        yield "read"
        reply = self.lookup(self.pending.pop(0))
        # An earlier request is still pending, so this is its reply.
        assert reply == key * 100
