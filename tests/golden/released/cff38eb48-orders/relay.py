"""A symmetric sort, with a temporal claim that holds, one that does not and one that is vacuous."""

from modelcheck import Spec, Symmetric, action, eventually, final, leads_to, require, temporal


class Node(Symmetric, size=3): ...


class Relay(Spec):
    hops: dict[Node, int] = {}
    best: int = 0

    @action(fair="weak")
    def report(self, node: Node, hops: int) -> None:
        require(hops in range(1, 3) and node not in self.hops)
        self.hops[node] = hops
        self.best = self.hops[min(self.hops, key=lambda each: self.hops[each])]

    @final
    def is_done(self) -> bool:
        return len(self.hops) == len(Node)

    @temporal
    def all_report(self):
        return eventually(lambda: len(self.hops) == len(Node))

    @temporal
    def is_direct(self):
        return eventually(lambda: self.best == 1)

    @temporal
    def recovers(self):
        return leads_to(lambda: self.best == 3, lambda: self.best == 1)
