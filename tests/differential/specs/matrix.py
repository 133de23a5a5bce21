"""Dicts keyed by pairs, written in order-independent loops."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, Symmetric, action, init, invariant, require

Cost = Annotated[int, Interval(ge=0, le=1)]


class Node(Symmetric, size=2):
    """A graph node."""


class Matrix(Spec):
    """Links have a cost in each direction."""

    links: set[tuple[Node, Node]]
    cost: dict[tuple[Node, Node], Cost]
    back: dict[tuple[Node, Node], Cost]

    @init
    def start(self) -> None:
        self.links = set()
        self.cost = {}
        self.back = {}

    @action
    def link(self, a: Node, b: Node, cost: Cost) -> None:
        require(len(self.links) < 2)
        self.links.add((a, b))
        self.cost[a, b] = cost

    @action
    def turn(self) -> None:
        self.back = {(b, a): cost for (a, b), cost in self.cost.items()}

    @action
    def close(self) -> None:
        for a, b in self.links:
            self.back[b, a] = 1 - self.back.get((b, a), 0)

    @action
    def fill(self) -> None:
        for a in Node:
            for b in Node:
                self.back[a, b] = self.cost.get((b, a), 0)
                if a != b:
                    self.links.discard((b, a))

    @invariant
    def costs_differ(self) -> bool:
        """Violated."""
        return self.back != self.cost or len(self.links) < 2
