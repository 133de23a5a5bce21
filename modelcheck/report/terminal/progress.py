"""A progress line on stderr, redrawn in place."""

from __future__ import annotations

from typing import TextIO

_DELAY_S = 1.0


class ProgressLine:
    """A status line that is redrawn in place, and only if `stream` is a terminal."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._drawn_width = 0
        self._enabled = stream.isatty()

    def show_statistics(
        self, *, distinct: int, generated: int, frontier: int, depth: int, seconds: float
    ) -> None:
        """Show the search statistics, once the search has run for a second."""
        if not self._enabled or seconds < _DELAY_S:
            return
        self.show_text(
            f"{distinct:,} states, {frontier:,} in the frontier, "
            f"{generated / seconds:,.0f} generated/s, depth {depth}, {seconds:.0f} s"
        )

    def show_text(self, line: str) -> None:
        """Replace the current line with `line`."""
        if not self._enabled:
            return
        self._write(f"\r{line.ljust(self._drawn_width)}")
        self._drawn_width = len(line)

    def clear(self) -> None:
        """Erase the line."""
        if self._drawn_width:
            self._write(f"\r{' ' * self._drawn_width}\r")
            self._drawn_width = 0

    def _write(self, text: str) -> None:
        try:
            self._stream.write(text)
            self._stream.flush()
        except OSError:  # The terminal is gone; continue without it.
            self._enabled = False
