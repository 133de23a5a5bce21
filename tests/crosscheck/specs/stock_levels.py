"""Shelves that are emptied and refilled: both claims are violated (12)."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Ordered,
    Spec,
    action,
    constraint,
    init,
    invariant,
    old,
    require,
    step_invariant,
    variant,
)


class Shelf(Ordered, size=2):
    pass


class Stock(Spec):
    items: dict[Shelf, Annotated[int, Interval(ge=0, le=3)]]

    @init
    def start(self) -> None:
        self.items = {s: 3 for s in Shelf}

    @action
    def sell(self, s: Shelf) -> None:
        require(self.items[s] > 0)
        self.items[s] -= 1

    @action
    def refill(self, s: Shelf) -> None:
        require(self.items[s] == 0)
        self.items[s] = 3

    @invariant
    def never_sold_out(self) -> bool:
        return any(self.items[s] > 0 for s in Shelf)

    @step_invariant
    def only_falls(self, s: Shelf) -> bool:
        return self.items[s] <= old(self).items[s]


@variant(breaks=("never_sold_out", "only_falls"))
class SellingInOrder(Stock):
    @constraint
    def in_order(self) -> bool:
        """A shelf is sold from only while the earlier ones are full."""
        before = old(self).items
        return all(
            self.items[s] >= before[s] or before[t] == 3 for s in Shelf for t in Shelf if t < s
        )
