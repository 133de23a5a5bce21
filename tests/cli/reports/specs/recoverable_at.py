"""A recoverable claim tests a label."""

from modelcheck import Spec, Steps, process, recoverable, require


class Stuck(Spec):
    is_open: bool = False
    ticks: bool = False

    @process(range(1))
    def worker(self, i: int) -> Steps:
        while True:
            yield "idle"
            yield "wait"
            require(self.is_open)

    @process
    def clock(self) -> Steps:
        while True:
            yield "tick"
            self.ticks = not self.ticks

    @recoverable
    def returns(self) -> bool:
        return self.worker[0].at("idle")
