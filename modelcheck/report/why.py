"""Text and JSON reports of `mc why`: the required steps and the point of no return."""

from __future__ import annotations

from itertools import pairwise
from textwrap import wrap
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Compare, Relation
from modelcheck.ir.values import BagValue, MapValue, Record, Value, format_value, sorted_canonically
from modelcheck.report import phrases
from modelcheck.report.explanations.source_text import source_text, truncate
from modelcheck.report.explanations.violations import explain_violation
from modelcheck.report.json_diagnostics import json_line
from modelcheck.report.json_report import SCHEMA, binding_json, call_json, explanation_json
from modelcheck.report.step_table import format_step
from modelcheck.report.terminal import LabeledRows, RenderOptions, Style, table_lines
from modelcheck.report.text.counterexamples import (
    add_blocked_rows,
    add_deadlock_rows,
    add_fairness_advice,
)
from modelcheck.report.traces.choice_labels import ChoiceLabeler, choice_lines
from modelcheck.report.traces.events import event_lines
from modelcheck.report.traces.record_display import readable_records
from modelcheck.results.verdict import Violated
from modelcheck.semantics import truth_explanation
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.trace import Step
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.ir.module import Typed
    from modelcheck.report.json_values import Json
    from modelcheck.results.analyses import PointOfNoReturn, StarvedAction, TraceAnalysis
    from modelcheck.source.span import SourceFile


_STATE_LIMIT_NOTE: Final = "state limit reached (see `--max-states`)"
_NOT_MINIMAL_NOTE: Final = "time limit reached, so the trace may not be minimal"

_MAX_CHOICES_WIDTH: Final = 60
_MAX_STARVED_ACTIONS: Final = 4
_MAX_SIZE_WITHOUT_DIFF: Final = 2
"""Smaller collections are easy to compare by eye."""


@readable_records
def why_text(
    module: Typed,
    sources: Mapping[str, SourceFile],
    analysis: TraceAnalysis,
    options: RenderOptions,
) -> str:
    """Return the report on a minimized counterexample or cover trace."""
    claim_result = analysis.minimised
    head = LabeledRows(options)
    is_cover = claim_result.kind is ClaimKind.COVER
    word, style = ("reached", Style.GOOD) if is_cover else ("violated", Style.BAD)
    span = module.claim_spans().get(claim_result.name)
    location = "" if span is None else phrases.location_text(span)
    head.headline(word, phrases.violation_title(claim_result), location, style)
    function = module.evaluated_claims().get(claim_result.name)
    head.add_wrapped("", escape_controls(phrases.docstring_summary(function)))
    head.add_lines("because", explain_violation(module, sources, claim_result, head.text_width))
    add_deadlock_rows(head, module, claim_result, options)
    for line in _operand_diff_lines(module, sources, analysis):
        head.add_wrapped("apart", line)
    head.add_wrapped("needed", _required_steps_text(analysis))
    footer = LabeledRows(options)
    is_lasso = False
    if isinstance(verdict := claim_result.verdict, Violated) and verdict.loop is not None:
        is_lasso = True
        add_blocked_rows(footer, verdict.blocked, options, is_grouped=verdict.has_cycle)
        add_fairness_advice(footer, module, verdict.loop)
    _add_starved_actions(footer, module, analysis.starved)
    is_fairness = claim_result.kind is ClaimKind.REFINEMENT and is_lasso
    if claim_result.kind is ClaimKind.TEMPORAL and not is_lasso:  # a bad prefix
        footer.add_wrapped(
            "lost", "the violation is unavoidable after the last step, if not earlier"
        )
    # Alternatives are not searched for covers, or for an abstract spec's fairness.
    elif not (is_cover or is_fairness):
        _add_point_of_no_return(footer, module, analysis)
    parts = [head.text(), _required_steps_table(module, analysis, options)]
    return "\n\n".join(part for part in [*parts, footer.text()] if part)


def _operand_diff_lines(
    module: Typed, sources: Mapping[str, SourceFile], analysis: TraceAnalysis
) -> Iterator[str]:
    verdict = analysis.minimised.verdict
    claim = module.find_claim(analysis.minimised.name)
    if claim is None or not isinstance(verdict, Violated) or claim.kind is ClaimKind.COVER:
        return
    if not module.has_bodies or verdict.explanation is not None:
        return
    *before, last = (step.state for step in verdict.trace.steps)
    old = before[-1] if before and claim.over_steps else None
    try:
        reason = truth_explanation.explain_claim(module, claim, verdict.binding, last or (), old)
    except EvaluationError:
        return
    for fact in truth_explanation.walk_explanation(reason):
        if isinstance(fact, truth_explanation.Fact):
            for line in _diff_operands(fact):
                yield f"{truncate(source_text(fact.expr, sources))}: {line}"


def _required_steps_text(analysis: TraceAnalysis) -> str:
    kept = {step.number for step in analysis.necessary_steps}
    total = analysis.original_length
    if total == 0:
        return "no steps: the initial state suffices"
    if len(kept) == total:
        return f"all {phrases.steps_text(total)}" if analysis.is_minimal else _NOT_MINIMAL_NOTE
    removed = [number for number in range(1, total + 1) if number not in kept]
    text = f"{len(kept)} of {phrases.steps_text(total)} (removed: {_format_ranges(removed)})"
    return text if analysis.is_minimal else f"{text}; {_NOT_MINIMAL_NOTE}"


def _format_ranges(numbers: Sequence[int]) -> str:
    """Format sorted numbers as ranges: `2, 5 to 7`."""
    parts: list[list[int]] = []
    for number in numbers:
        if parts and parts[-1][-1] == number - 1:
            parts[-1].append(number)
        else:
            parts.append([number])
    return ", ".join(
        str(part[0]) if len(part) == 1 else f"{part[0]} to {part[-1]}" for part in parts
    )


def _required_steps_table(module: Typed, analysis: TraceAnalysis, options: RenderOptions) -> str:
    """Return a table of the required steps, each with the effect of removing it."""
    if not analysis.necessary_steps or not isinstance(analysis.minimised.verdict, Violated):
        return ""
    is_cover = analysis.minimised.kind is ClaimKind.COVER
    otherwise = "not reached" if is_cover else "no violation"
    rows = [("step", "action", "if removed")]
    steps, labeler = pairwise(analysis.minimised.verdict.trace.steps), ChoiceLabeler(module)
    for necessary, (before, step) in zip(analysis.necessary_steps, steps, strict=True):
        missed = (
            otherwise
            if necessary.first_disabled is None
            else f"step {necessary.first_disabled} is disabled"
        )
        width = options.width - len("step    step 1000 is disabled")
        lines = wrap(format_step(module, step), width, subsequent_indent="  ")
        chosen = choice_lines(labeler.label_choices(before.state, step))
        for event in (*chosen, *event_lines(module, step)):
            lines += wrap(event, width, initial_indent="  ", subsequent_indent="    ")
        rows.append((str(necessary.number), "\n".join(lines), missed))
    return "\n".join(table_lines(rows, ("right", "left", "left")))


def _add_starved_actions(
    rows: LabeledRows, module: Typed, starved: Sequence[StarvedAction]
) -> None:
    """Add the actions that are enabled somewhere in the lasso's loop but never taken."""
    fairness = module.fairness()
    for action in starved[:_MAX_STARVED_ACTIONS]:
        step = format_step(module, Step(action.action, action.arguments, (), None))
        kind = fairness.get(action.action)
        where = f"enabled in {phrases.state_text(action.enabled_after)}"
        if action.disabled_after is not None:
            where += f", disabled in {phrases.state_text(action.disabled_after)}"
        why = "it has no fairness condition" if kind is None else f"it is {kind}ly fair"
        rows.add_wrapped("never taken", f"{step}: {where}; {why}")
    if len(starved) > _MAX_STARVED_ACTIONS:
        rows.add("", f"and {len(starved) - _MAX_STARVED_ACTIONS} more")


def _add_point_of_no_return(rows: LabeledRows, module: Typed, analysis: TraceAnalysis) -> None:
    """Add the step that makes the violation unavoidable, and how to avoid it before then."""
    point = analysis.point_of_no_return
    has_faults = any(action.fault for action in module.actions)
    unavoidable = f"{'barring further faults, ' if has_faults else ''}the violation is unavoidable"
    if point is None:
        text = (
            "not yet: the violation is still avoidable after the last step"
            if analysis.is_no_return_decided
            else f"the point of no return is unknown: {_STATE_LIMIT_NOTE}"
        )
        rows.add_wrapped("lost", text)
        return
    if point.number == 0:
        rows.add_wrapped("lost", f"{unavoidable} from the initial state")
        return
    numbers = (0, *(needed.number for needed in analysis.necessary_steps))
    index = numbers.index(point.number)
    verdict = analysis.minimised.verdict
    steps = verdict.trace.steps if isinstance(verdict, Violated) else ()
    step = f"step {point.number}, {format_step(module, steps[index])}"
    if not point.is_first:
        rows.add_wrapped(
            "lost", f"{unavoidable} after {step}; earlier steps are undecided: {_STATE_LIMIT_NOTE}"
        )
    elif index == len(steps) - 1:
        rows.add_wrapped("lost", f"the violation is avoidable until {step}")
    else:
        rows.add_wrapped("lost", f"{unavoidable} after {step}")
    for number, alternative in enumerate(point.alternatives):
        text = _alternative_text(module, steps[index], alternative)
        lead = f"step {point.number} is safe" if number == 0 else "or"
        rows.add_wrapped("instead" if number == 0 else "", f"{lead} {text}")


def _alternative_text(module: Typed, fatal: Step, steps: Sequence[Step]) -> str:
    """Describe the preceding steps, or the other choices, that make the `fatal` step safe."""
    if len(steps) == 1 and (steps[0].action, steps[0].arguments) == (fatal.action, fatal.arguments):
        return _choices_text(steps[0])
    texts = (format_step(module, x) + (f", {_choices_text(x)}" if x.choices else "") for x in steps)
    return f"after {', then '.join(texts)}"


def _choices_text(step: Step) -> str:
    return f"if it chooses {truncate(_format_values(step.choices), _MAX_CHOICES_WIDTH)}"


def why_json(spec: str, analysis: TraceAnalysis, exit_code: int) -> str:
    """Return the analysis of a trace of `spec` as one line of JSON."""
    point = analysis.point_of_no_return
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "why": spec,
        "property": analysis.minimised.name,
        "kind": analysis.minimised.kind.value,
        "exit_code": exit_code,
        "complete": analysis.is_complete,
        "steps": analysis.original_length,
        "needed": [
            {"step": step.number, "missed": step.first_disabled}
            for step in analysis.necessary_steps
        ],
        "lost": None if point is None else _point_of_no_return_json(point),
        "never_taken": [
            {
                "action": starved.action,
                "arguments": binding_json(starved.arguments),
                "possible": starved.enabled_after,
                "impossible": starved.disabled_after,
            }
            for starved in analysis.starved
        ],
    }
    return json_line(report | explanation_json(analysis.minimised))


def _point_of_no_return_json(point: PointOfNoReturn) -> Json:
    alternatives: list[Json] = [[call_json(step) for step in steps] for steps in point.alternatives]
    return {"step": point.number, "first": point.is_first, "instead": alternatives}


# --- Show which elements differ between the two sides of a failed comparison.
#
# [Message1, Message2] == [Message1, Message3]    at 1: Message2 and Message3


def _diff_operands(fact: truth_explanation.Fact) -> tuple[str, ...]:
    """Describe the elements in which the operands of a false comparison differ.

    The result is empty for scalars and small collections.
    """
    if not isinstance(fact.expr, Compare) or len(fact.values) != 2:  # noqa: PLR2004  # two sides
        return ()
    (_, left), (_, right) = fact.values
    if max(_collection_size(left), _collection_size(right)) < _MAX_SIZE_WITHOUT_DIFF:
        return ()
    match fact.expr.op, fact.truth:
        case Relation.EQ, False:
            return tuple(_describe_differences(left, right))
        case ((Relation.LE | Relation.LT), False) if isinstance(left, frozenset):
            return tuple(_describe_unique_elements(sorted_canonically(left - _as_set(right)), []))
        case ((Relation.GE | Relation.GT), False) if isinstance(left, frozenset):
            return tuple(_describe_unique_elements([], sorted_canonically(_as_set(right) - left)))
        case _:
            return ()


def _as_set(value: Value) -> frozenset[Value]:
    return value if isinstance(value, frozenset) else frozenset()


def _collection_size(value: Value) -> int:
    match value:
        case frozenset() | tuple():
            return len(value)
        case MapValue(items):
            return len(items)
        case BagValue(counts):
            return len(counts)
        case _:
            return 0


def _describe_differences(left: Value, right: Value) -> Iterator[str]:
    match left, right:
        case frozenset(), frozenset():
            yield from _describe_unique_elements(
                sorted_canonically(left - right), sorted_canonically(right - left)
            )
        case tuple(), tuple():
            pairs = enumerate(zip(left, right, strict=False))
            for index, (one, other) in pairs:
                if one != other:
                    yield _difference_text(f"at {index}", one, other)
                    return
            shorter = min(len(left), len(right))
            yield from _describe_unique_elements(left[shorter:], right[shorter:])
        case MapValue(), MapValue():
            yield from _describe_unique_elements(
                [key for key in left if key not in right], [key for key in right if key not in left]
            )
            for key in left:
                if key in right and left[key] != right[key]:
                    yield _difference_text(f"at {format_value(key)}", left[key], right[key])
        case BagValue(), BagValue():
            for element in sorted_canonically(
                {key for bag in (left, right) for key, _ in bag.counts}
            ):
                if left.count(element) != right.count(element):
                    counts = left.count(element), right.count(element)
                    yield f"{_difference_text(format_value(element), *counts)} times"
        case Record(names=names), Record():
            pairs = zip(names, left.values, right.values, strict=True)
            for name, one, other in pairs:
                if one != other:
                    yield _difference_text(name, one, other)
        case _:
            return


def _difference_text(place: str, left: Value, right: Value) -> str:
    return f"{place}: {format_value(left)} and {format_value(right)}"


def _describe_unique_elements(left: Sequence[Value], right: Sequence[Value]) -> Iterator[str]:
    if left:
        yield f"only on the left: {_format_values(left)}"
    if right:
        yield f"only on the right: {_format_values(right)}"


def _format_values(values: Sequence[Value]) -> str:
    return ", ".join(map(format_value, values))
