"""Two processes race on `lock`, which no claim reads."""

from modelcheck import Spec, Steps, invariant, process, require

STALE = 0


class StaleLock(Spec):
    lock: int | None = STALE
    inside: set[int] = set()

    @process([1, 2])
    def run(self, pid: int) -> Steps:
        yield "inspect"
        if self.lock == STALE:
            yield "unlink"
            self.lock = None
        yield "create"
        require(self.lock is None)
        self.lock = pid
        self.inside.add(pid)
        yield "release"
        self.inside.remove(pid)
        self.lock = None

    @invariant
    def exclusion(self) -> bool:
        return len(self.inside) <= 1
