"""Replace a span of source text and return the changed lines."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.source.span import SourceFile, Span


def text_at(source: SourceFile, span: Span) -> str:
    """Give the text that stands at a place."""
    first, *others = source.lines[span.line - 1 : span.end_line]
    if not others:
        return first[span.column - 1 : span.end_column - 1]
    return "\n".join([first[span.column - 1 :], *others[:-1], others[-1][: span.end_column - 1]])


def diff_lines(source: SourceFile, span: Span, text: str) -> tuple[list[str], list[str]]:
    """Give the lines that `span` is in, as they are and with `text` in its place."""
    lines = list(source.lines[span.line - 1 : span.end_line])
    before, after = lines[0][: span.column - 1], lines[-1][span.end_column - 1 :]
    return lines, f"{before}{text}{after}".split("\n")


def apply_edit(source: SourceFile, span: Span, text: str) -> str:
    """Give the whole text with `text` in place of what is at `span`."""
    _, lines = diff_lines(source, span, text)
    return "\n".join([*source.lines[: span.line - 1], *lines, *source.lines[span.end_line :]])
