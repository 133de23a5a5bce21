"""A deadlock in another file's code, after labels that are special in some format."""

from gates import Gate

from modelcheck import Spec, Steps, process


class Odd(Spec):
    gate: Gate = Gate()

    @process(range(2))
    def guest(self, size: int) -> Steps:
        yield '<i>"a"|{b}\né *) `c`'
        yield ""
        yield from self.gate.enter()
        yield "done"
