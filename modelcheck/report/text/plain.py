"""The plain text report, which stands in for a report whose renderer has failed or is late.

It has the verdict and each counterexample, and uses no analysis: a step is its action and the
whole value of each field that it changes.  See `source/explanation_faults.py`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import format_value
from modelcheck.report.traces.call_stack import stack_lines
from modelcheck.semantics.trace import format_binding
from modelcheck.source.explanation_faults import optional_explanation
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from modelcheck.ir.module import Module, Typed
    from modelcheck.report.terminal import RenderOptions
    from modelcheck.results.outcome import Outcome
    from modelcheck.semantics.trace import Trace

_NOTE: Final = "note: this report has no explanations, because of an internal error"
_LATE_NOTE: Final = "note: this report has no explanations, for lack of time (raise --time)"


def plain_steps(module: Module, trace: Trace, loop: int | None = None) -> str:
    """Return the steps of `trace`.  Those after number `loop` repeat forever."""
    lines: list[str] = []
    shown: dict[str, str] = {}
    for number, step in enumerate(trace.steps):
        lines.append(f"{number}. {step.action or 'start'}({format_binding(step.arguments)})")
        for name, value in zip(module.field_names(), step.state or (), strict=False):
            text = format_value(value)
            if shown.get(name) != text:
                shown[name] = text
                lines.append(f"     {name} = {text}")
        if step.error is not None:
            lines.append(f"     error: {step.error}")
            lines += [f"       {line}" for line in stack_lines(step.stack)]
    if loop is not None:
        lines.append(f"loops back to the state after step {loop}")
    return "\n".join(map(escape_controls, lines))


def steps_or_plain(
    module: Typed, trace: Trace, options: RenderOptions, loop: int | None = None
) -> str:
    """Return the table of steps, or the plain steps if that fails."""
    from modelcheck.report.step_table import step_table  # slow to load

    with optional_explanation("the table of steps"):
        return step_table(module, trace, options, loop=loop)
    return plain_steps(module, trace, loop)


def plain_text(outcome: Outcome) -> str:
    """Return the verdict on a line of its own, and then the counterexamples and a note."""
    blocks = [plain_title(outcome)]
    for claim, verdict in outcome.result.violations:
        steps = plain_steps(outcome.module_for_claim(claim.name), verdict.trace, verdict.loop_start)
        head = f"violated {claim.name} {format_binding(verdict.binding)}".rstrip()
        blocks.append(f"{escape_controls(head)}\n{steps}")
    return "\n\n".join([*blocks, _LATE_NOTE if outcome.is_drawing_cut_short else _NOTE])


def plain_title(outcome: Outcome) -> str:
    """Return the spec and its verdict."""
    reason = "" if outcome.reason is None else f" ({outcome.reason})"
    return escape_controls(f"{outcome.spec}: {outcome.verdict.value}{reason}")
