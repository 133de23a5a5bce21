"""G. L. Peterson, "Myths about the mutual exclusion problem", 1981."""

from __future__ import annotations

from enum import Enum

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    action,
    fair,
    happened,
    init,
    leads_to,
    require,
    temporal,
    the,
    variant,
)


class Process(Ordered, size=2):
    """A process that competes for the critical section."""


class Place(Enum):
    """The program counter."""

    OUTSIDE = "outside"
    ASKING = "asking"
    WAITING = "waiting"
    INSIDE = "inside"


def other(p: Process) -> Process:
    """The other process."""
    return the(q for q in Process if q != p)


class PoliteProcesses(Spec):
    """A waiting process yields the turn."""

    place: dict[Process, Place]
    turn: Process

    @init
    def start(self) -> None:
        """Both are outside."""
        self.place = {p: Place.OUTSIDE for p in Process}
        self.turn = min(Process)

    @action
    def ask(self, p: Process) -> None:
        """A process requests the critical section."""
        require(self.place[p] == Place.OUTSIDE)
        self.place[p] = Place.ASKING

    @action
    def wait(self, p: Process) -> None:
        """It sets the turn, and waits."""
        require(self.place[p] == Place.ASKING)
        self.place[p] = Place.WAITING
        self.turn = other(p)

    @action
    def enter(self, p: Process) -> None:
        """It enters if the other process is outside or has yielded."""
        require(self.place[p] == Place.WAITING)
        require(self.place[other(p)] == Place.OUTSIDE or self.turn == p)
        self.place[p] = Place.INSIDE

    @action
    def leave(self, p: Process) -> None:
        """It leaves the critical section."""
        require(self.place[p] == Place.INSIDE)
        self.place[p] = Place.OUTSIDE

    @fair("weak")
    def goes_on(self, p: Process) -> bool:
        """The steps of a process after its request."""
        return happened(self.wait, p) or happened(self.enter, p) or happened(self.leave, p)

    @temporal
    def gets_in(self, p: Process) -> Formula:
        """A waiting process eventually enters."""
        return leads_to(
            lambda: self.place[p] == Place.WAITING, lambda: self.place[p] == Place.INSIDE
        )


@variant(breaks="gets_in")
class RudeProcesses(PoliteProcesses):
    """A waiting process takes the turn, and may overtake forever."""

    @action
    def wait(self, p: Process) -> None:
        """It takes the turn, and waits."""
        require(self.place[p] == Place.ASKING)
        self.place[p] = Place.WAITING
        self.turn = p


@variant(breaks=())
class RudeButLucky(RudeProcesses):
    """Entering is strongly fair."""

    @action(fair="strong")
    def enter(self, p: Process) -> None:
        """It enters the critical section."""
        super().enter(p)
