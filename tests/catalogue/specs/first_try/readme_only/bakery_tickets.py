"""Lamport's bakery, with the `choosing` flags left out."""
from modelcheck import Spec, action, final, invariant, require

N = 3


class Bakery(Spec):
    number: list[int] = [0] * N
    seen_max: list[int] = [0] * N
    pc: list[str] = ["idle"] * N

    def others(self, i):
        return (j for j in range(N) if j != i)

    @action(by="i")
    def read_numbers(self, i: int):
        require(0 <= i < N and self.pc[i] == "idle")
        self.seen_max[i] = max(self.number)
        self.pc[i] = "choosing"

    @action(by="i")
    def take_ticket(self, i: int):
        require(0 <= i < N and self.pc[i] == "choosing")
        self.number[i], self.seen_max[i] = self.seen_max[i] + 1, 0
        self.pc[i] = "waiting"

    @action(by="i")
    def enter(self, i: int):
        require(0 <= i < N and self.pc[i] == "waiting")
        for j in self.others(i):
            if self.number[j]:
                require((self.number[i], i) < (self.number[j], j))
        self.pc[i] = "critical"

    @action(by="i")
    def leave(self, i: int):
        require(0 <= i < N and self.pc[i] == "critical")
        self.number[i] = 0
        self.pc[i] = "done"

    @invariant
    def mutex(self):
        return self.pc.count("critical") < 2

    @final
    def served(self):
        return set(self.pc) == {"done"}
