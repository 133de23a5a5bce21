import math

from modelcheck import Spec, action, init, invariant, oneof, require

EDGES = [("a", "b"), ("b", "c"), ("c", "d"), ("b", "d")]
ROUTERS = sorted({r for edge in EDGES for r in edge})
DEST = "a"
LIMIT = 5


class Rip(Spec):
    """Distance vector routing without split horizon: a cut link makes a loop."""

    links: set[frozenset[str]] = {frozenset(e) for e in EDGES}
    dist = {r: 0 if r == DEST else math.inf for r in ROUTERS}
    via: dict[str, str] = {}

    def neighbours(self, r):
        return [n for n in ROUTERS if frozenset((r, n)) in self.links]

    @action(by="r")
    def hear(self, r: str, n: str):
        require(r in ROUTERS and r != DEST)
        require(n in self.neighbours(r))
        offer = self.dist[n] + 1
        if offer >= LIMIT:
            if self.via.get(r) == n:
                self.forget(r)
        elif offer < self.dist[r] or self.via.get(r) == n:
            self.dist[r], self.via[r] = offer, n

    def forget(self, r):
        self.dist[r] = math.inf
        self.via.pop(r)

    @action
    def cut(self):
        require(len(self.links) == len(EDGES))
        u, v = oneof(EDGES)
        self.links.remove(frozenset({u, v}))
        for x, y in [(u, v), (v, u)]:
            if self.via.get(x) == y:
                self.forget(x)

    def loops(self, r, seen=()):
        if r in seen:
            return True
        return r in self.via and self.loops(self.via[r], seen + (r,))

    @invariant
    def loop_free(self):
        return not any(map(self.loops, ROUTERS))
