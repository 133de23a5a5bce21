"""Claims that quantify over permutations and combinations of elements."""

from __future__ import annotations

from itertools import combinations, permutations

from modelcheck.lang import Ordered, Spec, Symmetric, action, cover, init, invariant, oneof, require


class Call(Symmetric, size=3):
    """A call that begins and returns."""


class Rank(Ordered, size=3):
    """An ordered sort."""


class InAnyOrder(Spec):
    """Calls come before others, and ranks are taken two at a time."""

    before: dict[Call, set[Call]]
    taken: set[tuple[Rank, Rank]]
    fast: bool

    @init
    def start(self) -> None:
        self.before = {c: set() for c in Call}
        self.taken = set()
        self.fast = oneof(bool)

    @action
    def follow(self, a: Call, b: Call) -> None:
        require(a != b)
        self.before[b].add(a)

    @action
    def take(self) -> None:
        require(len(self.taken) < 2)
        self.taken.add(oneof(combinations(Rank, 2)))

    @invariant
    def some_order_explains_all(self) -> bool:
        """Violated: two calls may each precede the other."""
        return any(self.explains(order) for order in permutations(Call))

    def explains(self, order: tuple[Call, Call, Call]) -> bool:
        first, second, third = order
        after = self.before[first] & {second, third} == frozenset()
        return after and third not in self.before[second]

    @invariant
    def pairs_rise(self) -> bool:
        return all(a < b for a, b in self.taken)

    @cover
    def chain(self) -> bool:
        return any(b in self.before[c] and a in self.before[b] for a, b, c in permutations(Call, 3))

    @cover
    def each_rank_is_taken(self) -> bool:
        return all(any(r in pair for pair in self.taken) for r in Rank)
