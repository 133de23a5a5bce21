"""Render a diagnostic for the page, at the line of the spec that was running."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import NO_SPAN, SourceFile, Span

TEXT_WIDTH: Final = 80


def located_text(
    diagnostic: Diagnostic, frames: Iterable[tuple[str, int]], sources: Sequence[SourceFile]
) -> str:
    """Render a diagnostic at the first of `frames` (file, line) that is in `sources`."""
    by_file = {_ascii(os.path.realpath(each.path)): each for each in sources}
    span = NO_SPAN
    for path, number in frames:
        if (source := by_file.get(_ascii(path))) is not None:
            line = source.line(number)
            indent = len(line) - len(line.lstrip())
            span = Span(source.path, number, indent + 1, number, len(line) + 1)
            break
    files = {each.path: each for each in sources}
    return render_diagnostics([replace(diagnostic, span=span)], files, TEXT_WIDTH)


def _ascii(path: str) -> bytes:
    """Escape a path as `faulthandler` does."""
    return path.encode("ascii", "backslashreplace")
