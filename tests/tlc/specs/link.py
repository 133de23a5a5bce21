"""Alternating bits over a lossy link: each is retransmitted until it arrives."""

from __future__ import annotations

from typing import Annotated, TypeAlias

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Spec,
    action,
    all_of,
    always,
    eventually,
    init,
    require,
    temporal,
    variant,
)

Bit: TypeAlias = Annotated[int, Interval(ge=0, le=1)]


class FairLink(Spec):
    """A bit that is sent infinitely often arrives."""

    sent: Bit
    link: Bit | None
    received: Bit

    @init
    def start(self) -> None:
        """The first bit is not sent yet."""
        self.sent = 0
        self.link = None
        self.received = 1

    @action(fair="weak")
    def send(self) -> None:
        """The bit is sent, perhaps not for the first time."""
        require(self.sent != self.received and self.link is None)
        self.link = self.sent

    @action
    def lose(self) -> None:
        """The link loses the bit."""
        require(self.link is not None)
        self.link = None

    @action(fair="strong")
    def receive(self) -> None:
        """The bit arrives."""
        if self.link is None:
            require(False)
        self.received = self.link
        self.link = None

    @action(fair="weak")
    def go_on(self) -> None:
        """The sender knows that the bit has arrived, and takes the other one."""
        require(self.sent == self.received)
        self.sent = 1 - self.sent

    @temporal
    def arrives(self) -> Formula:
        """Both bits arrive infinitely often."""
        return all_of(
            always(eventually(lambda: self.received == 0)),
            always(eventually(lambda: self.received == 1)),
        )


@variant(breaks="arrives")
class LosesAll(FairLink):
    """The link may lose every bit."""

    @action(fair="weak")
    def receive(self) -> None:
        """The bit arrives."""
        super().receive()
