"""Zipped lists, and dicts built from keys."""

from __future__ import annotations

from typing import Annotated, Final

from annotated_types import Interval, MaxLen

from modelcheck.lang import Ordered, Spec, action, cover, init, invariant, require

Small = Annotated[int, Interval(ge=0, le=1)]


class Rank(Ordered, size=2):
    """An ordered sort."""


WEIGHTS: Final = (1, 2)


class SideBySide(Spec):
    """Two lists grow, and are compared position by position."""

    left: Annotated[list[Small], MaxLen(2)]
    right: Annotated[list[Rank], MaxLen(2)]
    pairs: Annotated[list[tuple[Small, Rank]], MaxLen(2)]
    spare: Annotated[list[Small], MaxLen(2)] | None
    total: dict[Rank, Annotated[int, Interval(ge=0, le=8)]]

    @init
    def start(self) -> None:
        self.left = []
        self.right = []
        self.pairs = []
        self.spare = None
        self.total = dict.fromkeys(Rank, 0)

    @action
    def put_left(self, n: Small) -> None:
        require(len(self.left) < 2)
        self.left.append(n)

    @action
    def put_right(self, r: Rank) -> None:
        require(len(self.right) < 2)
        self.right.append(r)

    @action
    def join(self) -> None:
        self.pairs = list(zip(self.left, self.right, strict=False))

    @action
    def join_all(self) -> None:
        for _, r in zip(self.left, self.right, strict=True):
            self.total[r] = 0

    @action
    def keep(self, r: Rank | None) -> None:
        if r is not None:
            for n in self.left:
                if all(r > min(Rank) for r in self.right):
                    self.total[r] = n  # which the comprehension's `r` leaves as it was shown to be
        elif self.spare is None:
            self.spare = self.left.copy()
        else:
            self.left = [min(self.spare, key=lambda n: 1 - n, default=0)]
            self.spare = None

    @action
    def cut(self) -> None:
        for i, n in enumerate(self.left):
            if n == 0:
                self.left = self.left[:i]

    @action
    def add(self) -> None:
        self.total = dict.fromkeys(Rank, 0)
        for weight, n, r in zip(WEIGHTS, self.left, self.right, strict=False):
            self.total[r] += weight * n

    @invariant
    def totals_are_small(self) -> bool:
        """Violated."""
        return all(total < 3 for total in self.total.values())

    @invariant
    def pairs_stay(self) -> bool:
        return all(each in self.left for each, _ in self.pairs)

    @cover
    def is_full(self) -> bool:
        return len(self.pairs) == 2 and self.pairs[0] > self.pairs[1]
