"""The runs of a report for people: what each breaks or leads to, why, and step by step how."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.ir.values import show
from modelcheck.report.because import because_lines
from modelcheck.report.endless import endless_text, fair_lines, missing_text
from modelcheck.report.phrases import length_text, model_text, place_of, what_is_broken
from modelcheck.report.rows import Page, Rows
from modelcheck.report.sentences import own_sentence
from modelcheck.report.steps import step_table
from modelcheck.report.style import Tone
from modelcheck.report.untested import cut_text, run_to, untested_line
from modelcheck.semantics.verdict import Loop, Violated
from modelcheck.source.visible import visible

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.report.outcome import Outcome
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True)
class _Run:
    """A run that is shown for the sake of `name`; `head` says why."""

    name: str
    head: Rows
    trace: Trace
    loop: Loop | None = None
    ends_at_cut: bool = False

    def is_as(self, other: _Run) -> bool:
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
        return endless_text(self.trace, self._start)

    def table(self, outcome: Outcome, page: Page) -> str:
        """Give its steps."""
        return step_table(outcome.module, self.trace, page, loop=self._start)


def run_parts(outcome: Outcome, page: Page) -> list[str]:
    """Give the runs that break claims, those to covers that are asked for, and untested ones.

    A run that is shown for several has its steps once.
    """
    runs = [*_broken(outcome, page), *_covered(outcome, page), *_untested(outcome, page)]
    parts: list[str] = []
    for number, run in enumerate(runs):
        same = next((each.name for each in runs[:number] if run.is_as(each)), None)
        said = run.length(outcome)
        run.head.wrapped("run", said if same is None else f"{said}: the one of {same}")
        parts.append(run.head.text())
        if same is None:
            parts.append(run.table(outcome, page))
        if run.loop is not None:
            parts.append(_fairness(outcome, run.loop, run.trace, page))
    return parts


def _broken(outcome: Outcome, page: Page) -> Iterator[_Run]:
    """Give the run to where a claim is false, for each that is violated; with the model once."""
    is_first = True
    for each in outcome.result.properties:
        if not isinstance(each.verdict, Violated):
            continue
        head = Rows(page)
        head.headline("violated", what_is_broken(each), place_of(outcome, each), Tone.BAD)
        head.wrapped("", own_sentence(outcome.module, each.name))
        head.block("because", because_lines(outcome.module, outcome.sources, each, head.room))
        if is_first:
            head.wrapped("model", model_text(outcome))
            is_first = False
        yield _Run(each.name, head, each.verdict.trace, each.verdict.loop)


def _covered(outcome: Outcome, page: Page) -> Iterator[_Run]:
    """Give the run to each cover that is asked for by its name."""
    for each in outcome.result.covers:
        if each.witness is None or each.name not in page.asked:
            continue
        span = outcome.module.judged()[each.name].span
        head = Rows(page)
        head.headline("reached", each.name, f"{visible(span.path)}:{span.line}", Tone.GOOD)
        head.wrapped("", own_sentence(outcome.module, each.name))
        head.wrapped("with", ", ".join(f"{name} = {show(value)}" for name, value in each.binding))
        yield _Run(each.name, head, each.witness)


def _untested(outcome: Outcome, page: Page) -> Iterator[_Run]:
    """Give the runs that lead to what was not put to the test."""
    for each in outcome.result.untested:
        trace = run_to(each)
        if trace is not None:
            head = Rows(page)
            line = untested_line(each, outcome.module, outcome.sources)
            head.wrapped("untested", line, Tone.OPEN)
            yield _Run(each.name, head, trace, ends_at_cut=each.is_vacuous_liveness)


def _fairness(outcome: Outcome, loop: Loop, trace: Trace, page: Page) -> str:
    """Say why no fair set of steps objects to a run without an end, and which would."""
    rows = Rows(page)
    for line in fair_lines(outcome.module, loop, trace):
        rows.wrapped("fair", line)
    if loop.missing or loop.is_lost:
        rows.wrapped("missing", missing_text(loop))
    return rows.text()
