"""Two doors lead from the hall to the yard, and one of them to the street as well."""

from __future__ import annotations

from enum import Enum

from modelcheck.lang import (
    Formula,
    Spec,
    action,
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


class Place(Enum):
    """A location."""

    HALL = "hall"
    YARD = "yard"
    STREET = "street"


class FairToTheStreet(Spec):
    """A step to the street that is enabled infinitely often is eventually taken."""

    at: Place

    @init
    def start(self) -> None:
        """All begins in the hall."""
        self.at = Place.HALL

    @action
    def front(self) -> None:
        """The front door leads to the yard or to the street."""
        require(self.at == Place.HALL)
        self.at = oneof([Place.YARD, Place.STREET])

    @action
    def side(self) -> None:
        """The side door leads to the yard."""
        require(self.at == Place.HALL)
        self.at = Place.YARD

    @action(fair="weak")
    def back(self) -> None:
        """Nobody stays in the yard."""
        require(self.at == Place.YARD)
        self.at = Place.HALL

    @fair("strong")
    def goes_out(self) -> bool:
        """The steps to the street."""
        return happened(self.front) and self.at == Place.STREET

    @final
    def gone(self) -> bool:
        """Nobody comes back from the street."""
        return self.at == Place.STREET

    @temporal
    def outside(self) -> Formula:
        """Somebody gets to the street."""
        return eventually(lambda: self.at == Place.STREET)


@variant(breaks="outside")
class FairToTheFrontDoor(FairToTheStreet):
    """A step to the yard counts as a front-door step, whichever action took it."""

    @fair("strong")
    def goes_out(self) -> bool:
        """All steps through the front door."""
        return happened(self.front)
