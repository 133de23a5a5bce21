"""Text sections for counterexamples and cover witnesses, with the guards that block a deadlock.

For each action and process, a deadlock shows the arguments and choices that pass the most guards.
Above 12 entries, each guard is shown once, unless `--full` is given. HTML and JSON have all
entries.

A lasso has `blocked` rows for the fair actions that are disabled throughout its loop. Unless it
stutters, calls with the same false guard and values share an entry. If it stutters and the spec has
a `@fair` method, there are rows for all actions except faults.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import format_value
from modelcheck.report import phrases
from modelcheck.report.explanations import liveness, violations
from modelcheck.report.explanations.disabled_actions import disabled_action_lines
from modelcheck.report.explanations.vacuity import constraint_exit_text, vacuity_line, vacuity_trace
from modelcheck.report.step_table import MAX_UNELIDED_STEPS, step_table
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style, wrap_words
from modelcheck.report.traces.events import hidden_fields
from modelcheck.report.traces.loop_activity import deadlocked_tasks
from modelcheck.report.traces.record_display import readable_records
from modelcheck.results.verdict import LassoLoop, PropertyResult, Violated
from modelcheck.semantics.trace import Trace, format_binding
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.results.outcome import Outcome
    from modelcheck.results.state_analysis import DisabledAction

_MAX_BLOCKED: Final = 12
"""With more entries than this, each guard is shown for only the first process that it blocks."""


@frozen
class _TraceSection:
    """A trace shown for the claim or cover `name`, below the rows in `head`."""

    name: str
    head: LabeledRows
    trace: Trace
    loop: LassoLoop | None = None
    ends_at_cut: bool = False
    blocked: tuple[DisabledAction, ...] = ()

    def has_same_trace(self, other: _TraceSection) -> bool:
        """Return whether both have the same steps and the same loop."""
        return self.trace == other.trace and self._loop_start == other._loop_start

    @property
    def _loop_start(self) -> int | None:
        return None if self.loop is None else self.loop.start

    def length(self, outcome: Outcome) -> str:
        if self.ends_at_cut:
            is_open = any(claim.name == self.name for claim in outcome.module.temporal)
            return constraint_exit_text(self.trace) + is_open * ", with the claim still open"
        if self._loop_start is None:
            return phrases.trace_length_text(outcome, self.trace)
        higher = phrases.cycle_shift_text(outcome.module, self.trace, self._loop_start)
        length = liveness.lasso_length_text(self.trace, self._loop_start, higher)
        return length + phrases.hunted_text(outcome, self.trace)

    def render_steps(self, outcome: Outcome, options: RenderOptions) -> str:
        module, trace, unrelated = outcome.module, self.trace, set[int]()
        # A deadlock or a lasso depends on every guard, so none of its steps is unrelated.
        claim = next((claim for claim in module.invariants() if claim.name == self.name), None)
        if claim and trace.depth > MAX_UNELIDED_STEPS and not options.is_full:
            from modelcheck.report.diagrams.data_flow import unrelated_steps  # slow to load

            with suppress(Exception):  # Then every step counts.
                unrelated = unrelated_steps(module, outcome.sources, trace, claim.function)
        return step_table(module, trace, options, loop=self._loop_start, unrelated=unrelated)


@readable_records
def trace_sections(outcome: Outcome, options: RenderOptions) -> list[str]:
    """Return the text blocks for counterexamples, selected covers and vacuous claims.

    A trace that several of them share is printed once.
    """
    sections = [
        *_counterexample_sections(outcome, options),
        *_cover_sections(outcome, options),
        *_vacuity_sections(outcome, options),
    ]
    parts: list[str] = []
    for number, section in enumerate(sections):
        same = next(
            (earlier.name for earlier in sections[:number] if section.has_same_trace(earlier)), None
        )
        length = section.length(outcome)
        section.head.add_wrapped(
            "run", length if same is None else f"{length}; same trace as {same}"
        )
        parts.append(section.head.text())
        if same is None:
            parts.append(section.render_steps(outcome, options))
        if section.loop is not None:
            parts.append(_fairness_block(outcome, section, section.loop, options))
    return parts


@readable_records
def lasso_blocks(
    outcome: Outcome, head: LabeledRows, verdict: Violated, loop: LassoLoop, options: RenderOptions
) -> list[str]:
    """Return the text blocks of one lasso, starting with `head`."""
    section = _TraceSection("", head, verdict.trace, loop, blocked=verdict.blocked)
    head.add_wrapped("run", section.length(outcome))
    steps = section.render_steps(outcome, options)
    return [head.text(), steps, _fairness_block(outcome, section, loop, options)]


def walk_sections(outcome: Outcome, options: RenderOptions) -> Iterator[str]:
    """Yield the text blocks for the random traces of a simulation."""
    total = sum(count for _, count in outcome.result.lengths)
    for number, trace in enumerate(outcome.result.walks, start=1):
        head = LabeledRows(options)
        drawn = f"{number} of {total:,}: {phrases.steps_text(trace.depth)} (random trace)"
        head.add("run", drawn if total else phrases.trace_length_text(outcome, trace))
        yield head.text()
        yield step_table(outcome.module, trace, options, unrelated=range(trace.depth))


def violation_head(
    outcome: Outcome, module: Module, claim: PropertyResult, options: RenderOptions
) -> LabeledRows:
    """Return the rows that name a violated claim of `module` and say why it is false."""
    head, location = LabeledRows(options), phrases.claim_location(outcome, claim)
    head.headline("violated", phrases.violation_title(claim), location, Style.BAD)
    head.add_wrapped("", phrases.claim_docstring(module, claim.name))
    because = violations.explain_violation(module, outcome.sources, claim, head.text_width)
    head.add_lines("because", because)
    return head


def _counterexample_sections(outcome: Outcome, options: RenderOptions) -> Iterator[_TraceSection]:
    """Yield a section per violated claim; only the first names the model."""
    for index, (result, verdict) in enumerate(outcome.result.violations):
        head = violation_head(outcome, outcome.module, result, options)
        add_deadlock_rows(head, outcome.module, result, options)
        if advice := violations.exceeded_bound_advice(outcome.module, verdict.trace):
            head.add_wrapped("help", advice.text)
            head.add_lines("", ["", *advice.constraint.lines(), ""] if advice.constraint else [])
        if not index:
            head.add_wrapped("model", phrases.model_text(outcome))
        yield _TraceSection(result.name, head, verdict.trace, verdict.loop, blocked=verdict.blocked)


def _cover_sections(outcome: Outcome, options: RenderOptions) -> Iterator[_TraceSection]:
    """Yield a section per reached cover that `--property` selects."""
    for cover in outcome.result.covers:
        if cover.witness is None or cover.name not in options.selected:
            continue
        span = outcome.module.claim_spans()[cover.name]
        head = LabeledRows(options)
        head.headline("reached", cover.name, phrases.location_text(span), Style.GOOD)
        head.add_wrapped("", phrases.claim_docstring(outcome.module, cover.name))
        head.add_wrapped("with", format_binding(cover.binding))
        yield _TraceSection(cover.name, head, cover.witness)


def _vacuity_sections(outcome: Outcome, options: RenderOptions) -> Iterator[_TraceSection]:
    """Yield a section per vacuity warning that has a trace."""
    for vacuous_pass in outcome.result.untested:
        trace = vacuity_trace(vacuous_pass)
        if trace is not None:
            head = LabeledRows(options)
            line = vacuity_line(vacuous_pass, outcome.module, outcome.sources)
            head.add_wrapped("untested", line, Style.OPEN)
            yield _TraceSection(
                vacuous_pass.name, head, trace, ends_at_cut=vacuous_pass.ends_at_cut
            )


def _fairness_block(
    outcome: Outcome, section: _TraceSection, loop: LassoLoop, options: RenderOptions
) -> str:
    """Explain why the lasso is fair, and which additional fairness would rule it out."""
    rows = LabeledRows(options)
    for line in liveness.fairness_lines(outcome.module, loop, section.trace):
        rows.add_wrapped("fair", line)
    has_cycle = loop.start < section.trace.depth
    if section.blocked and has_cycle:
        rows.add_wrapped("fair", "these are disabled throughout the loop (values at its end):")
    add_blocked_rows(rows, section.blocked, options, is_grouped=has_cycle)
    if loop.missing or loop.is_unfixable_by_fairness:
        rows.add_wrapped("missing", liveness.missing_fairness_text(outcome.module, loop))
    add_fairness_advice(rows, outcome.module, loop)
    return rows.text()


def add_fairness_advice(rows: LabeledRows, module: Module, loop: LassoLoop) -> None:
    """Add a `help` row for each fairness condition that may be missing."""
    for advice, method in liveness.fairness_advice(module, loop):
        rows.add_wrapped("help", advice)
        rows.add_lines("", [f"  {line}" for line in method])


def add_deadlock_rows(
    rows: LabeledRows, module: Module, result: PropertyResult, options: RenderOptions
) -> None:
    """Add the rows `state`, `tasks` and `blocked`, for a deadlock or a stuck instance."""
    verdict = result.verdict
    if result.kind not in {ClaimKind.DEADLOCK, ClaimKind.STUCK} or not isinstance(
        verdict, Violated
    ):
        return
    last = verdict.trace.steps[-1]
    hidden = hidden_fields(module, last)
    state = last.tracked.own[1] if last.activity and last.tracked else last.state
    lines = [
        line
        for field, value in zip(module.fields, state or (), strict=False)
        if field.name not in hidden
        for line in wrap_words(f"{field.name}: {format_value(value)}", rows.text_width, "", "    ")
    ]
    rows.add_lines("state", lines)
    waits = (wrap_words(text, rows.text_width, "", "    ") for text in deadlocked_tasks(result))
    rows.add_lines("tasks", [line for wait in waits for line in wait])
    add_blocked_rows(rows, verdict.blocked, options)


def add_blocked_rows(
    rows: LabeledRows,
    blocked: Sequence[DisabledAction],
    options: RenderOptions,
    *,
    is_grouped: bool = False,
) -> None:
    """Add the row `blocked`, unless there are no disabled actions."""
    shown = [*blocked]
    if len(shown) > _MAX_BLOCKED and not options.is_full:
        keys = [(entry.action, entry.guard and entry.guard.line, entry.note) for entry in shown]
        shown = [shown[keys.index(key)] for key in dict.fromkeys(keys)]
    rows.add_lines("blocked", disabled_action_lines(shown, rows.text_width, is_grouped=is_grouped))
    if omitted := len(blocked) - len(shown):
        rows.add_wrapped("", f"and {omitted} more at the same guards (use --full to show them)")
