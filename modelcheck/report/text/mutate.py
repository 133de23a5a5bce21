"""Text report for `mc mutate`: surviving mutants and the mutation score."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.phrases import steps_text
from modelcheck.report.results.mutants import MutantStatus
from modelcheck.report.terminal.layout import LabeledRows, RenderOptions
from modelcheck.report.terminal.style import Style
from modelcheck.report.traces.step_table import step_table
from modelcheck.source.edits import diff_lines
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from modelcheck.report.results.mutants import Mutant, MutationResult

_COUNTED_LABELS = {
    MutantStatus.NOTICED: "killed",
    MutantStatus.UNNOTICED: "survived",
    MutantStatus.UNDECIDED: "undecided",
}
_UNCOUNTED_LABELS = {MutantStatus.SAME: "equivalent", MutantStatus.REFUSED: "invalid"}
_QUIET_LABELS = {
    MutantStatus.NOTICED: "noticed",
    MutantStatus.UNNOTICED: "not noticed",
    MutantStatus.UNDECIDED: "not decided",
    MutantStatus.SAME: "with the states and steps of the protocol, not counted",
    MutantStatus.REFUSED: "that are not specs, not counted",
}
"""Scripts parse the `--quiet` line, so its wording is fixed."""


def mutants_text(result: MutationResult, options: RenderOptions) -> str:
    """Return each surviving or undecided mutant with a distinguishing trace, then the score."""
    parts = [part for each in result.mutants for part in _survivor_blocks(result, each, options)]
    rows = LabeledRows(options)
    rows.add_wrapped("mutants", _status_counts_text(result))
    rows.add("score", _score_text(result), Style.GOOD if result.exit_code == 0 else Style.BAD)
    rows.add("time", f"{result.seconds:.1f} s of CPU time")
    return "\n\n".join([escape_controls(result.spec), *parts, rows.text()])


def mutation_summary(result: MutationResult) -> str:
    """Return the score and the counts as the line that `--quiet` prints."""
    floor = f"; at least {result.floor} % are asked for" if result.floor is not None else ""
    score = f"{result.score} % are noticed{floor}"
    counts = _count_by_status(result, _QUIET_LABELS) or "none"
    return f"{escape_controls(result.spec)}: {score}; {counts}"


def _survivor_blocks(
    result: MutationResult, mutant: Mutant, options: RenderOptions
) -> Iterator[str]:
    if mutant.status not in {MutantStatus.UNNOTICED, MutantStatus.UNDECIDED}:
        return
    change, rows = mutant.change, LabeledRows(options)
    location = f"{escape_controls(change.span.path)}:{change.span.line}"
    rows.headline(mutant.status.value, change.kind.value, location, Style.BAD)
    before, after = diff_lines(result.source, change.span, change.text)
    rows.add_lines("", [f"-{escape_controls(each)}" for each in before])
    rows.add_lines("", [f"+{escape_controls(each)}" for each in after])
    if mutant.trace is None:
        yield rows.text()
        return
    whose = "original" if mutant.lacks_trace else "mutant"
    steps = mutant.trace.depth
    rows.add_wrapped("run", f"{steps_text(steps)} (shortest trace that only the {whose} allows)")
    yield rows.text()
    yield step_table(result.module, mutant.trace, options)


def _score_text(result: MutationResult) -> str:
    floor = f" (required: {result.floor}%)" if result.floor is not None else ""
    return f"{result.score}% of mutants killed{floor}"


def _status_counts_text(result: MutationResult) -> str:
    counted = _count_by_status(result, _COUNTED_LABELS)
    uncounted = _count_by_status(result, _UNCOUNTED_LABELS)
    return "; ".join(filter(None, [counted, uncounted and f"not counted: {uncounted}"])) or "none"


def _count_by_status(result: MutationResult, labels: Mapping[MutantStatus, str]) -> str:
    counts = [(len(result.with_status(status)), label) for status, label in labels.items()]
    return ", ".join(f"{count} {label}" for count, label in counts if count)
