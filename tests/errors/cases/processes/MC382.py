"""An assignment to the identifier."""

from modelcheck.lang import Spec, Steps, process


class Example(Spec):
    count: int = 0

    @process(range(2))
    def worker(self, w: int) -> Steps:
        yield "write"
        w += 1  # error: MC382
        self.count = w
