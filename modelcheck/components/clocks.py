"""Time that passes in steps."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.lang import Component, action, require


class Clock(Component):
    """A discrete clock that all processes share. `now` counts from 0 to `last`, and stops there.

    To bound the field, redeclare it in a subclass: `now: Annotated[int, Interval(ge=0, le=LAST)]`.
    """

    last: int
    may_pass: Callable[[int], bool]
    tick: Callable[[int], None]
    now: int

    def __init__(
        self, last: int, may_pass: Callable[[int], bool], tick: Callable[[int], None]
    ) -> None:
        """Start at time 0.

        `may_pass(now)` returns whether time may advance, or something must happen first.
        `tick(now)` is called with the new time.
        """
        self.last = last
        self.may_pass = may_pass
        self.tick = tick
        self.now = 0

    @action(fair="weak")
    def advance(self) -> None:
        """Time goes on."""
        require(self.now < self.last and self.may_pass(self.now))
        self.now += 1
        self.tick(self.now)
