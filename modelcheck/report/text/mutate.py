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


def mutants_text(mutated: MutationResult, page: RenderOptions) -> str:
    """Give each mutant that no claim notices, with a run that shows it, and the score."""
    parts = [part for each in mutated.mutants for part in _survivor(mutated, each, page)]
    rows = LabeledRows(page)
    rows.wrapped("mutants", _counts(mutated))
    rows.add("score", _score(mutated), Style.GOOD if mutated.exit_code == 0 else Style.BAD)
    rows.add("time", f"{mutated.seconds:.1f} s of CPU time")
    return "\n\n".join([escape_controls(mutated.spec), *parts, rows.text()])


def mutation_summary(mutated: MutationResult) -> str:
    """Give the score in one line."""
    floor = f"; at least {mutated.floor} % are asked for" if mutated.floor is not None else ""
    score = f"{mutated.score} % are noticed{floor}"
    counts = _count_by_status(mutated, _QUIET_LABELS) or "none"
    return f"{escape_controls(mutated.spec)}: {score}; {counts}"


def _survivor(mutated: MutationResult, mutant: Mutant, page: RenderOptions) -> Iterator[str]:
    if mutant.fate not in {MutantStatus.UNNOTICED, MutantStatus.UNDECIDED}:
        return
    change, rows = mutant.change, LabeledRows(page)
    place = f"{escape_controls(change.span.path)}:{change.span.line}"
    rows.headline(mutant.fate.value, change.kind.value, place, Style.BAD)
    before, after = diff_lines(mutated.source, change.span, change.text)
    rows.block("", [f"-{escape_controls(each)}" for each in before])
    rows.block("", [f"+{escape_controls(each)}" for each in after])
    if mutant.run is None:
        yield rows.text()
        return
    whose = "original" if mutant.lacks else "mutant"
    steps = mutant.run.depth
    rows.wrapped("run", f"{steps_text(steps)} (shortest trace that only the {whose} allows)")
    yield rows.text()
    yield step_table(mutated.module, mutant.run, page)


def _score(mutated: MutationResult) -> str:
    floor = f" (required: {mutated.floor}%)" if mutated.floor is not None else ""
    return f"{mutated.score}% of mutants killed{floor}"


def _counts(mutated: MutationResult) -> str:
    counted = _count_by_status(mutated, _COUNTED_LABELS)
    uncounted = _count_by_status(mutated, _UNCOUNTED_LABELS)
    return "; ".join(filter(None, [counted, uncounted and f"not counted: {uncounted}"])) or "none"


def _count_by_status(mutated: MutationResult, labels: Mapping[MutantStatus, str]) -> str:
    counts = [(len(mutated.having(status)), label) for status, label in labels.items()]
    return ", ".join(f"{count} {label}" for count, label in counts if count)
