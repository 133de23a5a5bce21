"""A retry whose failure changes nothing may fail forever: `terminates` is violated."""

from modelcheck import Formula, Spec, Steps, eventually, oneof, process, temporal

BACK_OFF = False


class Retry(Spec):
    acknowledged: bool = False

    @process(fair="weak")
    def client(self) -> Steps:
        while not self.acknowledged:
            yield "send"
            is_lost = oneof(bool)
            if not is_lost:
                self.acknowledged = True
            elif BACK_OFF:
                yield "back_off"

    @temporal
    def terminates(self) -> Formula:
        return eventually(lambda: self.acknowledged)
