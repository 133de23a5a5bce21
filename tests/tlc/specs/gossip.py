"""Nodes tell each other the largest number that they know."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    action,
    always,
    eventually,
    fair,
    final,
    happened,
    init,
    oneof,
    require,
    temporal,
    variant,
)


class Node(Ordered, size=3):
    """A node that knows a number."""


class FairGossip(Spec):
    """All nodes eventually agree."""

    known: dict[Node, Annotated[int, Interval(ge=0, le=2)]]

    @init
    def start(self) -> None:
        """Each node knows any number."""
        self.known = {n: oneof(range(3)) for n in Node}

    @action
    def tell(self, n: Node, m: Node) -> None:
        """A node tells another one a larger number."""
        require(self.known[n] > self.known[m])
        self.known[m] = self.known[n]

    @fair("weak")
    def tells(self, n: Node, m: Node) -> bool:
        """Each node tells each other one."""
        return happened(self.tell, n, m)

    @final
    def is_same(self) -> bool:
        """All know the same."""
        return all(self.known[n] == self.known[m] for n in Node for m in Node)

    @temporal
    def agree(self) -> Formula:
        """Eventually they always agree."""
        return eventually(always(self.is_same))


@variant(breaks="agree")
class OneIsSilent(FairGossip):
    """The first node may know more than the others forever."""

    @fair("weak")
    def tells(self, n: Node, m: Node) -> bool:
        """Each node but the first tells each other one."""
        return n != min(Node) and happened(self.tell, n, m)
