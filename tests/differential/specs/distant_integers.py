"""Widely spaced integers: choices among them, and collection literals of them."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, cover, init, invariant, oneof


class Track(Spec):
    """A player takes a step on a round track, jumps, or goes back."""

    place: Annotated[int, Interval(ge=-2, le=99_999)]
    jumps: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.place = oneof([50_000, 0, 50_000])
        self.jumps = 0

    @action
    def move(self) -> None:
        step = oneof((9_000, -1, 1))
        if self.place in (0, 99_999, -2) or self.jumps == 3:
            step = 0
        self.place = self.place + step
        self.jumps = min(3, self.jumps + 1)

    @invariant
    def never_there(self) -> bool:
        return self.place not in {100_001, 100_002, -3}

    @cover
    def jumped(self) -> bool:
        return self.place in [59_000, 59_001]
