"""An oven heats up, and stays as hot as it can be until it is opened."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Spec,
    action,
    always,
    eventually,
    init,
    require,
    temporal,
    variant,
)


class OpenedOven(Spec):
    """Somebody opens the oven when it is hot."""

    heat: Annotated[int, Interval(ge=0, le=2)]

    @init
    def start(self) -> None:
        """The oven is cold."""
        self.heat = 0

    @action(fair="weak")
    def warm(self) -> None:
        """The oven heats up; once it is hot, this is a stuttering step."""
        self.heat = min(self.heat + 1, 2)

    @action(fair="weak")
    def open(self) -> None:
        """The hot oven is opened."""
        require(self.heat == 2)
        self.heat = 0

    @temporal
    def cools(self) -> Formula:
        """The oven is infinitely often not hot."""
        return always(eventually(lambda: self.heat < 2))


@variant(breaks="cools")
class ClosedOven(OpenedOven):
    """A behaviour may end with a hot oven: stuttering steps do not satisfy fairness."""

    @action(fair="strong")
    def warm(self) -> None:
        """The oven heats up."""
        super().warm()

    @action
    def open(self) -> None:
        """The hot oven is opened."""
        super().open()
