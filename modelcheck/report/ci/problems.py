"""Failures with source locations: the common input of the CI formats."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import format_value
from modelcheck.report.dead_stores import dead_stores
from modelcheck.report.descriptions import claim_description, claim_docstring, first_paragraph
from modelcheck.report.explanations.vacuity import untested_message, vacuity_span
from modelcheck.report.phrases import inconclusive_reason_text, steps_text, violation_title
from modelcheck.report.traces.state_diff import diff_states
from modelcheck.report.traces.step_table import format_step
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Violated

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import Module, Typed
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.semantics.results.verdict import PropertyResult
    from modelcheck.semantics.trace import Trace
    from modelcheck.source.diagnostic import Diagnostic
    from modelcheck.source.span import Span


_NAMED: Final = re.compile("`([^`]*)`")


@dataclass(frozen=True)
class FlowStep:
    """A step on the way to a problem, and the action that took it."""

    span: Span
    text: str


@dataclass(frozen=True)
class Problem:
    """Something about `spec` that is not as it should be.

    `code` is a code of an error, or the kind of claim; `name` tells those of one code apart.  One
    that `is_open` may be none: it is for a person to judge.  `rule` describes a diagnostic's code.
    """

    spec: str
    code: str
    name: str
    message: str
    span: Span
    run: tuple[FlowStep, ...] = ()
    is_open: bool = False
    rule: str = ""


def problem_from_diagnostic(spec: str, found: Diagnostic) -> Problem:
    """Give what a finding says; the first thing that it names tells it from others of its code."""
    message = f"{found.message}; {found.help}" if found.help else found.message
    named = _NAMED.search(found.message)
    name = named[1] if named else found.message
    rule = first_paragraph(type(found).__doc__ or "")
    is_warning = found.severity == "warning"
    return Problem(spec, found.code, name, message, found.span, is_open=is_warning, rule=rule)


def collect_problems(outcome: Outcome) -> tuple[Problem, ...]:
    """Give what is not well with a spec, or with a twin that is not as declared.

    Where a spec is well, that is what no state puts to the test.  Warnings come last.
    """
    warnings = (problem_from_diagnostic(outcome.spec, each) for each in dead_stores(outcome))
    return (*_verdict_problems(outcome), *warnings)


def _verdict_problems(outcome: Outcome) -> tuple[Problem, ...]:
    module = outcome.module
    if not outcome.exit_code:
        return () if outcome.declared is not None else tuple(_untested(outcome))
    if outcome.declared is not None:
        message = f"the variant is not as declared: {outcome.reason}"
        others = (each for each in _claims(outcome) if each.name in outcome.declared.undeclared)
        run = next((each.run for each in others), ())
        return (Problem(outcome.spec, "variant", module.name, message, module.span, run),)
    found = [*_claims(outcome), *_covers(outcome)]
    if not found:
        why = next((each for each in Reason if each.value == outcome.reason), None)
        said = outcome.reason or "" if why is None else inconclusive_reason_text(why)
        message = f"{module.name} is not verified: {said}"
        code = "inconclusive" if outcome.result.stopped else "refinement"
        found = [Problem(outcome.spec, code, module.name, message, module.span, is_open=True)]
    return tuple(found)


def _untested(outcome: Outcome) -> Iterator[Problem]:
    for each in outcome.result.untested:
        place = vacuity_span(each, outcome.module)
        message = untested_message(each, outcome.module, outcome.sources)
        yield Problem(outcome.spec, "untested", each.name, message, place, is_open=True)


def _claims(outcome: Outcome) -> Iterator[Problem]:
    for each in outcome.result.properties:
        match each.verdict:
            case Violated(trace, binding, message, loop=loop):
                start = None if loop is None else loop.start
                length = (
                    f"after {steps_text(trace.depth)}" if start is None else "by an infinite trace"
                )
                given = ", ".join(f"{name} = {format_value(value)}" for name, value in binding)
                said = [f"`{violation_title(each)}` is violated {length}"]
                said += [f"with {given}"] if given else []
                claimed = message or claim_description(outcome, each)
                yield Problem(
                    outcome.spec,
                    each.kind.value,
                    each.name,
                    f"{', '.join(said)}: {claimed}",
                    _place(outcome, each),
                    _run(outcome.module_of(each.name), trace, start),
                )
            case Holds() | Inconclusive():
                pass
            case _:
                assert_never(each.verdict)


def _covers(outcome: Outcome) -> Iterator[Problem]:
    module = outcome.module
    for each in outcome.result.covers:
        if each.witness is None and outcome.result.is_answered:
            says = claim_docstring(module, each.name)
            message = f"`{each.name}` is not reached, so the claims may be vacuous: {says}"
            span = module.evaluated_claims()[each.name].span
            yield Problem(outcome.spec, "cover", each.name, message.rstrip(": "), span)


def _place(outcome: Outcome, found: PropertyResult) -> Span:
    """Give where a claim stands, or the action that raised; else where the spec begins."""
    module = outcome.module
    claim = module.evaluated_claims().get(found.name)
    if claim is not None:
        return claim.span
    if found.kind is ClaimKind.EVALUATION and isinstance(found.verdict, Violated):
        last = found.verdict.trace.steps[-1].action
        return module.init.span if last is None else module.action(last).function.span
    return module.span


def _run(module: Typed, trace: Trace, loop: int | None) -> tuple[FlowStep, ...]:
    names = [each.name for each in module.fields]
    stops = [FlowStep(module.init.span, "start")]
    for number, step in enumerate(trace.steps[1:], start=1):
        before = trace.steps[number - 1].state
        said = [] if step.error is None else [f"error: {step.error}"]
        if before is not None and step.state is not None:
            said += map(str, diff_states(names, before, step.state))
        text = f"{number}. {format_step(module, step)}: {'; '.join(said) or 'nothing changes'}"
        stops.append(FlowStep(_action(module, step.action), text))
    if loop is not None:
        last = f"steps {loop + 1} to {trace.depth} repeat forever"
        ended = "the last state stutters forever"
        stops.append(FlowStep(stops[-1].span, last if loop < trace.depth else ended))
    return tuple(stops)


def _action(module: Module, name: str | None) -> Span:
    return module.init.span if name is None else module.action(name).function.span
