"""A timer runs down, and may be set again until it is locked."""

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
    require,
    temporal,
    variant,
)


class FairTimer(Spec):
    """The timer eventually expires."""

    left: Annotated[int, Interval(ge=0, le=3)]
    locked: bool

    @init
    def start(self) -> None:
        """The timer is full."""
        self.left = 3
        self.locked = False

    @action(fair="weak")
    def tick(self) -> None:
        """Time goes by."""
        require(self.left > 0)
        self.left -= 1

    @action
    def set_again(self) -> None:
        """Reset the timer; this stutters if it is already full."""
        require(not self.locked)
        self.left = 3

    @action(fair="weak")
    def lock(self) -> None:
        """Forbid further resets; locking twice stutters."""
        self.locked = True

    @temporal
    def runs_down(self) -> Formula:
        """Eventually the timer stays at zero."""
        return eventually(always(lambda: self.left == 0))


@variant(breaks="runs_down")
class NeverLocked(FairTimer):
    """The timer is reset forever."""

    @action
    def lock(self) -> None:
        """The timer cannot be set any more."""
        super().lock()


@variant(breaks="runs_down")
class Unfair(FairTimer):
    """Without fairness, a behaviour may stutter forever."""

    @action
    def tick(self) -> None:
        """Time goes by."""
        super().tick()

    @action
    def lock(self) -> None:
        """The timer cannot be set any more."""
        super().lock()


@variant(breaks="runs_down")
class GoesOn(Unfair):
    """A behaviour may not stutter forever, but may reset the timer forever."""

    @fair("weak")
    def goes_on(self) -> bool:
        """Every step."""
        return happened()
