"""Replace a span of source text and return the changed lines."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.source.span import SourceFile, Span


def text_at(source: SourceFile, span: Span) -> str:
    """Return the source text of `span`."""
    first, *others = source.lines[span.line - 1 : span.end_line]
    if not others:
        return first[span.column - 1 : span.end_column - 1]
    return "\n".join([first[span.column - 1 :], *others[:-1], others[-1][: span.end_column - 1]])


def diff_lines(source: SourceFile, span: Span, text: str) -> tuple[list[str], list[str]]:
    """Return the lines that `span` touches, before and after replacing it with `text`."""
    lines = list(source.lines[span.line - 1 : span.end_line])
    before, after = lines[0][: span.column - 1], lines[-1][span.end_column - 1 :]
    return lines, f"{before}{text}{after}".split("\n")


def apply_edit(source: SourceFile, span: Span, text: str) -> str:
    """Return the file's contents with `span` replaced by `text`."""
    _, lines = diff_lines(source, span, text)
    return "\n".join([*source.lines[: span.line - 1], *lines, *source.lines[span.end_line :]])
