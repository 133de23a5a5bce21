"""The intruder is safe only if the holder crashes."""

from modelcheck import Spec, Steps, invariant, oneof, process


class Intruder(Spec):
    inside: int = 1

    @process
    def holder(self) -> Steps:
        yield "work"
        if oneof(["go on", "crash"]) == "crash":
            self.inside -= 1

    @process
    def intruder(self) -> Steps:
        yield "enter"
        self.inside += 1

    @invariant
    def exclusion(self) -> bool:
        return self.inside <= 1
