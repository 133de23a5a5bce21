"""ANSI colors for terminal output."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from typing import Final, TypeAlias


class Style(Enum):
    """A semantic text style; the value is its ANSI SGR code."""

    GOOD = "32"
    BAD = "1;31"
    OPEN = "33"
    QUIET = "2"


ANSI_ESCAPES: Final = frozenset(
    f"\x1b[{each}m" for each in ("0", *(style.value for style in Style))
)
"""The escape sequences that start and reset the styles."""

Styler: TypeAlias = Callable[[str, Style], str]
"""Applies a style to a text."""


def no_color(text: str, style: Style) -> str:  # noqa: ARG001  # a `Styler`
    """Return the text unchanged."""
    return text


def ansi_color(text: str, style: Style) -> str:
    """Wrap the text in the ANSI escapes of `style`."""
    return f"\x1b[{style.value}m{text}\x1b[0m" if text else text
