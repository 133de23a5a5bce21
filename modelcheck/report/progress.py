"""A progress line on stderr, redrawn in place; long work also writes to logs."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import TextIO

from modelcheck.host import heartbeat
from modelcheck.source.quoting import format_size

_DELAY_S = 1.0


class ProgressLine:
    """A status line that is redrawn in place on a terminal, and otherwise logged every 30 s."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._drawn_width = 0
        self._enabled = stream.isatty()
        self._is_pipe = stream is sys.stderr and not self._enabled
        self._logged_s = 0.0
        self.prefix = ""
        """What a terminal shows in front of any status."""
        self.set_status("running")

    def show_statistics(
        self, *, distinct: int, generated: int, frontier: int, depth: int, seconds: float
    ) -> None:
        """Show the search statistics, once the search has run for a second."""
        if seconds >= _DELAY_S:
            self.show_or_log(
                f"{distinct:,} states, {frontier:,} in the frontier, "
                f"{generated / seconds:,.0f} generated/s, depth {depth}",
                seconds,
            )

    def show_sharded_search(
        self,
        *,
        distinct: int,
        generated: int,
        depth: int,
        seconds: float,
        memory_bytes: int | None,
        disk_bytes: int | None,
        checkpoint_age_s: float | None,
    ) -> None:
        """Show the statistics and resources.

        `generated` counts only the states of the last `seconds`.
        """
        if seconds < self._logged_s:  # The next search has begun.
            self._logged_s = 0.0
        if seconds < _DELAY_S:
            return
        parts = [f"{distinct:,} states", f"{_format_rate(generated / seconds)} generated/s"]
        parts.append(f"depth {depth}")
        sizes = (("memory", memory_bytes), ("disk", disk_bytes))
        parts += [f"{format_size(size)} {name}" for name, size in sizes if size is not None]
        if checkpoint_age_s is not None:
            parts.append(f"checkpoint {checkpoint_age_s:.0f} s ago")
        self.show_or_log(", ".join(parts), seconds)

    def show_or_log(self, text: str, seconds: float) -> None:
        """Show `text` with the time; without a terminal, log it once in each interval."""
        line = f"{text}, {seconds:.0f} s"
        if self._enabled:
            self.show_text(self._fit(self.prefix + line))
        elif not self.set_status(text) and seconds >= self._logged_s + heartbeat.INTERVAL_S:
            self._logged_s = seconds - seconds % heartbeat.INTERVAL_S
            self._write(f"progress: {line}\n")

    def set_status(self, text: str | None) -> bool:
        """Have a supervisor log `text` until further notice; return whether this is a pipe."""
        if self._is_pipe:
            heartbeat.set_status(text)
        return self._is_pipe

    def _fit(self, line: str) -> str:
        """Shorten `line` to the terminal's width, because a wrapped line cannot be redrawn."""
        width = 0
        with suppress(OSError, ValueError):
            width = os.get_terminal_size(self._stream.fileno()).columns
        if not width or len(line) < width:
            return line
        return line.replace(" generated/s", "/s").replace("checkpoint", "saved")[: width - 1]

    def show_text(self, line: str) -> None:
        """Replace the current line with `line`."""
        if not self._enabled:
            self.set_status(line)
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


def _format_rate(rate: float) -> str:
    return f"{rate / 1e6:,.1f}M" if rate >= 1e6 else f"{rate:,.0f}"  # noqa: PLR2004  # a million
