from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, IntFlag
from typing import Any, Final, Literal, NamedTuple, NewType, Optional, TypeAlias, TypedDict

from modelcheck.lang import Ordered, Spec, action, init


class Color(IntFlag):
    """An enum of integers."""

    RED = 1


class Twice(Enum):
    """An enum with an alias."""

    A = 1
    B = 1


class Empty(Enum):
    """An enum without members."""


class Plain:
    """A class."""


class Info(TypedDict):
    """A dict with keys."""

    paid: bytes


class Row(NamedTuple):
    """A record with text."""

    text: bytes  # error: MC203


class Fuzzy(Enum):
    """An enum whose members are all equal."""

    LOW = 1
    HIGH = 2

    def __eq__(self, other: object) -> bool:  # error: MC203
        return True

    def __hash__(self) -> int:
        return 1


class Versioned(NamedTuple):
    """A record that is compared by one of its fields."""

    paid: bool
    again: bool

    def __eq__(self, other: object) -> bool:  # error: MC203
        return isinstance(other, Versioned) and self.paid == other.paid


class Backwards(Ordered, size=2):
    """A sort with an order of its own."""

    def __lt__(self, other: Backwards) -> bool:  # error: MC203
        return other > self


class Side(Enum):
    """A position."""

    LEFT = 1


Where: TypeAlias = Side


class Side(Enum):
    """Another class of the same name."""

    RIGHT = 1


Number = NewType("Number", bool)


@dataclass(eq=False, frozen=True)
class Order:
    """An order."""

    paid: bool


class Shop(Spec):
    """A field of each kind."""

    order: Order  # error: MC203
    name: bytes  # error: MC203
    share: float  # error: MC203
    bare: list  # reported once the others are fixed
    anything: Any
    choice: Literal[b"a", b"b"]  # error: MC203
    color: Color  # error: MC203
    twice: Twice  # error: MC203
    empty: Empty  # error: MC203
    plain: Plain  # error: MC203
    info: Info  # error: MC203
    row: Row
    side: Side
    where: Where  # error: MC203
    fuzzy: Fuzzy
    versioned: Versioned
    backwards: Backwards
    number: Number  # error: MC203
    constant: Final[bool]  # error: MC203
    table: dict[bool]  # error: MC203
    three: 3  # error: MC203
    some: set[bytes]  # error: MC203
    maybe: "bytes | None"  # error: MC203
    fine: Optional[bool]

    @init
    def start(self) -> None:
        self.order = Order(paid=False)
        self.fine = None

    @action
    def pay(self) -> None:
        local: bytes = 3  # error: MC203
