"""A die is shaken and thrown repeatedly."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Spec,
    action,
    always,
    eventually,
    fair,
    happened,
    init,
    oneof,
    require,
    temporal,
    variant,
)


class FairDie(Spec):
    """A six eventually comes up."""

    face: Annotated[int, Interval(ge=1, le=6)]
    shaken: bool

    @init
    def start(self) -> None:
        """The die shows a one."""
        self.face = 1
        self.shaken = False

    @action(fair="weak")
    def shake(self) -> None:
        """The die is taken up."""
        require(not self.shaken)
        self.shaken = True

    @action
    def throw(self) -> None:
        """The die shows any face."""
        require(self.shaken)
        self.shaken = False
        self.face = oneof(range(1, 7))

    @fair("strong")
    def sixes(self) -> bool:
        """Fairness on a subset of one action's steps."""
        return happened(self.throw) and self.face == 6

    @temporal
    def six(self) -> Formula:
        """The die shows a six infinitely often."""
        return always(eventually(lambda: self.face == 6))


@variant(breaks="six")
class FairToThrows(FairDie):
    """The die is thrown forever, and need not show a six."""

    @fair("strong")
    def sixes(self) -> bool:
        """All throws."""
        return happened(self.throw)


@variant(breaks="six")
class WeaklyFairDie(FairDie):
    """Throwing a six is not continuously enabled, so weak fairness does not force it."""

    @action(fair="weak")
    def throw(self) -> None:
        """The die shows any face."""
        super().throw()

    @fair("weak")
    def sixes(self) -> bool:
        """Some of the throws."""
        return happened(self.throw) and self.face == 6
