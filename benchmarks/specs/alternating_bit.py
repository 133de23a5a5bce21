"""The alternating bit protocol over fair-loss FIFO links.

Source: K. A. Bartlett, R. A. Scantlebury and P. T. Wilkinson, "A note on reliable full-duplex
transmission over half-duplex links", 1969.

Assumptions: a message that is sent infinitely often eventually arrives; links do not reorder.
"""

from __future__ import annotations

from typing import Annotated, Final, TypeAlias

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Formula,
    Spec,
    action,
    all_of,
    always,
    eventually,
    init,
    oneof,
    require,
    temporal,
)

ROOM: Final[int] = 24
"""The capacity of each link, in messages."""

Bit: TypeAlias = Annotated[int, Interval(ge=0, le=1)]
Link: TypeAlias = Annotated[list[Bit], MaxLen(ROOM)]


class AlternatingBit(Spec):
    """The sender retransmits each message until its bit is acknowledged."""

    sending: Bit
    awaited: Bit
    there: Link
    back: Link

    @init
    def start(self) -> None:
        """No message has been sent."""
        self.sending = 0
        self.awaited = 0
        self.there = []
        self.back = []

    @action(fair="weak")
    def send(self) -> None:
        """The sender transmits or retransmits the current message."""
        require(len(self.there) < ROOM)
        self.there.append(self.sending)

    @action(fair="strong")
    def receive(self) -> None:
        """The receiver gets a message, possibly a duplicate, and acknowledges its bit."""
        require(len(self.there) > 0 and len(self.back) < ROOM)
        self.awaited = 1 - self.there[0]
        self.back.append(self.there[0])
        self.there.pop(0)

    @action(fair="strong")
    def hear(self) -> None:
        """The sender gets an acknowledgement, and advances if it is for the current message."""
        require(len(self.back) > 0)
        self.sending = 1 - self.back[0]
        self.back.pop(0)

    @action
    def lose_message(self) -> None:
        """A message is lost."""
        require(len(self.there) > 0)
        self.there.pop(oneof(range(len(self.there))))

    @action
    def lose_answer(self) -> None:
        """An acknowledgement is lost."""
        require(len(self.back) > 0)
        self.back.pop(oneof(range(len(self.back))))

    @temporal
    def goes_on(self) -> Formula:
        """New messages are received infinitely often."""
        return all_of(
            always(eventually(lambda: self.awaited == 0)),
            always(eventually(lambda: self.awaited == 1)),
        )
