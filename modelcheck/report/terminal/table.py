"""Borderless text tables with aligned columns."""

from __future__ import annotations

import re
from itertools import zip_longest
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

_ANSI_ESCAPE: Final = re.compile(r"\x1b\[[\d;]*m")


def table_lines(rows: Iterable[Sequence[str]], alignments: Sequence[str]) -> list[str]:
    """Return the aligned rows without trailing spaces; a cell may span several lines.

    Requires: at least one row, and `left` or `right` in `alignments` for each column.
    """
    cells = [[each.split("\n") for each in row] for row in rows]
    widths = [
        max(_display_width(line) for cell in column for line in cell)
        for column in zip(*cells, strict=True)
    ]
    return [
        "  ".join(map(_pad_cell, line, widths, alignments)).rstrip()
        for row in cells
        for line in zip_longest(*row, fillvalue="")
    ]


def _pad_cell(text: str, width: int, alignment: str) -> str:
    space = " " * (width - _display_width(text))
    return f"{space}{text}" if alignment == "right" else f"{text}{space}"


def _display_width(text: str) -> int:
    """Return the number of terminal columns that `text` occupies, ignoring ANSI escapes."""
    visible = _ANSI_ESCAPE.sub("", text) if "\x1b" in text else text
    if visible.isascii():
        return len(visible)

    from wcwidth import wcswidth  # slow to import

    width = wcswidth(visible)
    return len(visible) if width < 0 else width
