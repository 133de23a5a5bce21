"""Render a diagnostic for the page, and find the line and the action that were running."""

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
    span = NO_SPAN
    for path, number in frames:
        if (source := _find_source(path, sources)) is not None:
            line = source.line(number)
            indent = len(line) - len(line.lstrip())
            span = Span(source.path, number, indent + 1, number, len(line) + 1)
            break
    files = {each.path: each for each in sources}
    return render_diagnostics([replace(diagnostic, span=span)], files, TEXT_WIDTH)


def running_actions(
    frames: Iterable[tuple[str, str]], sources: Sequence[SourceFile], actions: Iterable[str]
) -> list[str]:
    """Return those of `actions` whose method is in one of `frames` (file, function)."""
    names = {name for path, name in frames if _find_source(path, sources) is not None}
    return [each for each in actions if each.rpartition(".")[2] in names]


def _find_source(path: str, sources: Sequence[SourceFile]) -> SourceFile | None:
    return next((e for e in sources if _ascii(os.path.realpath(e.path)) == _ascii(path)), None)


def _ascii(path: str) -> bytes:
    """Escape a path as `faulthandler` does."""
    return path.encode("ascii", "backslashreplace")
