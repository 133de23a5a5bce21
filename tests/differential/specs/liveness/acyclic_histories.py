"""Protocols without a cycle, whose histories promise each form of "eventually"."""

from modelcheck import Spec, Symmetric, action, final, init, require
from modelcheck.guarantees import BroadcastHistory, ConsensusHistory


class Node(Symmetric, size=2): ...


PROMISES = ("validity", "agreement", "uniform_agreement")


class Crashes(Spec):
    """One node may crash, once."""

    down: frozenset[Node] = frozenset()
    has_crashed: bool = False

    def is_up(self, p: Node) -> bool:
        return p not in self.down

    @action(fault=True)
    def crash(self, p: Node) -> None:
        require(not self.has_crashed)
        self.down, self.has_crashed = frozenset({p}), True

    @final
    def anywhere(self) -> bool:
        return True


class Broadcast(Crashes):
    said: frozenset[Node] = frozenset()
    wire: frozenset[tuple[Node, Node]] = frozenset()

    @init
    def begin(self) -> None:
        self.history = BroadcastHistory[Node, Node](Node, promises=PROMISES, is_correct=self.is_up)

    @action
    def speak(self, p: Node) -> None:
        require(p not in self.said)
        self.said |= {p}
        self.history.broadcast(p, p)
        self.wire |= {(p, q) for q in Node}

    @action(fair="weak")
    def hear(self, p: Node, q: Node) -> None:
        require((p, q) in self.wire and q not in self.down)
        self.wire -= {(p, q)}
        self.history.deliver(q, p)


class OpenGroup(Broadcast):
    @init
    def begin(self) -> None:
        self.history = BroadcastHistory[Node, Node](
            Node, promises=PROMISES, is_correct=self.is_up, open_group=True
        )

    @action
    def speak(self, p: Node) -> None:
        require(p not in self.said)
        self.said |= {p}
        self.history.submit(p, p)
        self.wire |= {(p, q) for q in Node}


class Recovery(Broadcast):
    @init
    def begin(self) -> None:
        self.history = BroadcastHistory[Node, Node](
            Node, promises=PROMISES, is_correct=self.is_up, recovers=True
        )

    @action
    def recover(self) -> None:
        self.down = frozenset()


class Consensus(Crashes):
    decided: frozenset[Node] = frozenset()

    @init
    def begin(self) -> None:
        self.history = ConsensusHistory[Node, bool](
            Node, promises=("termination",), is_correct=self.is_up, recovers=True
        )

    @action
    def recover(self) -> None:
        self.down = frozenset()

    @action(fair="weak")
    def decide(self, p: Node) -> None:
        require(p not in self.decided and p not in self.down)
        self.decided |= {p}
        self.history.decide(p, True)
