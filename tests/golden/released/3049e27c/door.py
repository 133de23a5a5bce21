"""`Literal` strings and integers and tabulated strings, for every number of guests."""

from enum import Enum
from typing import Annotated, Literal

from annotated_types import Interval

from modelcheck import Spec, Symmetric, action, invariant, require


class Guest(Symmetric, size=2): ...


class Light(Enum):
    RED = 1
    GREEN = 2


class Door(Spec):
    inside: set[Guest] = set()
    badge: dict[Guest, Literal["none", "day"]] = {g: "none" for g in Guest}
    mode: Literal["open", "closed"] = "open"
    light: Light = Light.GREEN
    floor: Annotated[int, Interval(ge=0, le=2)] = 0
    speed: Literal[1, 2] = 1
    sign: str = "OPEN"

    @action
    def enter(self, g: Guest) -> None:
        require(self.mode == "open")
        self.inside.add(g)
        self.badge[g] = "day"

    @action
    def switch(self, mode: Literal["open", "closed"], speed: Literal[1, 2]) -> None:
        self.mode, self.speed = mode, speed
        self.light = Light.GREEN if mode == "open" else Light.RED
        self.sign = self.mode.upper()

    @action
    def climb(self) -> None:
        require(self.floor < 2)
        self.floor += 1
        self.sign = f"floor {self.floor}"

    @invariant
    def badged(self, g: Guest) -> bool:
        return g not in self.inside or self.badge[g] == "day"

    @invariant
    def red_when_closed(self) -> bool:
        return (self.light.name == "RED") == (self.mode == "closed")


class Overflowing(Door):
    """`evaluation` is violated, but not by a string."""

    @action
    def jump(self) -> None:
        self.floor += 2


class Published(Door):
    """A `str` flows into a `Literal` field, and only a lemma shows that it fits."""

    status: str = "day"

    @action
    def publish(self, g: Guest) -> None:
        self.badge[g] = self.status

    @invariant(lemma=True)
    def is_day(self) -> bool:
        return self.status == "day"
