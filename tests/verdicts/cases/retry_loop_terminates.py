"""A reply that is dead at the `yield` may be "busy" forever: `answered` is violated."""

from modelcheck import Spec, Steps, eventually, oneof, process, temporal


class Retry(Spec):
    @process(fair="weak")
    def client(self) -> Steps:
        while True:
            yield "send"
            reply = oneof(("ok", "busy", "timeout"))
            if reply == "ok":
                return

    @temporal
    def answered(self):
        return eventually(lambda: self.client.at("done"))
