"""Processes whose proofs need the position of a loop, or a local of a helper."""

from modelcheck import Spec, Steps, invariant, process

BALANCERS = ["lb1", "lb2"]


class Switch(Spec):
    route: dict[str, str] = dict.fromkeys(BALANCERS, "blue")
    blue_up: bool = True

    @process
    def deploy(self) -> Steps:
        for lb in BALANCERS:
            yield "point"
            self.route[lb] = "green"
        yield "stop"
        self.blue_up = False

    @invariant
    def served(self) -> bool:
        return self.blue_up or "blue" not in self.route.values()


class Copier(Spec):
    source: bool = False
    target: bool = False

    def copy(self) -> Steps:
        seen = self.source
        yield "write"
        self.target = seen

    @process
    def copier(self) -> Steps:
        yield from self.copy()

    @process
    def setter(self) -> Steps:
        yield "set"
        self.source = True

    @invariant
    def follows(self) -> bool:
        return self.source or not self.target


class Nested(Spec):
    total: int = 0

    def inner(self, n: int) -> Steps:
        for k in range(5, 7):
            yield "inner"
            self.total += n + k

    def outer(self, n: int) -> Steps:
        for k in (10, 20):
            yield from self.inner(n + 1)
            yield "outer"
            self.total += n + k

    @process
    def worker(self) -> Steps:
        n = 1
        yield from self.outer(n + 1)
        self.total += n

    @invariant
    def innermost(self) -> bool:
        if not self.worker.at("inner", "outer"):
            return True
        n, k = self.worker.local("helper n", int), self.worker.local("helper k", int)
        seen = (self.worker.local("n", int), n, self.worker.local("for k", int))
        return seen == ((1, 3, k + 1) if self.worker.at("inner") else (1, 2, k // 10))


class UnsavedParameter(Spec):
    total: int = 0

    def inner(self, n: int) -> Steps:
        yield "inner"
        self.total = n

    def outer(self, me: int) -> Steps:
        n = self.total
        yield from self.inner(me)
        self.total = n

    @process([7])
    def worker(self, me: int) -> Steps:
        yield from self.outer(me)

    @invariant
    def reads_outer(self) -> bool:
        return not self.worker[7].at("inner") or self.worker[7].local("helper n", int) == 0


class UnsavedPosition(Spec):
    @process
    def worker(self) -> Steps:
        for _ in range(2):
            for _ in range(5, 7):
                yield "inner"
                break

    @invariant
    def reads_outer(self) -> bool:
        return not self.worker.at("inner") or self.worker.local("for _", int) < 5
