"""Convert internal outcomes and values to the public result types."""

from __future__ import annotations

import pickle
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import assert_never

from modelcheck.api import result as public
from modelcheck.api.errors import CheckError, Finding
from modelcheck.ir import values as val
from modelcheck.lang.values import Map
from modelcheck.report import notes
from modelcheck.report.explanations.vacuity import vacuity_line
from modelcheck.report.phrases import unconfirmed_texts
from modelcheck.results import verdict as verdicts
from modelcheck.results.outcome import Outcome
from modelcheck.results.slowdown import Slowdown
from modelcheck.results.vacuity import AtomicCalls, MistypedComparison
from modelcheck.runner.spec_loading import read_diagnostic_sources
from modelcheck.semantics.trace import Binding, Event, Trace
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.render import render_diagnostics


def to_check_result(outcome: Outcome, variants: Iterable[Outcome] = ()) -> public.CheckResult:
    """Convert the outcome of a spec, and those of its variants, to a `CheckResult`."""
    result, module = outcome.result, outcome.module
    figures, note = result.statistics, notes.python_tier_note(outcome)
    remarks = [] if note is None else [note.text]
    remarks += [*notes.result_notes(outcome), *notes.cross_check_notes(result)]
    remarks += [caveat.text for caveat in outcome.history_notes]
    remarks += [*notes.cut_short_notes(result), *unconfirmed_texts(outcome).values()]
    names = module.claim_names()
    vacuous = (entry for entry in result.untested if entry.is_vacuous_liveness)

    def untested_lines(cause: type) -> tuple[str, ...]:
        entries = (entry for entry in result.untested if isinstance(entry.cause, cause))
        return tuple(vacuity_line(entry, module, outcome.sources) for entry in entries)

    return public.CheckResult(
        spec=outcome.spec,
        parameters=to_public_binding(module.parameters),
        verdict=outcome.verdict.value,
        reason=outcome.reason,
        exit_code=int(outcome.exit_code),
        claims=public.ClaimMap(
            ((x.name, _convert_claim(outcome, x)) for x in result.properties), names
        ),
        covers=public.ClaimMap(
            ((x.name, _convert_cover(outcome, x)) for x in result.covers), names
        ),
        actions=Map((action.name, action.taken) for action in result.actions),
        figures=public.Figures(figures.distinct, figures.generated, figures.depth),
        complete=result.complete,
        engine=outcome.engine,
        note="; ".join(remarks) or None,
        untested=tuple(vacuity_line(entry, module, outcome.sources) for entry in result.untested),
        breaks=None if outcome.declared is None else outcome.declared.breaks,
        twins=tuple(to_check_result(variant) for variant in variants),
        seconds=outcome.seconds.total,
        _outcome=pickle.dumps(outcome),
        vacuous=tuple(vacuity_line(entry, module, outcome.sources) for entry in vacuous),
        not_compiled=tuple(map(to_finding, outcome.not_compiled)),
        slowdowns=tuple(map(_convert_slowdown, result.slowdowns)),
        slow_path_share=notes.slow_path_steps(result) / max(1, figures.generated),
        mistyped=untested_lines(MistypedComparison),
        atomic_calls=untested_lines(AtomicCalls),
        dead_messages=_convert_dead_messages(result.dead_messages),
        no_violation_found=result.is_clean_search_by_paths
        or not (outcome.exit_code or result.violations),
    )


def _convert_dead_messages(dropped: verdicts.DeadMessages | None) -> public.DeadMessages | None:
    if dropped is None:
        return None
    return public.DeadMessages(dropped.networks, dropped.rounds, dropped.has_lost_symmetry)


def _convert_slowdown(slowdown: Slowdown) -> public.Slowdown:
    cause, effects = slowdown.cause, tuple(effect.value for effect in slowdown.effects)
    place = cause.span.path or None, cause.span.line or None
    return public.Slowdown(effects, cause.reason, cause.help, *place, slowdown.steps)


def to_finding(diagnostic: Diagnostic) -> Finding:
    """Convert a diagnostic to its public form."""
    span = diagnostic.span
    location = span.path or None, span.line or None, span.column or None
    return Finding(diagnostic.code, diagnostic.message, diagnostic.help, *location)


def to_check_error(diagnostics: tuple[Diagnostic, ...], exit_code: int) -> CheckError:
    """Render diagnostics, with source lines, into a `CheckError`."""
    text = render_diagnostics(diagnostics, read_diagnostic_sources(diagnostics))
    return CheckError(text, tuple(map(to_finding, diagnostics)), int(exit_code))


def _convert_claim(outcome: Outcome, result: verdicts.PropertyResult) -> public.Claim:
    name, kind = result.name, result.kind.value
    match result.verdict:
        case verdicts.Holds(within=within):
            return public.Claim(name, kind, "holds within" if within else "holds")
        case verdicts.Inconclusive(reason):
            return public.Claim(name, kind, "inconclusive", reason.value)
        case verdicts.Violated(trace, binding, message, loop=loop, explanation=explanation):
            fields = [field.name for field in outcome.module_for_claim(name).fields]
            run = to_run(trace, fields, None if loop is None else loop.start)
            claim = public.Claim(
                name,
                kind,
                "violated",
                None,
                to_public_binding(binding),
                run,
                message,
                is_hunted=result.verdict.hunt_seed is not None,
                stack=tuple(map(str, result.verdict.stack)),
            )
            if explanation is None:
                return claim
            events = _convert_events(explanation.events)
            return replace(claim, explanation=explanation.text, events=events)
        case _:
            assert_never(result.verdict)


def _convert_cover(outcome: Outcome, cover: verdicts.CoverResult) -> public.Cover:
    fields = outcome.module.field_names()
    run = None if cover.witness is None else to_run(cover.witness, fields)
    return public.Cover(cover.name, to_public_binding(cover.binding), run, cover.hits)


def to_run(trace: Trace, fields: Sequence[str], loop: int | None = None) -> public.Run:
    """Convert a trace whose states have these fields."""
    steps = (
        public.Step(
            action=step.action,
            arguments=to_public_binding(step.arguments),
            choices=tuple(map(to_public_value, step.choices)),
            state=None
            if step.state is None
            else to_public_binding(tuple(zip(fields, step.state, strict=True))),
            error=step.error,
            stack=tuple(map(str, step.stack)),
            events=_convert_events(step.events or ()),
        )
        for step in trace.steps
    )
    return public.Run(tuple(steps), loop)


def _convert_events(events: Iterable[Event]) -> tuple[public.Event, ...]:
    return tuple(
        public.Event(
            event.step,
            event.history,
            event.name,
            to_public_value(event.process),
            tuple(map(to_public_value, event.arguments)),
        )
        for event in events
    )


def to_public_binding(binding: Binding) -> Map[str, public.Value]:
    """Convert named values."""
    return Map((name, to_public_value(value)) for name, value in binding)


def to_public_value(ir_value: val.Value) -> public.Value:
    """Convert an IR value to a public one; sort elements and enum members become their names."""
    match ir_value:
        case None | bool() | int() | str():
            return ir_value
        case val.Text():
            return "".join(ir_value)
        case val.Atom(_, name, _):
            return name
        case val.Record(kind, _, values) if val.is_tuple(kind):
            return tuple(map(to_public_value, values))
        case val.Record(kind, names, values):
            kind = kind if (label := val.frame_label(kind)) is None else label
            return public.Record(kind, Map(zip(names, map(to_public_value, values), strict=True)))
        case frozenset():
            return frozenset(map(to_public_value, ir_value))
        case tuple():
            return tuple(map(to_public_value, ir_value))
        case val.MapValue(items) | val.BagValue(items):
            return Map((to_public_value(key), to_public_value(value)) for key, value in items)
        case _:
            assert_never(ir_value)
