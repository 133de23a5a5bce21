"""Text report for replaying a trace against a different spec class."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.report.terminal.layout import LabeledRows
from modelcheck.report.terminal.style import Style
from modelcheck.report.text.replay import Differences, format_step_count
from modelcheck.report.traces.state_diff import diff_states
from modelcheck.report.traces.step_table import change_text, step_table

if TYPE_CHECKING:
    from modelcheck.ir.module import Typed
    from modelcheck.report.terminal.layout import RenderOptions
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True)
class CrossReplaySummary:
    """What a class made of a run of the class `of`.

    `taken` has the steps that it allows.  `refused` is the one after them, if there is one that it
    does not, in words, with lines that say why.  `apart` is the first step that leads elsewhere,
    with the fields that differ.  `standing` is what it says of the claim that the run is about.
    """

    of: str
    taken: Trace
    refused: tuple[str, list[str]] | None
    apart: tuple[int, Differences] | None
    standing: str | None


def cross_replay_text(module: Typed, tried: CrossReplaySummary, page: RenderOptions) -> str:
    """Give the report on a run of another class than `module`."""
    rows = LabeledRows(page)
    steps = tried.taken.steps
    if tried.refused is None:
        of = f"{format_step_count(tried.taken.depth)} of {module.name}, replayed from {tried.of}"
        rows.add("allowed", of, Style.GOOD)
    else:
        step, why = tried.refused
        rows.wrapped("not allowed", f"step {len(steps)}, {step}", Style.BAD)
        rows.block("because", why)
    if tried.apart is not None:
        number, fields = tried.apart
        names, given, actual = zip(*fields, strict=True)
        rows.add("differs", f"first at step {number} ({tried.of} -> {module.name}):")
        for each in diff_states(names, given, actual):
            rows.block("", [f"  {line}" for line in change_text(each, rows.room - 2).split("\n")])
    if tried.standing is not None:
        rows.add("claim", tried.standing)
    if not steps:
        return rows.text()
    table = step_table(module, tried.taken, page)
    return f"{rows.text()}\n\n{table}"
