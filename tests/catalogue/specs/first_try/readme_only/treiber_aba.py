# Lock-free stack with node reuse: the ABA problem.
from dataclasses import dataclass, field

from modelcheck import Spec, action, init, invariant, require

NIL = -1
NODES = 3


@dataclass
class Thread:
    pc: str = "start"
    old: int = NIL
    new: int = NIL
    owned: list = field(default_factory=list)

    def reset(self):
        self.pc = "start"
        self.old = self.new = NIL


class Treiber(Spec):
    top: int
    next: list[int]
    threads: list[Thread]

    @init
    def setup(self):
        self.top = 0
        self.next = list(range(1, NODES)) + [NIL]
        self.threads = [Thread(), Thread()]

    @action(by="t")
    def pop_read(self, t: int):
        require(0 <= t < len(self.threads))
        th = self.threads[t]
        require(th.pc == "start" and self.top != NIL and len(th.owned) < 2 - t)
        th.old, th.new, th.pc = self.top, self.next[self.top], "cas"

    @action(by="t")
    def pop_cas(self, t: int):
        require(0 <= t < len(self.threads))
        th = self.threads[t]
        require(th.pc == "cas")
        if self.top == th.old:
            self.top = th.new
            th.owned.append(th.old)
        th.reset()

    @action(by="t")
    def push(self, t: int):
        require(0 <= t < len(self.threads))
        th = self.threads[t]
        require(th.pc == "start" and th.owned)
        node = th.owned.pop(0)
        self.next[node] = self.top
        self.top = node

    def reachable(self):
        seen = set()
        node = self.top
        while node != NIL and node not in seen:
            seen.add(node)
            node = self.next[node]
        return seen

    @invariant
    def owned_nodes_are_off_the_stack(self):
        return all(self.reachable().isdisjoint(th.owned) for th in self.threads)
