"""More than F witnesses include a correct one."""

from typing import Final

from modelcheck import (
    Spec,
    Symmetric,
    action,
    assume,
    final,
    init,
    invariant,
    oneof,
    require,
    subsets,
)

F: Final[int] = 1


class Node(Symmetric, size=3): ...


class Alarm(Spec):
    faulty: set[Node]
    saw_fire: set[Node]
    witnesses: dict[Node, set[Node]]
    alarmed: set[Node]

    @init
    def start(self) -> None:
        self.faulty = set(oneof(subsets(Node, max=F)))
        self.saw_fire = set(oneof(subsets(Node)))
        self.witnesses = {p: set() for p in Node}
        self.alarmed = set()

    @assume
    def not_negative(self) -> bool:
        return F >= 0

    @action
    def report(self, p: Node, to: Node) -> None:
        require(p in self.saw_fire or p in self.faulty or p in self.alarmed)
        self.witnesses[to].add(p)
        if len(self.witnesses[to]) > F:
            self.alarmed.add(to)

    @final
    def finished(self) -> bool:
        return True

    @invariant
    def no_false_alarm(self) -> bool:
        return any(p not in self.faulty for p in self.saw_fire) or not self.alarmed
