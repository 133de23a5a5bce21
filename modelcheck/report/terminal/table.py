"""Borderless text tables with aligned columns."""

from __future__ import annotations

import re
from itertools import zip_longest
from typing import TYPE_CHECKING, Final

from wcwidth import wcswidth

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

_ANSI_ESCAPE: Final = re.compile(r"\x1b\[[\d;]*m")


def table_lines(rows: Iterable[Sequence[str]], sides: Sequence[str]) -> list[str]:
    """Give rows as lines without spaces at their ends; a cell of several lines makes several.

    Requires: a side for each column, `left` or `right`; there is a row.
    """
    cells = [[each.split("\n") for each in row] for row in rows]
    widths = [
        max(_width(line) for cell in column for line in cell) for column in zip(*cells, strict=True)
    ]
    return [
        "  ".join(map(_padded, line, widths, sides)).rstrip()
        for row in cells
        for line in zip_longest(*row, fillvalue="")
    ]


def _padded(text: str, width: int, side: str) -> str:
    space = " " * (width - _width(text))
    return f"{space}{text}" if side == "right" else f"{text}{space}"


def _width(text: str) -> int:
    """Give how many columns a text takes, colours aside."""
    seen = _ANSI_ESCAPE.sub("", text) if "\x1b" in text else text
    if seen.isascii():
        return len(seen)

    width = wcswidth(seen)
    return len(seen) if width < 0 else width
