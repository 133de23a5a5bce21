"""Text rows for a deadlock: the last state, and the false guard of each action."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import format_value
from modelcheck.report.explanations.disabled_actions import disabled_action_lines
from modelcheck.report.terminal.layout import LabeledRows, RenderOptions, wrap_words
from modelcheck.report.traces.events import hidden_fields
from modelcheck.semantics.results.verdict import PropertyResult, Violated

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.state_analysis import DisabledAction

_MAX_BLOCKED: Final = 12
"""With more entries than this, each guard is shown for only the first process that it blocks."""


def add_deadlock_rows(
    rows: LabeledRows, module: Module, result: PropertyResult, options: RenderOptions
) -> None:
    """Add the rows `state` and `blocked`, if `result` is a deadlock."""
    verdict = result.verdict
    if result.kind is not ClaimKind.DEADLOCK or not isinstance(verdict, Violated):
        return
    last = verdict.trace.steps[-1]
    hidden = hidden_fields(module, last)
    lines = [
        line
        for field, value in zip(module.fields, last.state or (), strict=False)
        if field.name not in hidden
        for line in wrap_words(f"{field.name}: {format_value(value)}", rows.text_width, "", "    ")
    ]
    rows.add_lines("state", lines)
    add_blocked_rows(rows, verdict.blocked, options)


def add_blocked_rows(
    rows: LabeledRows, blocked: Sequence[DisabledAction], options: RenderOptions
) -> None:
    """Add the row `blocked`, unless there are no disabled actions."""
    shown = [*blocked]
    if len(shown) > _MAX_BLOCKED and not options.is_full:
        keys = [(each.action, each.guard and each.guard.line, each.note) for each in shown]
        shown = [shown[keys.index(key)] for key in dict.fromkeys(keys)]
    rows.add_lines("blocked", disabled_action_lines(shown, rows.text_width))
    if omitted := len(blocked) - len(shown):
        rows.add_wrapped("", f"and {omitted} more at the same guards (use --full to show them)")
