from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, init, invariant


class Place(Ordered, size=3):
    """Positions in a ring."""


class Ring(Spec):
    """A token circles the ring several times."""

    at: Place
    rounds: Annotated[int, Interval(ge=0, le=3)]
    busy: bool

    @init
    def start(self) -> None:
        self.at = min(Place)
        self.rounds = 0
        self.busy = False

    @action
    def work(self) -> None:
        self.busy = not self.busy

    @action
    def move(self) -> None:
        assert self.rounds < 3
        self.rounds += 1
        assert self.rounds < 3, "too many rounds"

    @invariant
    def fine(self) -> bool:
        assert self.rounds < 3  # error: MC131
        return self.said()  # error: MC131

    def said(self) -> bool:
        assert self.busy, "it is idle"
        return True
