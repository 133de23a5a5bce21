"""ANSI colors for terminal output."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from typing import Final, TypeAlias


class Style(Enum):
    """What a piece of text means, and the codes of a terminal that say so."""

    GOOD = "32"
    BAD = "1;31"
    OPEN = "33"
    QUIET = "2"


ANSI_ESCAPES: Final = frozenset(f"\x1b[{each}m" for each in ("0", *(tone.value for tone in Style)))
"""What begins a tone on a terminal, and what ends it."""

Styler: TypeAlias = Callable[[str, Style], str]
"""Gives a text in a tone."""


def no_color(text: str, tone: Style) -> str:  # noqa: ARG001  # one of the two paints
    """Give the text as it is."""
    return text


def ansi_color(text: str, tone: Style) -> str:
    """Give the text in the colour and weight of its tone, for a terminal."""
    return f"\x1b[{tone.value}m{text}\x1b[0m" if text else text
