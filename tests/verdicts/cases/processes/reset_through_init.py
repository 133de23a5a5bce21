"""A loop keeps its list when the `__init__` of a dataclass gives the field another."""

from dataclasses import dataclass, field

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 4


@dataclass
class Node:
    items: list[int] = field(default_factory=list)


class Example(Spec):
    node: Node = Node([1, 2])
    has_crashed: bool = False
    is_stale_send: bool = False

    @action
    def monitor(self) -> None:
        if self.is_lagging() and not self.has_crashed and self.sender.at("send"):
            self.has_crashed = True
            self.node.__init__([])

    @process
    def sender(self) -> Steps:
        for _item in self.node.items:
            self.is_stale_send |= self.has_crashed
            yield "send"

    @invariant
    def no_send_after_crash(self) -> bool:
        return not self.is_stale_send

    sent: int = 0
    acked: int = 0

    @action
    def send(self) -> None:
        require(self.sent < LIMIT)
        self.sent += 1

    @action
    def ack(self) -> None:
        require(self.acked < self.sent)
        self.acked += 1

    def is_lagging(self) -> bool:
        """True in few states; in all of them if LIMIT is 0."""
        return self.sent == LIMIT * 3 // 4 and self.acked == LIMIT // 8

    @final
    def may_rest(self) -> bool:
        return True
