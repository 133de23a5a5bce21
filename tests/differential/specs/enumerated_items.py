"""Enumerated items and the first best one: pairs that only a loop target unpacks."""

from __future__ import annotations

from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Ordered,
    Spec,
    action,
    cover,
    init,
    invariant,
    old,
    require,
    step_invariant,
)

Day = Annotated[int, Interval(ge=0, le=2)]


class Shop(Ordered, size=2):
    """A shop."""


class Offer(NamedTuple):
    """What a shop offers, and how long it lasts."""

    shop: Shop
    day: Day


class Market(Spec):
    """Offers come in, and one is taken: the one that lasts longest, or the shortest."""

    offers: Annotated[list[Offer], MaxLen(3)]
    best: Offer | None
    weight: Annotated[int, Interval(ge=0, le=12)]

    @init
    def start(self) -> None:
        self.offers = []
        self.best = None
        self.weight = 0

    @action
    def offer(self, shop: Shop, day: Day) -> None:
        require(len(self.offers) < 3)
        self.offers.append(Offer(shop, day))
        self.weight = 0
        for place, each in enumerate(self.offers, start=1):
            if place == 3 and each.day == 0:
                break
            self.weight += place * each.day

    @action
    def take_the_longest(self) -> None:
        require(len(self.offers) > 0)
        self.best = max(self.offers, key=lambda offer: offer.day)
        self.offers = [each for place, each in enumerate(self.offers) if place % 2 == 1]

    @action
    def take_the_shortest(self) -> None:
        late = [each for each in reversed(self.offers) if each.day > 0]
        self.best = min(late, default=None, key=lambda each: each.day)

    @invariant
    def places_are_numbered(self) -> bool:
        return all(self.offers[place] == each for place, each in enumerate(self.offers))

    @step_invariant
    def the_first_of_the_best_is_taken(self) -> bool:
        was = old(self).offers
        longest = max(was, default=None, key=lambda each: each.day)
        return self.best == old(self).best or self.best == longest

    @cover
    def the_last_is_best(self) -> bool:
        return any(place == 2 and each == self.best for place, each in enumerate(self.offers))
