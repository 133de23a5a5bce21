"""Text sections for counterexamples and cover witnesses."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.ir.values import format_value
from modelcheck.report.descriptions import claim_docstring
from modelcheck.report.explanations.fairness import (
    fairness_lines,
    lasso_length_text,
    missing_fairness_text,
)
from modelcheck.report.explanations.vacuity import cut_text, vacuity_line, vacuity_trace
from modelcheck.report.explanations.violations import explain_violation
from modelcheck.report.phrases import claim_location, length_text, model_text, violation_title
from modelcheck.report.terminal.layout import LabeledRows, RenderOptions
from modelcheck.report.terminal.style import Style
from modelcheck.report.traces.step_table import step_table
from modelcheck.semantics.results.verdict import LassoLoop, Violated
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.report.results.outcome import Outcome
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True)
class _TraceSection:
    """A run that is shown for the sake of `name`; `head` says why."""

    name: str
    head: LabeledRows
    trace: Trace
    loop: LassoLoop | None = None
    ends_at_cut: bool = False

    def is_as(self, other: _TraceSection) -> bool:
        """Whether both take the same steps, and the same of them for ever."""
        return self.trace == other.trace and self._start == other._start

    @property
    def _start(self) -> int | None:
        return None if self.loop is None else self.loop.start

    def length(self, outcome: Outcome) -> str:
        """Say how long it is."""
        if self.ends_at_cut:
            return cut_text(self.trace)
        if self._start is None:
            return length_text(outcome, self.trace)
        return lasso_length_text(self.trace, self._start)

    def table(self, outcome: Outcome, page: RenderOptions) -> str:
        """Give its steps."""
        return step_table(outcome.module, self.trace, page, loop=self._start)


def trace_sections(outcome: Outcome, page: RenderOptions) -> list[str]:
    """Give the runs that break claims, those to covers that are asked for, and untested ones.

    A run that is shown for several has its steps once.
    """
    runs = [
        *_counterexamples(outcome, page),
        *_cover_witnesses(outcome, page),
        *_vacuity_traces(outcome, page),
    ]
    parts: list[str] = []
    for number, run in enumerate(runs):
        same = next((each.name for each in runs[:number] if run.is_as(each)), None)
        said = run.length(outcome)
        run.head.wrapped("run", said if same is None else f"{said}; same trace as {same}")
        parts.append(run.head.text())
        if same is None:
            parts.append(run.table(outcome, page))
        if run.loop is not None:
            parts.append(_fairness(outcome, run.loop, run.trace, page))
    return parts


def _counterexamples(outcome: Outcome, page: RenderOptions) -> Iterator[_TraceSection]:
    """Give the run to where a claim is false, for each that is violated; with the model once."""
    is_first = True
    for each in outcome.result.properties:
        if not isinstance(each.verdict, Violated):
            continue
        head = LabeledRows(page)
        head.headline("violated", violation_title(each), claim_location(outcome, each), Style.BAD)
        head.wrapped("", claim_docstring(outcome.module, each.name))
        head.block("because", explain_violation(outcome.module, outcome.sources, each, head.room))
        if is_first:
            head.wrapped("model", model_text(outcome))
            is_first = False
        yield _TraceSection(each.name, head, each.verdict.trace, each.verdict.loop)


def _cover_witnesses(outcome: Outcome, page: RenderOptions) -> Iterator[_TraceSection]:
    """Give the run to each cover that is asked for by its name."""
    for each in outcome.result.covers:
        if each.witness is None or each.name not in page.asked:
            continue
        span = outcome.module.evaluated_claims()[each.name].span
        head = LabeledRows(page)
        head.headline("reached", each.name, f"{escape_controls(span.path)}:{span.line}", Style.GOOD)
        head.wrapped("", claim_docstring(outcome.module, each.name))
        head.wrapped(
            "with", ", ".join(f"{name} = {format_value(value)}" for name, value in each.binding)
        )
        yield _TraceSection(each.name, head, each.witness)


def _vacuity_traces(outcome: Outcome, page: RenderOptions) -> Iterator[_TraceSection]:
    """Give the runs that lead to what was not put to the test."""
    for each in outcome.result.untested:
        trace = vacuity_trace(each)
        if trace is not None:
            head = LabeledRows(page)
            line = vacuity_line(each, outcome.module, outcome.sources)
            head.wrapped("untested", line, Style.OPEN)
            yield _TraceSection(each.name, head, trace, ends_at_cut=each.is_vacuous_liveness)


def _fairness(outcome: Outcome, loop: LassoLoop, trace: Trace, page: RenderOptions) -> str:
    """Say why no fair set of steps objects to a run without an end, and which would."""
    rows = LabeledRows(page)
    for line in fairness_lines(outcome.module, loop, trace):
        rows.wrapped("fair", line)
    if loop.missing or loop.is_lost:
        rows.wrapped("missing", missing_fairness_text(loop))
    return rows.text()
