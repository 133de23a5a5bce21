"""A server receives questions, and answers or forgets them."""

from __future__ import annotations

from enum import Enum

from modelcheck.lang import (
    Formula,
    Spec,
    action,
    always,
    eventually,
    implies,
    init,
    require,
    temporal,
    variant,
)


class Status(Enum):
    """The server's state."""

    EMPTY = "empty"
    ASKED = "asked"
    ANSWERED = "answered"


class FairServer(Spec):
    """Infinitely many questions get infinitely many answers."""

    status: Status

    @init
    def start(self) -> None:
        """Nobody has asked."""
        self.status = Status.EMPTY

    @action
    def ask(self) -> None:
        """A question comes."""
        require(self.status != Status.ASKED)
        self.status = Status.ASKED

    @action(fair="strong")
    def answer(self) -> None:
        """It is answered."""
        require(self.status == Status.ASKED)
        self.status = Status.ANSWERED

    @action
    def forget(self) -> None:
        """It is forgotten."""
        require(self.status == Status.ASKED)
        self.status = Status.EMPTY

    @temporal
    def answers(self) -> Formula:
        """If questions arrive infinitely often, so do answers."""
        return implies(
            always(eventually(lambda: self.status == Status.ASKED)),
            always(eventually(lambda: self.status == Status.ANSWERED)),
        )


@variant(breaks="answers")
class ForgetfulServer(FairServer):
    """Every question may be forgotten."""

    @action(fair="weak")
    def ask(self) -> None:
        """A question comes."""
        super().ask()

    @action(fair="weak")
    def answer(self) -> None:
        """It is answered."""
        super().answer()
