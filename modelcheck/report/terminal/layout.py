"""Two-column layout of labeled rows, and the render options (width, color)."""

from __future__ import annotations

import textwrap
from dataclasses import dataclass, replace

from modelcheck.report.terminal.style import Style, Styler, no_color

_HEADLINE_WIDTH = 80
_LABEL_WIDTH = 11
_WIDE_LABEL = 14


@dataclass(frozen=True)
class RenderOptions:
    """What a report is written on: how wide it is, whether it has colour, and what it has room for.

    The runs to the covers in `asked` are shown; long runs have all their steps if it `is_full`.
    """

    width: int = 100
    paint: Styler = no_color
    asked: frozenset[str] = frozenset()
    is_full: bool = False

    def in_file(self) -> RenderOptions:
        """Give the same for a file, which is as wide as any and has no colour."""
        return replace(self, width=RenderOptions.width, paint=RenderOptions.paint)


class LabeledRows:
    """Lines under labels that stand in a column of their own."""

    def __init__(self, page: RenderOptions) -> None:
        """Begin without lines."""
        self._page = page
        self._rows: list[tuple[str, str, Style | None]] = []

    def add(self, label: str, text: str, tone: Style | None = None) -> None:
        """Add a line; with an empty label it continues what is above."""
        self._rows.append((label, text, tone))

    def headline(self, label: str, text: str, place: str, tone: Style) -> None:
        """Add a line with a place at its right."""
        gap = max(2, min(_HEADLINE_WIDTH, self._page.width) - _LABEL_WIDTH - len(text) - len(place))
        self.add(label, f"{text}{' ' * gap}{place}" if place else text, tone)

    def block(self, label: str, lines: list[str], tone: Style | None = None) -> None:
        """Add lines of which the first has the label."""
        for number, line in enumerate(lines):
            self.add("" if number else label, line, None if number else tone)

    def wrapped(self, label: str, text: str, tone: Style | None = None) -> None:
        """Add a text, on as many lines as it needs."""
        lines = textwrap.wrap(text, self.room, break_long_words=False, break_on_hyphens=False)
        self.block(label, lines, tone)

    @property
    def room(self) -> int:
        """How wide a line may be."""
        return self._page.width - _WIDE_LABEL

    def text(self) -> str:
        """Give the lines, aligned."""
        width = max([_LABEL_WIDTH, *(len(label) + 2 for label, _, _ in self._rows)])
        paint = self._page.paint
        return "\n".join(
            f"{paint(label, tone) if tone else label}{' ' * (width - len(label))}{text}".rstrip()
            for label, text, tone in self._rows
        )
