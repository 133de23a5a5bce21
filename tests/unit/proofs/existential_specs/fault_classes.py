"""A union of four sets is no larger than their sizes together."""
# ruff: noqa: RUF012  # a spec copies the defaults of its fields

from modelcheck import Spec, Symmetric, action, invariant


class Node(Symmetric, size=2): ...


class FaultClasses(Spec):
    a: set[Node] = set()
    b: set[Node] = set()
    c: set[Node] = set()
    d: set[Node] = set()

    @action
    def fail(self, n: Node) -> None:
        self.d.add(n)

    def union_size(self) -> int:
        return len(self.a | self.b | self.c | self.d)

    @invariant
    def within_all(self) -> bool:
        return self.union_size() <= len(self.a) + len(self.b) + len(self.c) + len(self.d)

    @invariant
    def within_three(self) -> bool:
        return self.union_size() <= len(self.a) + len(self.b) + len(self.c)
