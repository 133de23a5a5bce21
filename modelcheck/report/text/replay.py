"""Text output for `mc replay` and `mc debug`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TypeAlias

from modelcheck.ir.module import Claim, Module, Typed
from modelcheck.ir.values import Value, format_value
from modelcheck.report.explanations.disabled_actions import disabled_action_lines
from modelcheck.report.explanations.violations import wrap_explanation
from modelcheck.report.phrases import location_text, steps_text
from modelcheck.report.step_table import change_text, format_step
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style
from modelcheck.report.text.plain import steps_or_plain
from modelcheck.report.traces.choice_labels import ChoiceLabeler, choice_lines
from modelcheck.report.traces.record_display import readable_records
from modelcheck.report.traces.state_diff import diff_states
from modelcheck.results.state_analysis import DisabledAction
from modelcheck.semantics.interpreter.domains import bounds_violation
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.interpreter.transition_system import claim_holds
from modelcheck.semantics.trace import Binding, State, Step, Trace, format_binding
from modelcheck.source.frozen import frozen

Differences: TypeAlias = "Sequence[tuple[str, Value, Value]]"
"""The name, saved value and actual value of each differing field."""

_LABEL_WIDTH = 13
_INDENT = _LABEL_WIDTH + 2


def accepted_trace_text(
    module: Typed,
    trace: Trace,
    options: RenderOptions,
    loop: int | None = None,
    violation: tuple[str, str] | None = None,
) -> str:
    """Return the report on a trace that the spec allows; a lasso loops back to step `loop`.

    `violation` is a guarantee that the trace violates, and the reason.
    """
    rows = LabeledRows(options)
    rows.add("allowed", f"{steps_text(trace.depth)} of {module.name}", Style.GOOD)
    if violation is not None:
        name, reason = violation
        span = module.claim_spans()[name]
        rows.headline("violated", name, location_text(span), Style.BAD)
        rows.add_lines("because", wrap_explanation(reason, rows.text_width))
    return f"{rows.text()}\n\n{steps_or_plain(module, trace, options, loop)}"


@readable_records
def rejected_step_text(
    module: Typed,
    trace: Trace,
    number: int,
    why: str | Differences,
    options: RenderOptions,
    guard: Sequence[str] = (),
) -> str:
    """Return the report on a trace whose first disallowed step is `number`.

    `why` is a message, or the fields that differ. `guard` explains the false guard, if any.
    """
    head = options.paint("not allowed", Style.BAD)
    mismatch = "the resulting state differs (saved -> actual):"
    reason = why if isinstance(why, str) else mismatch
    if guard:
        reason, *guard = guard
    lines = [
        f"{head}  step {number}, {format_step(module, trace.steps[number])}",
        f"because      {reason}",
        *(f"{' ' * _LABEL_WIDTH}{line}" for line in guard),
    ]
    if not isinstance(why, str):
        lines += _difference_lines(why, options.width)
    return "\n".join([*lines, *_allowed_prefix_lines(module, Trace(trace.steps[:number]), options)])


def refusal_lines(disabled: DisabledAction | None, width: int) -> list[str]:
    """Return why a step is disabled, if that is known; `width` includes the label column."""
    if disabled is None:
        return []
    if disabled.guard is None:
        return wrap_explanation(disabled.note, width - _LABEL_WIDTH)
    return disabled_action_lines([disabled], width - _LABEL_WIDTH)


def _allowed_prefix_lines(module: Typed, before: Trace, options: RenderOptions) -> list[str]:
    if not before.steps:
        return []
    return ["", "The preceding steps are allowed:", "", steps_or_plain(module, before, options)]


def unreachable_state_text(
    module: Typed,
    before: Trace,
    step_label: str | None,
    nearest: Step | None,
    differences: Differences,
    options: RenderOptions,
    target: str,
) -> str:
    """Return the report on an external trace with a state that the spec cannot reach.

    `before` is the accepted prefix, `step_label` the external name of the next step, and `target` a
    description of its state. `nearest` is the spec's closest step; its state has `differences`.
    """
    number = len(before.steps)
    head = options.paint("not allowed", Style.BAD)
    by = "" if step_label is None else f", {step_label}"
    what = "no initial state is" if number == 0 else "no step leads from the previous state to"
    lines = [f"{head}  step {number}{by}", f"because      {what} {target}"]
    if nearest is not None and differences:
        lines.append(f"nearest      {format_step(module, nearest)}, which differs in:")
        lines += _difference_lines(differences, options.width)
    elif nearest is not None:
        lines.append(f"nearest      {format_step(module, nearest)}, which fails: {nearest.error}")
    return "\n".join([*lines, *_allowed_prefix_lines(module, before, options)])


def undecided_lasso_text(rounds: int) -> str:
    """Return the report on a lasso whose omitted fields did not repeat in `rounds` iterations."""
    return (
        f"inconclusive  {rounds} iterations of the loop are allowed, but no state has repeated\n"
        "help          add the omitted fields to the trace"
    )


def _difference_lines(differences: Differences, width: int, indent: int = _INDENT) -> list[str]:
    """Return the changes from the saved to the actual values, indented within `width`."""
    names, saved, actual = zip(*differences, strict=True)
    return [
        f"{' ' * indent}{line}"
        for change in diff_states(names, saved, actual)
        for line in change_text(change, width - indent).split("\n")
    ]


def debug_step_banner(module: Typed, trace: Trace, number: int, name: str) -> str:
    """Return the text shown before the debugger enters step `number`."""
    head = f"step {number} of {trace.depth} for {name}: {format_step(module, trace.steps[number])}"
    before = trace.steps[number - 1].state if number else None
    chosen = choice_lines(ChoiceLabeler(module).label_choices(before, trace.steps[number]))
    return "\n".join([head, *chosen, *_state_lines(module, "state before the step:", before)])


def debug_claim_banner(module: Module, trace: Trace, claim: str, binding: Binding) -> str:
    """Return the text shown before the debugger enters a claim that raises an exception."""
    binding_text = f", with {format_binding(binding)}" if binding else ""
    head = f"{claim}{binding_text}, after step {trace.depth} of {trace.depth}"
    return "\n".join([head, *_state_lines(module, "state:", trace.steps[-1].state)])


def _state_lines(module: Module, head: str, state: State | None) -> list[str]:
    if state is None:
        return []
    width = max(len(field.name) for field in module.fields)
    pairs = zip(module.fields, state, strict=True)
    return [head, *(f"  {field.name:<{width}}  {format_value(value)}" for field, value in pairs)]


def debug_step_result(
    module: Module, before: State | None, after: State | None, name: str, binding: Binding
) -> str:
    """Describe the changes of a debugged step, and the value of the claim `name` after it."""
    lines = ["step completed"]
    if after is None:
        return "\n".join([*lines, "a field is unassigned after the step"])
    if before is None:
        lines += _state_lines(module, "state after the step:", after)
    else:
        changes = diff_states(module.field_names(), before, after)
        lines += [f"  {change}" for change in changes] or ["nothing changes"]
    if not module.has_bodies:
        return "\n".join(lines)
    lines += [
        f"{fault}: an evaluation error"
        for field, value in zip(module.fields, after, strict=True)
        for fault in [bounds_violation(value, field.type, field.name)]
        if fault is not None
    ]
    claim = module.find_claim(name)
    if claim is not None and (before is not None or not claim.over_steps):
        lines.append(_claim_value_text(module, claim, binding, before, after))
    return "\n".join(lines)


def _claim_value_text(
    module: Module, claim: Claim, binding: Binding, before: State | None, after: State
) -> str:
    binding_text = f", with {format_binding(binding)}," if binding else ""
    try:
        held = claim_holds(module, claim, binding, after, before if claim.over_steps else None)
    except EvaluationError as error:
        return f"{claim.name}{binding_text} raises an exception after the step: {error}"
    return f"{claim.name}{binding_text} is {'true' if held else 'false'} after the step"


@frozen
class CrossReplaySummary:
    """The result of replaying a trace of the class `source_class` against another class.

    `allowed` is the prefix that the other class accepts. `rejected` is the first step that it does
    not, with explanation lines. `divergence` is the first step that reaches a different state, with
    the differing fields. `claim_status` describes the trace's claim in the other class.
    """

    source_class: str
    allowed: Trace
    rejected: tuple[str, list[str]] | None
    divergence: tuple[int, Differences] | None
    claim_status: str | None
    explanation: str | None = None


def cross_replay_text(module: Typed, summary: CrossReplaySummary, options: RenderOptions) -> str:
    """Return the report on replaying another class's trace against `module`."""
    rows = LabeledRows(options)
    steps = summary.allowed.steps
    if summary.rejected is None:
        length = steps_text(summary.allowed.depth)
        text = f"{length} of {module.name}, replayed from {summary.source_class}"
        rows.add("allowed", text, Style.GOOD)
    else:
        step, why = summary.rejected
        rows.add_wrapped("not allowed", f"step {len(steps)}, {step}", Style.BAD)
        rows.add_lines("because", why)
    if summary.divergence is not None:
        number, fields = summary.divergence
        rows.add("differs", f"first at step {number} ({summary.source_class} -> {module.name}):")
        rows.add_lines("", _difference_lines(fields, rows.text_width, indent=2))
    if summary.claim_status is not None:
        rows.add("claim", summary.claim_status)
    if summary.explanation is not None:
        rows.add_lines("because", wrap_explanation(summary.explanation, rows.text_width))
    if not steps:
        return rows.text()
    table = steps_or_plain(module, summary.allowed, options)
    return f"{rows.text()}\n\n{table}"
