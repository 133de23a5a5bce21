"""Get the source text of an expression, on one line."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.printer.expressions import show_expr

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.expr import Expr
    from modelcheck.source.span import SourceFile

_MAX_CLAUSE_WIDTH: Final = 48


def source_text(expr: Expr, sources: Mapping[str, SourceFile]) -> str:
    """Return the source of `expr` on one line, or pretty-print it if it has no source."""
    span = expr.span
    source = sources.get(span.path)
    if source is None or not span.line:
        return show_expr(expr)
    lines = [source.line(number) for number in range(span.line, span.end_line + 1)]
    lines[-1] = lines[-1][: span.end_column - 1]
    lines[0] = lines[0][span.column - 1 :]
    return " ".join(" ".join(lines).split())


def truncate(text: str, width: int = _MAX_CLAUSE_WIDTH) -> str:
    """Cut `text` to at most `width` characters, ending in an ellipsis."""
    return text if len(text) <= width else f"{text[: width - 3].rstrip()}..."
