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
    """The result of replaying a trace of the class `source_class` against another class.

    `allowed` is the prefix that the other class accepts. `rejected` is the first step that it does
    not, with explanation lines. `divergence` is the first step that reaches a different state, with
    the differing fields. `claim_status` describes the trace's claim in the other class.
    """

    of: str
    taken: Trace
    refused: tuple[str, list[str]] | None
    apart: tuple[int, Differences] | None
    standing: str | None


def cross_replay_text(module: Typed, summary: CrossReplaySummary, options: RenderOptions) -> str:
    """Return the report on replaying another class's trace against `module`."""
    rows = LabeledRows(options)
    steps = summary.taken.steps
    if summary.refused is None:
        text = (
            f"{format_step_count(summary.taken.depth)} of {module.name}, replayed from {summary.of}"
        )
        rows.add("allowed", text, Style.GOOD)
    else:
        step, why = summary.refused
        rows.wrapped("not allowed", f"step {len(steps)}, {step}", Style.BAD)
        rows.block("because", why)
    if summary.apart is not None:
        number, fields = summary.apart
        names, saved, actual = zip(*fields, strict=True)
        rows.add("differs", f"first at step {number} ({summary.of} -> {module.name}):")
        for each in diff_states(names, saved, actual):
            rows.block("", [f"  {line}" for line in change_text(each, rows.room - 2).split("\n")])
    if summary.standing is not None:
        rows.add("claim", summary.standing)
    if not steps:
        return rows.text()
    table = step_table(module, summary.taken, options)
    return f"{rows.text()}\n\n{table}"
