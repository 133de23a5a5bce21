"""Text report for `mc why`: the required steps and the point of no return."""

from __future__ import annotations

from textwrap import wrap
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import format_value
from modelcheck.report.descriptions import docstring_summary
from modelcheck.report.explanations.comparison_diff import diff_operands, leaf_clauses
from modelcheck.report.explanations.source_text import source_text, truncate
from modelcheck.report.explanations.violations import explain_violation
from modelcheck.report.phrases import violation_title
from modelcheck.report.terminal.layout import LabeledRows
from modelcheck.report.terminal.style import Style
from modelcheck.report.terminal.table import table_lines
from modelcheck.report.text.replay import format_step_count
from modelcheck.report.traces.step_table import format_step
from modelcheck.semantics.explanation import explain_claim
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.results.verdict import Violated
from modelcheck.semantics.trace import Step
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.ir.module import Typed
    from modelcheck.report.terminal.layout import RenderOptions
    from modelcheck.semantics.results.trace_analysis import StarvedAction, TraceAnalysis
    from modelcheck.semantics.results.verdict import PropertyResult
    from modelcheck.source.span import SourceFile

_STATE_LIMIT_NOTE: Final = "state limit reached (see `--max-states`)"

_CHOICES: Final = 60
"""How much is told of the choices of a step."""

_MOST: Final = 4
"""How many steps that are never taken are told."""


def why_text(
    module: Typed, sources: Mapping[str, SourceFile], explained: TraceAnalysis, page: RenderOptions
) -> str:
    """Give the report on what a run shows, and why."""
    found = explained.found
    head = LabeledRows(page)
    is_cover = found.kind is ClaimKind.COVER
    word, tone = ("reached", Style.GOOD) if is_cover else ("violated", Style.BAD)
    head.headline(word, violation_title(found), _place(module, found.name), tone)
    head.wrapped("", escape_controls(docstring_summary(module.evaluated_claims().get(found.name))))
    head.block("because", explain_violation(module, sources, found, head.room))
    for line in _differences(module, sources, explained):
        head.wrapped("apart", line)
    head.wrapped("needed", _needed(explained))
    foot = LabeledRows(page)
    _add_starved_actions(foot, module, explained.idle)
    is_fairness = found.kind is ClaimKind.REFINEMENT and _is_lasso(found)
    if found.kind is ClaimKind.TEMPORAL and not _is_lasso(found):  # a bad prefix
        foot.wrapped("lost", "the violation is unavoidable after the last step, if not earlier")
    elif not (is_cover or is_fairness):  # of fairness there, nobody looks for other ways
        _add_point_of_no_return(foot, module, explained)
    parts = [head.text(), _table(module, explained, page)]
    return "\n\n".join(part for part in [*parts, foot.text()] if part)


def _place(module: Typed, name: str) -> str:
    function = module.evaluated_claims().get(name)
    return "" if function is None else f"{escape_controls(function.span.path)}:{function.span.line}"


def _differences(
    module: Typed, sources: Mapping[str, SourceFile], explained: TraceAnalysis
) -> Iterator[str]:
    """Give the elements by which values differ that the claim compares."""
    found = explained.found.verdict
    claim = next((each for each in module.claims if each.name == explained.found.name), None)
    if claim is None or not isinstance(found, Violated) or claim.kind is ClaimKind.COVER:
        return
    *before, last = (each.state for each in found.trace.steps)
    old = before[-1] if before and claim.over_steps else None
    try:
        reason = explain_claim(module, claim, found.binding, last or (), old)
    except EvaluationError:
        return
    for fact in leaf_clauses(reason):
        for line in diff_operands(fact):
            yield f"{truncate(source_text(fact.expr, sources))}: {line}"


def _needed(explained: TraceAnalysis) -> str:
    """Say how much of the run is needed."""
    kept = [each.number for each in explained.kept]
    whole = explained.whole
    if whole == 0:
        return "no steps: the initial state suffices"
    if len(kept) == whole:
        return f"all {format_step_count(whole)}" if explained.is_smallest else _NOT_MINIMAL_NOTE
    left = [each for each in range(1, whole + 1) if each not in kept]
    said = f"{len(kept)} of {format_step_count(whole)} (removed: {_numbers(left)})"
    return said if explained.is_smallest else f"{said}; {_NOT_MINIMAL_NOTE}"


_NOT_MINIMAL_NOTE: Final = "time limit reached, so the trace may not be minimal"


def _numbers(numbers: Sequence[int]) -> str:
    """Give numbers in few words: `2, 5 to 7`."""
    parts: list[list[int]] = []
    for each in numbers:
        if parts and parts[-1][-1] == each - 1:
            parts[-1].append(each)
        else:
            parts.append([each])
    return ", ".join(
        str(each[0]) if len(each) == 1 else f"{each[0]} to {each[-1]}" for each in parts
    )


def _table(module: Typed, explained: TraceAnalysis, page: RenderOptions) -> str:
    """Give the steps that are needed, each with what is not so without it."""
    if not explained.kept or not isinstance(explained.found.verdict, Violated):
        return ""
    is_cover = explained.found.kind is ClaimKind.COVER
    otherwise = "not reached" if is_cover else "no violation"
    rows = [("step", "action", "if removed")]
    steps = explained.found.verdict.trace.steps[1:]
    for each, step in zip(explained.kept, steps, strict=True):
        missed = otherwise if each.missed is None else f"step {each.missed} is disabled"
        room = page.width - len("step    step 1000 is disabled")
        what = "\n".join(wrap(format_step(module, step), room, subsequent_indent="  "))
        rows.append((str(each.number), what, missed))
    return "\n".join(table_lines(rows, ("right", "left", "left")))


def _add_starved_actions(rows: LabeledRows, module: Typed, idle: Sequence[StarvedAction]) -> None:
    """Add what a run that goes on for ever never does, though it is possible now and then."""
    fairness = module.fairness()
    for each in idle[:_MOST]:
        step = format_step(module, Step(each.action, each.arguments, (), None))
        kind = fairness.get(each.action)
        where = f"enabled {_after(each.possible)}"
        if each.impossible is not None:
            where += f", disabled {_after(each.impossible)}"
        why = "it has no fairness condition" if kind is None else f"it is {kind}ly fair"
        rows.wrapped("never taken", f"{step}: {where}; {why}")
    if len(idle) > _MOST:
        rows.add("", f"and {len(idle) - _MOST} more")


def _after(number: int) -> str:
    return f"after step {number}" if number else "at the start"


def _is_lasso(found: PropertyResult) -> bool:
    return isinstance(found.verdict, Violated) and found.verdict.loop is not None


def _add_point_of_no_return(rows: LabeledRows, module: Typed, explained: TraceAnalysis) -> None:
    """Add since which step every way on breaks the claim, and what averts that before it."""
    lost = explained.lost
    is_any = any(each.fault for each in module.actions)
    breaks = f"{'barring further faults, ' if is_any else ''}the violation is unavoidable"
    if lost is None:
        said = (
            "not yet: the violation is still avoidable after the last step"
            if explained.is_told
            else f"the point of no return is unknown: {_STATE_LIMIT_NOTE}"
        )
        rows.wrapped("lost", said)
        return
    if lost.number == 0:
        rows.wrapped("lost", f"{breaks} from the initial state")
        return
    numbers = (0, *(each.number for each in explained.kept))
    place = numbers.index(lost.number)
    verdict = explained.found.verdict
    steps = verdict.trace.steps if isinstance(verdict, Violated) else ()
    step = f"step {lost.number}, {format_step(module, steps[place])}"
    if not lost.is_first:
        rows.wrapped(
            "lost", f"{breaks} after {step}; earlier steps are undecided: {_STATE_LIMIT_NOTE}"
        )
    elif place == len(steps) - 1:
        rows.wrapped("lost", f"the violation is avoidable until {step}")
    else:
        rows.wrapped("lost", f"{breaks} after {step}")
    for number, way in enumerate(lost.instead):
        said = _alternative_text(module, steps[place], way)
        lead = f"step {lost.number} is safe" if number == 0 else "or"
        rows.wrapped("instead" if number == 0 else "", f"{lead} {said}")


def _alternative_text(module: Typed, fatal: Step, way: Sequence[Step]) -> str:
    """Say after which steps the fatal one does no harm, or with which choices."""
    if len(way) == 1 and (way[0].action, way[0].arguments) == (fatal.action, fatal.arguments):
        return f"if it chooses {truncate(', '.join(map(format_value, way[0].choices)), _CHOICES)}"
    return f"after {', then '.join(format_step(module, each) for each in way)}"
