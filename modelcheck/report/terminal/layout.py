"""Two-column layout of labeled rows, and the render options (width, color)."""

from __future__ import annotations

import textwrap
from dataclasses import dataclass, replace

from modelcheck.report.terminal.style import Style, Styler, no_color

_HEADLINE_WIDTH = 80
_LABEL_WIDTH = 11
_MAX_LABEL_WIDTH = 14


@dataclass(frozen=True)
class RenderOptions:
    """The width, colors and level of detail of a text report.

    Traces are shown for the covers in `selected`. `is_full` disables the elision of long traces.
    """

    width: int = 100
    paint: Styler = no_color
    selected: frozenset[str] = frozenset()
    is_full: bool = False

    def for_file(self) -> RenderOptions:
        """Return these options with the default width and without color."""
        return replace(self, width=RenderOptions.width, paint=RenderOptions.paint)


class LabeledRows:
    """A two-column layout with labels on the left."""

    def __init__(self, options: RenderOptions) -> None:
        self._options = options
        self._rows: list[tuple[str, str, Style | None]] = []

    def add(self, label: str, text: str, style: Style | None = None) -> None:
        """Add a row; an empty label continues the previous one."""
        self._rows.append((label, text, style))

    def headline(self, label: str, text: str, location: str, style: Style) -> None:
        """Add a row with a right-aligned source location."""
        gap = max(
            2, min(_HEADLINE_WIDTH, self._options.width) - _LABEL_WIDTH - len(text) - len(location)
        )
        self.add(label, f"{text}{' ' * gap}{location}" if location else text, style)

    def add_lines(self, label: str, lines: list[str], style: Style | None = None) -> None:
        """Add a row per line; only the first has the label."""
        for number, line in enumerate(lines):
            self.add("" if number else label, line, None if number else style)

    def add_wrapped(self, label: str, text: str, style: Style | None = None) -> None:
        """Add `text`, word-wrapped; empty text adds no row."""
        lines = textwrap.wrap(text, self.text_width, break_long_words=False, break_on_hyphens=False)
        self.add_lines(label, lines, style)

    @property
    def text_width(self) -> int:
        """The width available to the right column."""
        return self._options.width - _MAX_LABEL_WIDTH

    def text(self) -> str:
        """Return the aligned rows."""
        width = max([_LABEL_WIDTH, *(len(label) + 2 for label, _, _ in self._rows)])
        paint = self._options.paint
        return "\n".join(
            f"{paint(label, style) if style else label}{' ' * (width - len(label))}{text}".rstrip()
            for label, text, style in self._rows
        )
