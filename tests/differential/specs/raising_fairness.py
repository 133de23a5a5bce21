"""A fairness predicate that raises on some steps, so that fairness is undetermined."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Spec,
    action,
    eventually,
    fair,
    final,
    implies,
    init,
    oneof,
    require,
    temporal,
)

Place = Annotated[int, Interval(ge=0, le=2)]
Side = Annotated[int, Interval(ge=1, le=2)]


class Unsure(Spec):
    """Somebody walks between two places, until a third is reached."""

    side: Side
    place: Place

    @init
    def start(self) -> None:
        self.side = oneof((1, 2))
        self.place = 0

    @action
    def walk(self) -> None:
        require(self.place < 2)
        self.place = 1 - self.place

    @action
    def arrive(self) -> None:
        require(self.place < 2)
        self.place = 2

    @final
    def is_there(self) -> bool:
        return self.place == 2

    @fair("weak")
    def arrives(self) -> bool:
        return self.place == 2 or 1 // (2 - self.side) > 1

    @temporal
    def gets_there(self, side: Side) -> Formula:
        return implies(lambda: self.side == side, eventually(lambda: self.place == 2))


class OnlyHere(Unsure):
    """No claim depends on the predicate that raises."""

    @temporal
    def gets_there(self, side: Side) -> Formula:
        return eventually(lambda: self.place <= side)
