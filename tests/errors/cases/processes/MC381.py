"""A label that is not a string."""

from modelcheck.lang import Spec, Steps, process


class Example(Spec):
    count: int = 0

    @process
    def worker(self) -> Steps:
        yield "write"
        self.count = 1
        yield 1  # error: MC381
