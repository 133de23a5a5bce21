"""Tuples as values: in sets, as keys, compared, chosen, unpacked, and in constants."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple, TypeVar

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Map,
    Ordered,
    Spec,
    Symmetric,
    action,
    cover,
    init,
    invariant,
    old,
    oneof,
    require,
    step_invariant,
)

A = TypeVar("A")
B = TypeVar("B")
Level = Annotated[int, Interval(ge=0, le=2)]


class Node(Symmetric, size=2):
    """A graph node."""


class Rank(Ordered, size=3):
    """An ordered sort."""


class Offer(NamedTuple):
    """A level and who offers it."""

    pair: tuple[Level, Rank]
    to: Node | None


LOW, MIDDLE, HIGH = Rank
LOWEST: Final = (0, LOW)
EDGES: Final = ((LOW, MIDDLE), (MIDDLE, HIGH), (HIGH, LOW))
NEXT: Final = Map({LOW: (MIDDLE, 1), MIDDLE: (HIGH, 2), HIGH: (LOW, 0)})


def turned(pair: tuple[A, B]) -> tuple[B, A]:
    """Swap the two items."""
    first, second = pair
    return second, first


class Pairs(Spec):
    """Offers go around a ring, and links come and go."""

    links: set[tuple[Node, Node]]
    weight: dict[tuple[Rank, bool], Level]
    best: tuple[Level, Rank] | None
    offers: set[Offer]
    log: Annotated[list[tuple[Rank, tuple[bool, Level]]], MaxLen(2)]

    @init
    def start(self) -> None:
        self.links = set()
        self.weight = {(r, up): 0 for r in Rank for up in (True, False)}
        self.best = None
        self.offers = set()
        self.log = []

    @action
    def link(self, a: Node, b: Node) -> None:
        require(turned((a, b)) not in self.links)
        self.links.add((a, b))

    @action
    def cut(self, pair: tuple[Node, Node]) -> None:
        require(pair in self.links)
        self.links.remove(pair)
        for a, b in self.links:
            self.offers.discard(Offer((0, LOW), a if a == b else b))

    @action
    def offer(self) -> None:
        edge = oneof(EDGES)
        require(edge[0] < edge[1] and len(self.offers) < 1)
        after, level = NEXT[edge[-1]]
        self.offers.add(Offer((level, after), None))
        self.weight[after, level > 1] = level

    @action
    def choose(self) -> None:
        require(len(self.offers) > 0)
        best = max(each.pair for each in self.offers)
        if self.best is None or best > self.best:
            self.best = best
        if len(self.log) < 2:
            self.log.append((best[1], (best >= (1, LOW), best[0])))

    @action
    def settle(self, r: Rank) -> None:
        match (self.best, r):
            case ((level, owner), _) if owner == r:
                self.best = max(oneof([(0, r), (0, LOW)]), (0, LOW))
                self.weight[r, True] = level
            case (None, Rank()):
                require(self.weight[r, False] > 0)
                self.weight[r, False] = 0
            case _:
                require(False)

    @action
    def forget(self) -> None:
        """Nested unpacking, with an unread target that has no inferred type."""
        require(len(self.log) == 2)
        (first, (_, level)), (_, (late, _)) = self.log[0], self.log[1]
        for (_, up), weight in self.weight.items():
            if up == late and weight > 0:
                self.offers.discard(Offer((level, first), None))
        for _, _, rank in {(up, level, r) for r, (up, level) in self.log}:
            self.offers.discard(Offer((0, rank), None))
        for key, weight in self.weight.items():
            self.weight[key] = min(weight, 1)
        level, first = LOWEST
        self.best = LOWEST if self.best != LOWEST and (level, first) == LOWEST else None
        self.log = []

    @invariant
    def links_go_one_way(self) -> bool:
        return all((b, a) not in self.links or a == b for a, b in self.links)

    @invariant
    def best_is_low(self) -> bool:
        """Violated."""
        return self.best is None or self.best < (2, LOW) or (self.best[1], 0) == (LOW, 1)

    @step_invariant
    def log_grows(self) -> bool:
        return (len(old(self).log), 0) <= (len(self.log), 1)

    @cover
    def is_logged(self) -> bool:
        return (LOW, (False, 0)) in self.log
