"""Text and Markdown tables for `mc gate`."""

from __future__ import annotations

from itertools import chain, groupby
from typing import TYPE_CHECKING

from modelcheck.report import markdown
from modelcheck.report.phrases import count_text
from modelcheck.report.terminal import RenderOptions, Style, table_lines
from modelcheck.report.text.plain import plain_text
from modelcheck.results.outcome import Outcome, filter_outcome
from modelcheck.source.explanation_faults import optional_explanation
from modelcheck.source.quoting import escape_controls, shell_quote

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.results.gate import GateResult, GateRow

_HEADER = ("spec", "model", "result", "states", "orbits", "time", "")
_CELL_LIMIT = 2_000
_NOTE_RESERVE = 100
"""The characters reserved for the line that counts omitted runs."""
_ALIGNMENTS = ("left", "left", "left", "right", "right", "right", "left")


def gate_text(gate: GateResult, options: RenderOptions) -> str:
    """Return the table of jobs, grouped by file, followed by the totals."""
    cells = [_text_cells(row, options) for row in gate.rows]
    head, *lines = [f"  {line}".rstrip() for line in table_lines([_HEADER, *cells], _ALIGNMENTS)]
    shown = [head]
    for file, pairs in groupby(zip(gate.rows, lines, strict=True), lambda pair: pair[0].file):
        shown.append(escape_controls(file))
        shown += [line for _, line in pairs]
    last = [f"{_totals_line(gate, options)}, in {gate.seconds:.1f} s", *_cached_results_note(gate)]
    return "\n".join([*shown, "", *last, *skipped_models_note(gate)])


def gate_counterexamples(rows: Iterable[GateRow], options: RenderOptions) -> Iterator[str]:
    """Yield the text blocks of the unexpected violations.

    The other models and the variants of a spec share its faults, so each claim is shown once.
    """
    shown: set[tuple[str, str]] = set()
    for row in rows:
        if row.violations is None:
            continue
        claims = {(row.file, claim.name) for claim in row.violations.result.properties}
        if names := {name for _, name in claims - shown}:
            head, *rest = _trace_blocks(filter_outcome(row.violations, names), options)
            yield from (f"{escape_controls(row.title)}\n{head}", *rest)
        shown |= claims


def _trace_blocks(outcome: Outcome, options: RenderOptions) -> list[str]:
    from modelcheck.report.text.counterexamples import trace_sections  # slow to load

    with optional_explanation("the details of a counterexample"):
        return trace_sections(outcome, options)
    return [plain_text(outcome)]


def gate_summary(gate: GateResult, options: RenderOptions) -> str:
    """Return the `--quiet` output: the overall verdict and the number of skipped models."""
    return "\n".join([_totals_line(gate, options), *skipped_models_note(gate)])


def _totals_line(gate: GateResult, options: RenderOptions) -> str:
    files = {row.file for row in gate.rows}
    specs = sum(not file.endswith(".toml") for file in files)
    runs = sum(row.model is not None for row in gate.rows)
    what = f"{count_text(runs, 'run')} of {count_text(specs, 'spec')}"
    if gate.failed_rows:
        word = options.paint(f"{len(gate.failed_rows)} not as declared", Style.BAD)
    else:
        word = options.paint("all as declared", Style.GOOD)
    return f"{what}: {word}"


def _cached_results_note(gate: GateResult) -> list[str]:
    """Return a line that counts the cached results, or no lines if there are none."""
    count = gate.cached_count
    command = f"mc gate {shell_quote(gate.path)} --fresh"
    pronoun = "it" if count == 1 else "them"
    text = f"{count_text(count, 'result')} cached (use `{command}` to rerun {pronoun})"
    return [text] if count else []


def skipped_models_note(gate: GateResult) -> list[str]:
    """Return a line that counts the skipped slow models, or no lines if there are none."""
    count = len(gate.not_run)
    verb = "was" if count == 1 else "were"
    hint = f"`mc gate {shell_quote(gate.path)} --all` runs all"
    return [f"{count_text(count, 'slow model')} {verb} not run: {hint}"] if count else []


def gate_markdown(gate: GateResult, limit: int = markdown.COMMENT_LIMIT) -> str:
    """Return the overall verdict and the table as GitHub Flavored Markdown.

    If that exceeds `limit` characters, failing jobs come first and the last rows are omitted.
    """
    header = ("run", "result", "states", "orbits", "not as declared")
    runs = count_text(len(gate.rows), "run")
    verdict = "did not pass" if gate.exit_code else "passed"
    first = f"### The gate {verdict}: {runs}, {len(gate.failed_rows)} not as declared"
    last = [*map(markdown.escape, skipped_models_note(gate))]
    budget = limit - sum(map(len, [first, *last])) - _NOTE_RESERVE
    text = markdown.markdown_table(header, map(_markdown_cells, gate.rows))
    if len(text) > budget:
        rows = map(_markdown_cells, sorted(gate.rows, key=lambda row: not row.findings))
        head = [header, ["---"] * len(header)]
        lines = markdown.fitting_prefix(map(markdown.table_row, chain(head, rows)), budget)
        text = "\n".join(lines)
        if omitted := len(gate.rows) + len(head) - len(lines):
            count = f"{count_text(omitted, 'more run')} {'is' if omitted == 1 else 'are'}"
            last.append(f"{count} not shown, to fit GitHub's size limit")
    return "\n\n".join([first, text, *last]) + "\n"


def _markdown_cells(row: GateRow) -> tuple[str, ...]:
    messages = markdown.truncate(
        "; ".join(diagnostic.message for diagnostic in row.findings), _CELL_LIMIT
    )
    return (
        markdown.code_span(row.title),
        row.result or "",
        *_state_count_cells(row),
        markdown.escape(messages),
    )


def _text_cells(row: GateRow, options: RenderOptions) -> tuple[str, ...]:
    red = options.paint("red", Style.BAD) if row.findings else ""
    name = row.spec.partition("::")[2] or "nothing to run"
    result = row.result or "refused"
    if row.stopped is not None:
        result = f"stopped: {row.stopped.value}"
    time = f"{row.seconds:.2f} s" if row.seconds else ""
    return (
        escape_controls(name),
        escape_controls(row.model or ""),
        result,
        *_state_count_cells(row),
        time,
        red,
    )


def _state_count_cells(row: GateRow) -> tuple[str, str]:
    states = "" if row.figures is None else f"{row.figures.distinct:,}"
    return states, "" if row.orbits is None else f"{row.orbits:,}"
