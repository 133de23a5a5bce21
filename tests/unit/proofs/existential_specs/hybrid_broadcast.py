"""Reliable broadcast with Byzantine, symmetric, omission and crash faults (Widder and Schmid)."""
# ruff: noqa: RUF012  # a spec copies the defaults of its fields

from typing import Final

from modelcheck import (
    Spec,
    Symmetric,
    action,
    assume,
    init,
    invariant,
    oneof,
    require,
    subsets,
    variant,
)

BYZANTINE: Final[int] = 1
SYMMETRIC: Final[int] = 0
OMISSION: Final[int] = 0
CRASH: Final[int] = 0


class Node(Symmetric, size=4): ...


class HybridBroadcast(Spec):
    """An honest node accepts only if some honest node was asked to broadcast."""

    byzantine: set[Node]
    symmetric: set[Node]
    omitting: set[Node]
    crashing: set[Node]
    asked: set[Node]
    sent: set[tuple[Node, Node]] = set()
    heard: dict[Node, set[Node]] = {n: set() for n in Node}
    accepted: set[Node] = set()

    @init
    def start(self) -> None:
        self.byzantine = set(oneof(subsets(Node, max=BYZANTINE)))
        self.symmetric = set(oneof(subsets(Node, max=SYMMETRIC)))
        self.omitting = set(oneof(subsets(Node, max=OMISSION)))
        self.crashing = set(oneof(subsets(Node, max=CRASH)))
        self.asked = set(oneof(subsets(Node)))

    @assume
    def not_negative(self) -> bool:
        return BYZANTINE >= 0 and SYMMETRIC >= 0 and OMISSION >= 0 and CRASH >= 0

    @assume
    def resilience(self) -> bool:
        return len(Node) > 3 * BYZANTINE + 2 * SYMMETRIC + 2 * OMISSION + CRASH

    def is_honest(self, n: Node) -> bool:
        return n not in self.byzantine and n not in self.symmetric

    def should_relay(self, n: Node) -> bool:
        return len(self.heard[n]) > BYZANTINE + SYMMETRIC

    def echo(self, n: Node) -> None:
        if n in self.omitting:
            reached = oneof(subsets(Node))
            self.sent |= {(n, to) for to in reached}
        elif n not in self.crashing or oneof((True, False)):
            self.sent |= {(n, to) for to in Node}

    @action
    def begin(self, n: Node) -> None:
        require(n in self.asked)
        self.echo(n)

    @action
    def receive(self, n: Node, sender: Node) -> None:
        require((sender, n) in self.sent)
        self.heard[n].add(sender)
        if len(self.heard[n]) >= len(Node) - BYZANTINE - SYMMETRIC - OMISSION - CRASH:
            self.accepted.add(n)
        if self.should_relay(n):
            self.echo(n)

    @action
    def lie_to_all(self, n: Node) -> None:
        require(n in self.symmetric)
        self.sent |= {(n, to) for to in Node}

    @action
    def lie(self, n: Node, to: Node) -> None:
        require(n in self.byzantine)
        self.sent.add((n, to))

    @action
    def corrupt(self, n: Node) -> None:
        require(not self.is_honest(n))
        self.heard[n] = set(oneof(subsets(Node)))
        self.accepted.add(n)

    @invariant
    def unforgeability(self) -> bool:
        return not any(self.is_honest(n) for n in self.accepted) or any(
            self.is_honest(n) for n in self.asked
        )


@variant(breaks=("unforgeability",))
class BrokenHybridBroadcast(HybridBroadcast):
    def should_relay(self, n: Node) -> bool:
        return len(self.heard[n]) >= BYZANTINE + SYMMETRIC
