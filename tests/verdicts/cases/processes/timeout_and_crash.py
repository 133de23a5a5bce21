"""`throw` runs handlers and `finally`; a crash (`crashes=1`) runs neither. Only the crash leaks a permit."""

from modelcheck import Spec, Steps, action, invariant, process, require
from modelcheck.components import Semaphore

CRASHES = 1


class Uploads(Spec):
    permits: Semaphore = Semaphore(2)
    timeouts: int = 0
    aborted: int = 0

    @process(range(2), crashes=CRASHES)
    def upload(self, u: int) -> Steps:
        with (yield from self.permits.acquire()):
            try:
                yield "transfer"
                yield "commit"
            except TimeoutError:
                yield "abort"
                self.aborted += 1

    @action(fault=True)
    def time_out(self, u: int) -> None:
        require(u in range(2) and self.upload[u].at("transfer", "commit"))
        self.timeouts += 1
        self.upload[u].throw(TimeoutError)

    def all_ended(self) -> bool:
        return all(self.upload[u].at("done", "stopped") for u in range(2))

    @invariant
    def permits_return(self) -> bool:
        return not self.all_ended() or self.permits.free == 2

    @invariant
    def timeouts_abort(self) -> bool:
        return self.aborted <= self.timeouts
