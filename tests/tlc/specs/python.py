"""Integer division and list slicing, where Python's semantics differ from TLA+'s."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import Ordered, Spec, action, final, init, invariant, oneof, require

DIVIDEND: Final[int] = 5
DIVISOR: Final[int] = 3


class Rank(Ordered, size=3):
    """A list element."""


class Quotient(NamedTuple):
    """A quotient and a remainder."""

    whole: Annotated[int, Interval(ge=-5, le=5)]
    rest: Annotated[int, Interval(ge=-2, le=2)]


class Division(Spec):
    """The remainder has the sign of the divisor."""

    n: Annotated[int, Interval(ge=-DIVIDEND, le=DIVIDEND)]
    by: Annotated[int, Interval(ge=-DIVISOR, le=DIVISOR)]
    result: Quotient | None

    @init
    def start(self) -> None:
        """Any numbers."""
        self.n = oneof(range(-DIVIDEND, DIVIDEND + 1))
        self.by = oneof([d for d in range(-DIVISOR, DIVISOR + 1) if d != 0])
        self.result = None

    @action
    def divide(self) -> None:
        """Divide them."""
        require(self.result is None)
        self.result = Quotient(self.n // self.by, self.n % self.by)

    @final
    def done(self) -> bool:
        """They are divided."""
        return self.result is not None

    @invariant
    def is_whole(self) -> bool:
        """Quotient and remainder reconstruct the dividend."""
        return self.result is None or self.result.whole * self.by + self.result.rest == self.n

    @invariant
    def sign_of_the_divisor(self) -> bool:
        """The remainder lies between 0 and the divisor."""
        return (
            self.result is None
            or 0 <= self.result.rest < self.by
            or self.by < self.result.rest <= 0
        )


class Cuts(Spec):
    """Slices follow Python's rules."""

    line: Annotated[list[Rank], MaxLen(3)]
    cut: Annotated[list[Rank], MaxLen(3)]
    at: Annotated[int, Interval(ge=-4, le=4)]

    @init
    def start(self) -> None:
        """The line is full."""
        self.line = list(Rank)
        self.cut = []
        self.at = 0

    @action
    def cut_at(self, n: Annotated[int, Interval(ge=-4, le=4)]) -> None:
        """Take the first `n` elements, or all but the last `-n` if it is negative."""
        self.cut = self.line[:n]
        self.at = n

    @invariant
    def as_long_as_python_says(self) -> bool:
        """The slice's length is clamped to the list."""
        return len(self.cut) == (min(self.at, 3) if self.at >= 0 else max(3 + self.at, 0))

    @invariant
    def from_the_start(self, n: Annotated[int, Interval(ge=0, le=2)]) -> bool:
        """The slice is a prefix of the list."""
        return n >= len(self.cut) or (
            self.cut[n] == self.line[n] and self.cut.index(self.line[n]) == n
        )
