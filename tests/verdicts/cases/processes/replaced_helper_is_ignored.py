"""An assignment replaces a helper that a process has inlined."""

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 8


class Tally(Spec):
    n: int = 0
    misses: int = 0

    @action
    def heartbeat(self, ok: bool):
        require(self.misses < LIMIT)
        self.misses = 0 if ok else self.misses + 1

    def add(self) -> Steps:
        yield "write"
        self.n += 1

    @process((0, 1))
    def watcher(self, w: int) -> Steps:
        yield "wait"
        require(self.misses == LIMIT)
        yield from self.add()

    @invariant
    def both_counted(self):
        return not all(self.watcher[w].at("done") for w in (0, 1)) or self.n == 2

    @final
    def anywhere(self):
        return True


def racy(self):
    yield "read"
    seen = self.n
    yield "write"
    self.n = seen + 1


Tally.add = racy
