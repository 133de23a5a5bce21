"""An exception skips a release that is not in the `finally`."""

from modelcheck import Spec, Steps, invariant, oneof, process

FIXED = False


class Cancelled(Exception):
    pass


class Pool(Spec):
    in_use: int = 0

    def round_trip(self) -> Steps:
        yield "await_reply"
        if oneof(bool):
            raise Cancelled

    @process
    def task(self) -> Steps:
        yield "checkout"
        self.in_use += 1
        try:
            try:
                yield from self.round_trip()
            finally:
                if FIXED:
                    self.in_use -= 1
            if not FIXED:
                self.in_use -= 1
        except Cancelled:
            yield "log"

    @invariant
    def no_leak(self) -> bool:
        return not self.task.at("done") or self.in_use == 0
