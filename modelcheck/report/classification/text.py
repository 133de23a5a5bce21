"""Text report for `mc classify`: a list of verdicts for one history, else a matrix."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.report.classification.matrix import (
    cell_text,
    labeled_rows,
    legend,
    length_text,
    matrices,
    matrix_notes,
    missing_notes,
    row_notes,
)
from modelcheck.report.classification.result import GuaranteeVerdict
from modelcheck.report.terminal.layout import LabeledRows, wrap_words
from modelcheck.report.terminal.style import Style
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.report.classification.matrix import LabeledRow, Matrix
    from modelcheck.report.classification.result import Classification, Row
    from modelcheck.report.terminal.layout import RenderOptions

_STYLES: Final = {
    GuaranteeVerdict.HOLDS: Style.GOOD,
    GuaranteeVerdict.WITHIN: Style.GOOD,
    GuaranteeVerdict.VIOLATED: Style.BAD,
    GuaranteeVerdict.VACUOUS: Style.OPEN,
    GuaranteeVerdict.INCONCLUSIVE: Style.OPEN,
}


def classification_text(result: Classification, options: RenderOptions) -> str:
    """Return the full text report."""
    match labeled_rows(result):
        case []:
            return classification_summary(result)
        case [only]:
            return _single_text(result, only, options)
        case _:
            return _matrices_text(result, options)


def classification_summary(result: Classification) -> str:
    """Return one line per history with its textbook name."""
    names = [f"{each.label}: {each.name}" for each in labeled_rows(result)]
    return "\n".join([*names, *missing_notes(result)])


def _single_text(result: Classification, only: LabeledRow, options: RenderOptions) -> str:
    row, rows = only.row, LabeledRows(options)
    width = max((len(each.name) for each in row.guarantees), default=0)
    for each in row.guarantees:
        found = each.counterexample
        detail = length_text(found) if found else "trivially" if each.is_trivial else ""
        rows.add(each.verdict.value, f"{each.name:{width}}  {detail}", _STYLES[each.verdict])
        if found is not None and found.explanation is not None:
            sentence = escape_controls(found.explanation)
            rows.add_lines("", wrap_words(sentence, rows.text_width, "  ", "  "))
    for note in (*row_notes(row), *missing_notes(result)):
        rows.add_wrapped("note", note, Style.OPEN)
    rows.add_wrapped("model", row.model)
    rows.add("states", f"{row.statistics.distinct:,} distinct, depth {row.statistics.depth}")
    rows.add("time", f"{result.seconds:.2f} s")
    _add_commands(rows, result.rows)
    title = wrap_words(f"{only.label.removesuffix(' *')}: {only.name}", options.width, "", "  ")
    return "\n".join([*title, "", rows.text()])


def _matrices_text(result: Classification, options: RenderOptions) -> str:
    rows = LabeledRows(options)
    for symbol, meaning in legend(result):
        rows.add_wrapped(symbol, meaning)
    for note in matrix_notes(result):
        rows.add_wrapped("note", note, Style.OPEN)
    rows.add("time", f"{result.seconds:.2f} s")
    _add_commands(rows, result.rows)
    blocks = [
        "\n".join(lines)
        for matrix in matrices(result)
        for lines in (_matrix_lines(matrix, options), _name_lines(matrix, options))
    ]
    return "\n\n".join([*blocks, rows.text()])


def _matrix_lines(matrix: Matrix, options: RenderOptions) -> Iterator[str]:
    """Yield the matrix under stepped headings, which keep the columns narrow."""
    margin = max(len(each.label) for each in matrix.rows) + 2
    cells = [[cell_text(cell) for cell in each.row.guarantees] for each in matrix.rows]
    widths = [max(map(len, ("yes", *column))) + 2 for column in zip(*cells, strict=True)]
    for index, name in enumerate(matrix.columns):
        yield f"{'':{margin}}{''.join('|'.ljust(width) for width in widths[:index])}{name}"
    for each, texts in zip(matrix.rows, cells, strict=True):
        painted = (
            options.paint(text, _STYLES[cell.verdict]) + " " * (width - len(text))
            for cell, text, width in zip(each.row.guarantees, texts, widths, strict=True)
        )
        yield f"{each.label:{margin}}{''.join(painted)}".rstrip()


def _name_lines(matrix: Matrix, options: RenderOptions) -> Iterator[str]:
    margin = max(len(each.label) for each in matrix.rows) + 2
    for each in matrix.rows:
        width = max(options.width, 2 * margin)
        yield from wrap_words(each.name, width, each.label.ljust(margin), " " * margin)


def _add_commands(rows: LabeledRows, results: Sequence[Row]) -> None:
    """Add the commands that show each evaluation error and the first counterexample."""
    for command in dict.fromkeys(row.error.command for row in results if row.error):
        rows.add("look", command)
    found = [each.counterexample for row in results for each in row.guarantees]
    commands = [each.command for each in found if each is not None]
    if commands:
        rows.add("look", commands[0])
    if len(commands) > 1:
        rows.add("", "(likewise for the other violated guarantees)")
