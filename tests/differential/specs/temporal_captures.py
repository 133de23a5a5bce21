"""Temporal claims whose propositions capture values of every width, and read steps."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final, NamedTuple

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    all_of,
    always,
    any_of,
    eventually,
    happened,
    implies,
    init,
    leads_to,
    old,
    require,
    temporal,
)

Level = Annotated[int, Interval(ge=0, le=3)]
Large = Annotated[int, Interval(ge=0, le=4_000_000_000)]


class Cup(Symmetric, size=2):
    """A cup."""


class Marks(NamedTuple):
    """A record wider than one machine word."""

    low: Large
    middle: Large
    high: Large


FIRST: Final = Marks(1, 2, 3_999_999_999)
LAST: Final = Marks(2, 3, 3)


class Cups(Spec):
    """Two cups are filled, and emptied when they are full."""

    level: dict[Cup, Level]

    @init
    def empty(self) -> None:
        self.level = {c: 0 for c in Cup}

    @action(fair="weak")
    def fill(self, c: Cup) -> None:
        require(self.level[c] < 3)
        self.level[c] += 1

    @action
    def drink(self, c: Cup) -> None:
        require(self.level[c] == 3)
        self.level[c] = 0

    def gets(self, c: Cup, least: int) -> Formula:
        return eventually(lambda: self.level[c] >= least)

    def passes(self, c: Cup, marks: Marks) -> Formula:
        return eventually(lambda: self.level[c] == marks.high or marks.low > marks.middle)

    def is_among(self, c: Cup, levels: frozenset[Level]) -> Formula:
        return always(eventually(lambda: self.level[c] in levels))

    @temporal
    def each_gets_some(self) -> Formula:
        """The same proposition, over different cups and amounts."""
        return all_of(*(self.gets(c, n) for c in Cup for n in range(3)))

    @temporal
    def passes_the_last_mark(self, c: Cup) -> Formula:
        return self.passes(c, LAST)

    @temporal
    def passes_the_first_mark(self, c: Cup) -> Formula:
        """Violated: no cup holds that much."""
        return self.passes(c, FIRST)

    @temporal
    def passes_any_mark(self, c: Cup) -> Formula:
        return any_of(*(self.passes(c, marks) for marks in (FIRST, LAST)))

    @temporal
    def is_low_again_and_again(self, c: Cup) -> Formula:
        """Violated: drinking is not fair."""
        return self.is_among(c, frozenset({0, 1}))

    @temporal
    def is_filled_after_a_drink(self, c: Cup, d: Cup) -> Formula:
        """Mixes step predicates and state predicates."""
        return leads_to(lambda: happened(self.drink, c), lambda: self.level[d] > 0)

    @temporal
    def rises_at_first(self, c: Cup) -> Formula:
        """Violated: another cup may be filled first."""
        return implies(lambda: self.level[c] == 0, always(lambda: old(self).level[c] < 1))


class Colour(Enum):
    """An enum with more members than `Place`."""

    RED = 0
    BLUE = 1
    GREEN = 2


class Place(Enum):
    """Where a lamp may be."""

    HERE = 0
    THERE = 1


class Lamp(Spec):
    """A green lamp, whose proposition binds a place under the name of the claim's colour."""

    colour: Colour
    places: set[Place]

    @init
    def hang(self) -> None:
        self.colour = Colour.GREEN
        self.places = {Place.HERE}

    @action
    def carry(self) -> None:
        self.places = {Place.THERE}

    @temporal
    def never(self, c: Colour) -> Formula:
        return always(lambda: self.colour != c and all(c in Place for c in self.places))
