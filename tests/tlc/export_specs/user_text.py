r"""Counts the calls of serve(*args), (*) and *), in C:\users\u, with Größe and 名前.

====
---- MODULE Other ----
"""

# ruff: noqa: PLC2401, N802  # these names are what is tested

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, Symmetric, action, fail, init, invariant, refines

LOW: Final[int] = -1
"""Below (* zero."""


class S(Symmetric, size=2):
    """Has the name of a parameter of `Min`."""


class Größe(Ordered, size=2): ...


class Farbe(Enum):
    GRÜN = 1
    Next = 2


class Light(Enum):
    Next = 1


class Stück(NamedTuple):
    größe: Größe
    IF: bool


class Päckchen(NamedTuple):
    WF_x: S


class Integers(Spec):
    """Ends with a star *"""

    ENABLED: Größe

    @init
    def start(self) -> None:
        self.ENABLED = min(Größe)

    @action
    def grow(self) -> None:
        self.ENABLED = max(Größe)


class Naturals(Spec):
    """(* Opens a comment."""

    zähler: Annotated[int, Interval(ge=LOW, le=3)]
    """Ends one: *) ===="""
    a: Farbe | Light
    Loop: Stück | Päckchen | Farbe
    WF_size: Größe | Annotated[int, Interval(ge=1, le=2)]

    @init
    def start(self) -> None:
        self.zähler = LOW
        self.a = Farbe.Next
        self.Loop = Farbe.GRÜN
        self.WF_size = 1

    @action
    def zählen(self, _s: S) -> None:
        r"""(* ==== \u"""
        if self.zähler == 3:
            fail('`say` "stop" \\ (* größer')
        self.zähler += 1
        self.a = Light.Next if self.zähler == 1 else Farbe.Next
        self.Loop = Stück(sorted(Größe)[1], True) if self.zähler == 0 else Päckchen(_s)
        self.WF_size = 2 if self.zähler == 0 else max(Größe)

    @invariant
    def PROPERTY(self) -> bool:
        return self.zähler < 2 or self.a != Farbe.Next

    @refines(Integers)
    def grows(self, to: Integers) -> None:
        to.ENABLED = max(Größe) if self.zähler > 0 else min(Größe)
