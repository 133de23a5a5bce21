from __future__ import annotations

from collections import Counter
from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Map,
    Spec,
    Symmetric,
    action,
    init,
    oneof,
    require,
    subsets,
    the,
)


class Node(Symmetric, size=2):
    """Nodes."""


class Message(NamedTuple):
    """A record."""

    to: set[Node]  # error: MC204
    route: list[Node]  # error: MC204


class Views(Spec):
    """Nodes agree on membership."""

    first: set[set[Node]]  # error: MC204
    second: dict[frozenset[set[Node]], bool]  # error: MC204
    third: dict[set[Node], bool]  # error: MC204
    fourth: Map[Node, set[Node]]  # error: MC204
    fifth: set[dict[Node, bool]]  # error: MC204
    sixth: Counter[set[Node]]  # error: MC204
    seventh: set[list[Node]]  # error: MC204
    message: Message
    views: set[frozenset[Node]]
    rows: Annotated[list[set[Node]], MaxLen(2)]
    table: dict[frozenset[Node], bool]
    bag: Annotated[Counter[frozenset[Node]], Interval(le=2)]

    @init
    def start(self) -> None:
        self.views = set()
        self.rows = []
        self.table = {}
        self.bag = Counter()

    @action
    def propose(self, n: Node) -> None:
        self.views = {{n}}  # error: MC204
        table = {[n]: 1}  # error: MC204
        self.views.add(frozenset({n: 1 for n in table}))
        sets = {set() | {m} for m in Node}  # error: MC204
        other = {{n}: 1 for n in Node}  # error: MC204
        third = set([[n], [n]])  # error: MC204

    @action
    def look(self, n: Node) -> None:
        """Values that are looked up or deduplicated must also be hashable."""
        first = {n} in self.table  # error: MC204
        second = {n} in self.table.keys()  # error: MC204
        third = {n} in self.bag  # error: MC204
        fourth = self.views.isdisjoint(self.rows)  # error: MC204
        fifth = self.views.issuperset(self.rows)  # error: MC204
        sixth = len(subsets(self.rows))  # error: MC204
        seventh = len(the(self.rows))  # error: MC204
        eighth = oneof(self.rows)  # error: MC204
        require({n} in self.views)
