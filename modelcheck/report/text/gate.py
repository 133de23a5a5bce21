"""Text and Markdown tables for `mc gate`."""

from __future__ import annotations

from itertools import chain, groupby
from typing import TYPE_CHECKING

from modelcheck.report.markdown.escaping import (
    COMMENT_LIMIT,
    code_span,
    escape,
    fitting_prefix,
    table,
    table_row,
    truncate,
)
from modelcheck.report.terminal.style import Style
from modelcheck.report.terminal.table import table_lines
from modelcheck.source.quoting import escape_controls, shell_quote

if TYPE_CHECKING:
    from modelcheck.report.results.gate import GateResult, GateRow
    from modelcheck.report.terminal.layout import RenderOptions

_HEADER = ("spec", "model", "result", "states", "orbits", "time", "")
_CELL_LIMIT = 2_000
_NOTE_ROOM = 100
"""The characters reserved for the line that counts omitted runs."""
_ALIGNED = ("left", "left", "left", "right", "right", "right", "left")


def gate_text(gated: GateResult, page: RenderOptions) -> str:
    """Give the table and, below it, how many runs are red."""
    cells = [_cells(row, page) for row in gated.rows]
    head, *lines = [f"  {line}".rstrip() for line in table_lines([_HEADER, *cells], _ALIGNED)]
    shown = [head]
    for file, pairs in groupby(zip(gated.rows, lines, strict=True), lambda pair: _file(pair[0])):
        shown.append(escape_controls(file))
        shown += [line for _, line in pairs]
    last = [f"{_verdict(gated, page)}, in {gated.seconds:.1f} s", *_cached_line(gated)]
    return "\n".join([*shown, "", *last, *skipped_line(gated)])


def gate_summary(gated: GateResult, page: RenderOptions) -> str:
    """Give the line that says whether all is as declared, and what was not run."""
    return "\n".join([_verdict(gated, page), *skipped_line(gated)])


def _verdict(gated: GateResult, page: RenderOptions) -> str:
    files = {_file(row) for row in gated.rows}
    specs = sum(not each.endswith(".toml") for each in files)
    runs = sum(row.model is not None for row in gated.rows)
    what = f"{_pluralize(runs, 'run')} of {_pluralize(specs, 'spec')}"
    if gated.red:
        word = page.paint(f"{len(gated.red)} not as declared", Style.BAD)
    else:
        word = page.paint("all as declared", Style.GOOD)
    return f"{what}: {word}"


def _cached_line(gated: GateResult) -> list[str]:
    """Give the line that counts the runs that earlier gates have made, if there are any."""
    count = gated.remembered
    command = f"mc gate {shell_quote(gated.path)} --fresh"
    pronoun = "it" if count == 1 else "them"
    text = f"{_pluralize(count, 'result')} cached (use `{command}` to rerun {pronoun})"
    return [text] if count else []


def skipped_line(gated: GateResult) -> list[str]:
    """Give the line that counts the models that were not run, if there are any."""
    count = len(gated.not_run)
    verb = "was" if count == 1 else "were"
    look = f"`mc gate {shell_quote(gated.path)} --all` runs all"
    return [f"{_pluralize(count, 'slow model')} {verb} not run: {look}"] if count else []


def gate_markdown(gated: GateResult, limit: int = COMMENT_LIMIT) -> str:
    """Give the table and the line below it as Markdown, as GitHub shows it.

    If that exceeds `limit` characters, failing runs come first and the last rows are left out.
    """
    header = ("run", "result", "states", "orbits", "not as declared")
    runs = _pluralize(len(gated.rows), "run")
    last = [f"{runs}, {len(gated.red)} not as declared", *map(escape, skipped_line(gated))]
    room = limit - sum(map(len, last)) - _NOTE_ROOM
    text = table(header, map(_markdown_cells, gated.rows))
    if len(text) > room:
        rows = map(_markdown_cells, sorted(gated.rows, key=lambda row: not row.findings))
        head = [header, ["---"] * len(header)]
        lines = fitting_prefix(map(table_row, chain(head, rows)), room)
        text = "\n".join(lines)
        if omitted := len(gated.rows) + len(head) - len(lines):
            count = f"{_pluralize(omitted, 'more run')} {'is' if omitted == 1 else 'are'}"
            last.append(f"{count} not shown, to fit GitHub's size limit")
    return "\n".join([text, "", *last, ""])


def _markdown_cells(row: GateRow) -> tuple[str, ...]:
    messages = truncate("; ".join(each.message for each in row.findings), _CELL_LIMIT)
    return code_span(row.title), row.result or "", *_figures(row), escape(messages)


def _file(row: GateRow) -> str:
    return row.spec.partition("::")[0]


def _cells(row: GateRow, page: RenderOptions) -> tuple[str, ...]:
    red = page.paint("red", Style.BAD) if row.findings else ""
    name = row.spec.partition("::")[2] or "nothing to run"
    result = row.result or "refused"
    if row.stopped is not None:
        result = f"stopped: {row.stopped.value}"
    time = f"{row.seconds:.2f} s" if row.seconds else ""
    return (
        escape_controls(name),
        escape_controls(row.model or ""),
        result,
        *_figures(row),
        time,
        red,
    )


def _figures(row: GateRow) -> tuple[str, str]:
    states = "" if row.figures is None else f"{row.figures.distinct:,}"
    return states, "" if row.orbits is None else f"{row.orbits:,}"


def _pluralize(number: int, thing: str) -> str:
    return f"{number} {thing}" if number == 1 else f"{number:,} {thing}s"
