"""Show the liveness counterexamples that are found while the search goes on."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.ir.values import format_value
from modelcheck.semantics.results.verdict import Violated

if TYPE_CHECKING:
    from modelcheck.ir.module import Typed
    from modelcheck.limits import Progress, ProgressObserver


def with_lasso_notes(module: Typed, observer: ProgressObserver) -> ProgressObserver:
    """Return an observer that passes on each violation in a progress report as a note."""

    def observe(progress: Progress) -> None:
        if not progress.violations:
            observer(progress)
        for each in progress.violations:
            if isinstance(each.verdict, Violated):
                note = _violation_note(module, each.name, each.verdict)
                observer(replace(progress, note=note, violations=()))

    return observe


def _violation_note(module: Typed, name: str, violation: Violated) -> str:
    # slow to load
    from modelcheck.report.explanations.fairness import lasso_length_text
    from modelcheck.report.phrases import cycle_shift_text, steps_text
    from modelcheck.report.terminal.layout import RenderOptions
    from modelcheck.report.traces.step_table import step_table

    trace, loop = violation.trace, None if violation.loop is None else violation.loop.start
    binding = ", ".join(f"{key} = {format_value(value)}" for key, value in violation.binding)
    length = (
        steps_text(trace.depth)
        if loop is None
        else lasso_length_text(trace, loop, cycle_shift_text(module, trace, loop))
    )
    return (
        f"{module.name} violates `{name}`{f' for {binding}' if binding else ''}: {length}\n\n"
        f"{step_table(module, trace, RenderOptions(), loop=loop)}\n\n"
        "The search goes on; press Ctrl-C to stop it and see the full report.\n"
    )
