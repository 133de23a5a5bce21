"""Markdown report for `mc classify`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.classification.matrix import cell_text, legend, matrices, matrix_notes
from modelcheck.report.markdown.markup import code_span, escape, markdown_table

if TYPE_CHECKING:
    from modelcheck.report.classification.matrix import Matrix
    from modelcheck.report.classification.result import Classification


def classification_markdown(result: Classification) -> str:
    """Return the matrices, their legend and the notes; the same specs give the same text."""
    items = [f"{code_span(symbol)}: {escape(meaning)}" for symbol, meaning in legend(result)]
    items += map(escape, matrix_notes(result))
    return "\n\n".join([*map(_table, matrices(result)), "\n".join(f"- {each}" for each in items)])


def _table(matrix: Matrix) -> str:
    header = ["spec", *(escape(each.replace("_", " ")) for each in matrix.columns), "result"]
    rows = (
        [code_span(each.label), *map(cell_text, each.row.guarantees), escape(each.name)]
        for each in matrix.rows
    )
    return markdown_table(header, rows)
