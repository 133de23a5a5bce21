"""Failures with source locations: the common input of the CI formats."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.report import phrases
from modelcheck.report.dead_stores import dead_stores
from modelcheck.report.explanations.vacuity import untested_message, vacuity_span
from modelcheck.report.notes import python_tier_note
from modelcheck.report.step_table import format_step
from modelcheck.report.traces.call_stack import stack_lines
from modelcheck.report.traces.events import event_lines, visible_changes
from modelcheck.results.verdict import PropertyResult, Reason, Violated
from modelcheck.semantics.trace import Trace, format_binding
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import Module, Typed
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.results.outcome import Outcome
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import Span


_QUOTED_NAME: Final = re.compile("`([^`]*)`")


@frozen
class FlowStep:
    """A step of a counterexample, located at its action."""

    span: Span
    text: str


@frozen
class Problem:
    """An error or warning about `spec`.

    `code` is a diagnostic code or a claim kind, and `name` distinguishes problems with the same
    code. `rule` describes a diagnostic code.
    """

    spec: str
    code: str
    name: str
    message: str
    span: Span
    flow: tuple[FlowStep, ...] = ()
    is_viable: bool = False
    rule: str = ""


def problem_from_diagnostic(spec: str, diagnostic: Diagnostic) -> Problem:
    """Convert a diagnostic; the first name that its message quotes identifies the problem."""
    message = f"{diagnostic.message}; {diagnostic.help}" if diagnostic.help else diagnostic.message
    named = _QUOTED_NAME.search(diagnostic.message)
    name = named[1] if named else diagnostic.message
    rule = phrases.first_paragraph(type(diagnostic).__doc__ or "")
    is_warning = diagnostic.severity == "warning"
    return Problem(
        spec, diagnostic.code, name, message, diagnostic.span, is_viable=is_warning, rule=rule
    )


def no_verdict_problems(no_verdict: NoVerdict) -> list[Problem]:
    """Convert the diagnostics that say why there is no verdict."""
    spec = no_verdict.subject or "mc"
    return [problem_from_diagnostic(spec, diagnostic) for diagnostic in no_verdict.findings]


def collect_problems(outcome: Outcome) -> tuple[Problem, ...]:
    """Return the failures of a spec, or the mismatch of a variant, followed by warnings.

    A passing spec has only warnings, about vacuous claims, dead stores and uncompiled code.
    """
    own = outcome.warnings if outcome.declared is None else ()  # a variant would repeat them
    warnings = (
        problem_from_diagnostic(outcome.spec, found) for found in (*own, *dead_stores(outcome))
    )
    return (*verdict_problems(outcome), *warnings, *_python_tier_problems(outcome))


def _python_tier_problems(outcome: Outcome) -> Iterator[Problem]:
    """Yield the note on a spec that is not compiled; its variants would only repeat it."""
    note = python_tier_note(outcome)
    if note is not None and outcome.declared is None:
        problem = problem_from_diagnostic(outcome.spec, note.reasons[0])
        yield replace(problem, message=note.text, is_viable=True)


def verdict_problems(outcome: Outcome) -> tuple[Problem, ...]:
    """Return the problems that the search found, without those of static checks."""
    module = outcome.module
    if not outcome.exit_code:
        return () if outcome.declared is not None else tuple(_vacuity_problems(outcome))
    if outcome.declared is not None:
        message = f"the variant is not as declared: {outcome.reason}"
        undeclared, violations = outcome.declared.undeclared, _violation_problems(outcome)
        flow = next((problem.flow for problem in violations if problem.name in undeclared), ())
        return (Problem(outcome.spec, "variant", module.name, message, module.span, flow),)
    problems = [*_violation_problems(outcome), *_unreached_cover_problems(outcome)]
    for name, text in phrases.unconfirmed_texts(outcome).items():
        span = module.claim_spans().get(name, module.span)
        problems.append(Problem(outcome.spec, "inconclusive", name, text, span))
    if not problems:
        why = next((reason for reason in Reason if reason.value == outcome.reason), None)
        reason = outcome.reason or "" if why is None else phrases.inconclusive_reason_text(why)
        message = f"{module.name} is not verified: {reason}"
        code = "inconclusive" if outcome.result.stopped else "refinement"
        problems = [Problem(outcome.spec, code, module.name, message, module.span, is_viable=True)]
    return tuple(problems)


def _vacuity_problems(outcome: Outcome) -> Iterator[Problem]:
    for vacuous_pass in outcome.result.untested:
        span = vacuity_span(vacuous_pass, outcome.module)
        message = untested_message(vacuous_pass, outcome.module, outcome.sources)
        yield Problem(outcome.spec, "untested", vacuous_pass.name, message, span, is_viable=True)


def _violation_problems(outcome: Outcome) -> Iterator[Problem]:
    for result, violated in outcome.result.violations:
        trace, start, explanation = violated.trace, violated.loop_start, violated.explanation
        is_finite = start is None
        length = f"after {phrases.steps_text(trace.depth)}" if is_finite else "by an infinite trace"
        text = f"`{phrases.violation_title(result)}` is violated {length}"
        if explanation is not None:
            text += f": {explanation.text}"
        else:
            text += f", with {format_binding(violated.binding)}" if violated.binding else ""
            text += f": {violated.message or phrases.claim_description(outcome, result)}"
        text = ", ".join([text, *stack_lines(violated.stack)[:1]])
        span = _violation_span(outcome, result)
        flow = _flow_steps(outcome.module_for_claim(result.name), trace, start)
        yield Problem(outcome.spec, result.kind.value, result.name, text, span, flow)


def _unreached_cover_problems(outcome: Outcome) -> Iterator[Problem]:
    module = outcome.module
    for cover in outcome.result.covers:
        if cover.witness is None and outcome.result.is_exhaustive_within_constraints:
            description = phrases.claim_docstring(module, cover.name)
            message = f"`{cover.name}` is not reached, so the claims may be vacuous: {description}"
            span = module.claim_spans()[cover.name]
            yield Problem(outcome.spec, "cover", cover.name, message.rstrip(": "), span)


def _violation_span(outcome: Outcome, claim_result: PropertyResult) -> Span:
    """Return the span of the claim, of the action that raised, or else of the spec."""
    module = outcome.module
    span = module.claim_spans().get(claim_result.name)
    if span is not None:
        return span
    if claim_result.kind is ClaimKind.EVALUATION and isinstance(claim_result.verdict, Violated):
        return phrases.failed_step_span(module, claim_result.verdict)
    return module.span


def _flow_steps(module: Typed, trace: Trace, loop: int | None) -> tuple[FlowStep, ...]:
    initial = "; ".join(event_lines(module, trace.steps[0]))
    flow = [FlowStep(module.init.span, f"start: {initial}" if initial else "start")]
    for number, step in enumerate(trace.steps[1:], start=1):
        changes = [] if step.error is None else [f"error: {step.error}", *stack_lines(step.stack)]
        changes += event_lines(module, step)
        changes += map(str, visible_changes(module, trace.steps[number - 1], step))
        text = f"{number}. {format_step(module, step)}: {'; '.join(changes) or 'nothing changes'}"
        flow.append(FlowStep(_action_span(module, step.action), text))
    if loop is not None:
        higher = phrases.cycle_shift_text(module, trace, loop)
        last = f"steps {loop + 1} to {trace.depth} repeat forever{higher}"
        ended = "the last state stutters forever"
        flow.append(FlowStep(flow[-1].span, last if loop < trace.depth else ended))
    return tuple(flow)


def _action_span(module: Module, name: str | None) -> Span:
    return module.init.span if name is None else module.action(name).function.span
