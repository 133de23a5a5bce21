"""Build the view model of one spec from its outcome."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from itertools import chain
from typing import assert_never

from modelcheck.ir.claims import STUCK
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Function
from modelcheck.ir.values import MapValue, Value, format_value, sorted_canonically
from modelcheck.report import phrases
from modelcheck.report.diagrams.data_flow import fields_read
from modelcheck.report.explanations import liveness
from modelcheck.report.explanations.disabled_actions import disabled_action_lines
from modelcheck.report.explanations.vacuity import (
    constraint_exit_text,
    vacuity_line,
    vacuity_span,
    vacuity_trace,
)
from modelcheck.report.explanations.violations import explain_violation_unwrapped
from modelcheck.report.html import trace_view
from modelcheck.report.html.headline import livelock_headline, violation_headline
from modelcheck.report.html.render import render_template
from modelcheck.report.html.state_phrases import explain_blocked_processes
from modelcheck.report.html.view_model import (
    CtiView,
    SpecView,
    TraceResultView,
    TraceView,
    ValueChange,
    VerdictView,
)
from modelcheck.report.notes import cut_short_text, dead_code_lines, python_tier_note
from modelcheck.report.profile import profile_tables, summary_rows
from modelcheck.report.step_table import format_step
from modelcheck.report.terminal import LabeledRows, RenderOptions
from modelcheck.report.text.check import add_statistics, titled_report
from modelcheck.report.text.prove import (
    cti_text,
    fairness_text,
    model_scope_text,
    required_assumption_text,
)
from modelcheck.report.trace_formats.trace_selection import SelectedTrace, select_walks
from modelcheck.report.traces.record_display import readable_records
from modelcheck.results import verdict as verdicts
from modelcheck.results.outcome import Outcome
from modelcheck.results.vacuity import StuckInstance
from modelcheck.semantics.trace import Binding, Trace, format_binding

_TEXT_WIDTH = 90
"""The width of preformatted blocks."""


def spec_section(outcome: Outcome, options: RenderOptions) -> str:
    """Return the HTML section of a spec."""
    text = titled_report(outcome, options.for_file())
    section = render_template("spec.html", spec=build_spec_view(outcome, text))
    if (profile := outcome.result.profile) is not None:
        summary, tables = summary_rows(profile, outcome.result), profile_tables(profile)
        section += render_template("profile.html", profile=profile, summary=summary, tables=tables)
    return section


@readable_records
def build_spec_view(outcome: Outcome, text: str) -> SpecView:
    """Return the view model of a spec; `text` is its text report.

    Cost: re-executes every step of each displayed trace in the interpreter.
    """
    result = outcome.result
    violations: list[TraceResultView] = []
    last = None
    for claim, verdict in result.violations:
        is_repeated = (
            not (result.proofs or verdict.explanation) and (verdict.trace, verdict.loop) == last
        )
        violations.append(_violation_view(outcome, claim, verdict, is_repeated_trace=is_repeated))
        last = verdict.trace, verdict.loop
    reached = [
        _cover_view(outcome, cover, cover.witness)
        for cover in result.covers
        if cover.witness is not None
    ]
    statistics = LabeledRows(RenderOptions(_TEXT_WIDTH))
    add_statistics(statistics, outcome)
    return SpecView(
        spec=outcome.spec,
        name=outcome.module.name,
        description=phrases.first_paragraph(outcome.module.doc),
        declared=_variant_status(outcome),
        verdict=outcome.verdict.value,
        reason=outcome.reason or "",
        model=model_scope_text(outcome),
        verdicts=(*_verdict_views(outcome), *_vacuity_views(outcome), *_lemma_views(outcome)),
        findings=(
            *(violations or reached),
            *_vacuity_trace_views(outcome),
            *map(partial(_walk_view, outcome), select_walks(outcome)),
        ),
        figures=statistics.text(),
        text=text,
        is_proof=result.method.is_proof,
        never_ran=tuple(dead_code_lines(result)),
        dead_code=result.dead_code,
        ctis=tuple(_cti_views(outcome)),
        lemmas=tuple(lemma.method for lemma in result.lemmas),
        imports=tuple(sorted({line for lemma in result.lemmas for line in lemma.imports})),
        note=python_tier_note(outcome),
        abstractions=result.abstractions,
    )


def _variant_status(outcome: Outcome) -> str:
    if outcome.declared is None:
        return ""
    return "not as declared" if outcome.differs_from_declaration else "as declared"


def _verdict_views(outcome: Outcome) -> Iterator[VerdictView]:
    """Yield a row for each claim that is not violated and for each cover."""
    functions = outcome.module.evaluated_claims()
    for result in outcome.result.properties:
        description = phrases.docstring_summary(functions.get(result.name))
        match result.verdict:
            case verdicts.Holds(
                method=verdicts.Method.INDUCTION | verdicts.Method.FOR_ALL, within=within
            ):
                word = f"proved within {' and '.join(within)}" if within else "proved"
                yield _proved_claim_view(outcome, result.name, description, word)
            case verdicts.Holds() if hidden := phrases.cut_off_text(outcome):
                yield VerdictView(
                    "cut off", result.name, description, f"{phrases.NOT_VIOLATED_YET}; {hidden}"
                )
            case verdicts.Holds(fair=fair, within=within):
                names = ", ".join(name for name, _ in fair)
                word = f"holds within {' and '.join(within)}" if within else "holds"
                yield VerdictView(
                    word, result.name, description, f"under fairness of {names}" if names else ""
                )
            case verdicts.Inconclusive():
                detail = phrases.inconclusive_text(result.verdict)
                yield VerdictView("inconclusive", result.name, description, detail)
            case verdicts.Violated():
                pass
            case _:
                assert_never(result.verdict)
    for cover in outcome.result.covers:
        description = phrases.docstring_summary(functions.get(cover.name))
        if cover.witness is not None:
            detail = phrases.reached_text(cover.witness, cover.hits)
            yield VerdictView("reached", cover.name, description, detail)
        elif outcome.result.is_exhaustive_within_constraints:
            yield VerdictView("unreached", cover.name, description, "so the claims may be vacuous")


def _vacuity_views(outcome: Outcome) -> Iterator[VerdictView]:
    for vacuous_pass in outcome.result.untested:
        line = vacuity_line(vacuous_pass, outcome.module, outcome.sources)
        yield VerdictView(
            "untested", vacuous_pass.name, "", line.removeprefix(f"{vacuous_pass.name}: ")
        )
    for entry in outcome.result.cut_short:
        name = entry.advice.value
        yield VerdictView("note", name, "", f"not run{cut_short_text(entry).removeprefix(name)}")
    for note in outcome.history_notes:
        yield VerdictView("note", note.guarantees[0].rpartition(".")[0], "", note.text)


def _vacuity_trace_views(outcome: Outcome) -> Iterator[TraceResultView]:
    """Yield each distinct trace to a stuck instance, or to a cut that makes a claim vacuous."""
    module, sources, shown = outcome.module, outcome.sources, set["Trace"]()
    for vacuous_pass in outcome.result.untested:
        trace = vacuity_trace(vacuous_pass)
        is_stuck = isinstance(vacuous_pass.cause, StuckInstance)
        if trace is None or trace in shown or not (vacuous_pass.ends_at_cut or is_stuck):
            continue
        shown.add(trace)
        span = module.claim_spans().get(vacuous_pass.name) or vacuity_span(vacuous_pass, module)
        yield TraceResultView(
            is_violation=False,
            name=STUCK if is_stuck else f"the cut ({vacuous_pass.name})",
            sentence=vacuity_line(vacuous_pass, module, sources),
            place=f"{span.path}:{span.line}",
            length=phrases.trace_length_text(outcome, trace)
            if is_stuck
            else constraint_exit_text(trace),
            model=phrases.model_text(outcome),
            trace=_witness_view(outcome, vacuous_pass.name, (), trace),
        )


def _proved_claim_view(outcome: Outcome, name: str, description: str, word: str) -> VerdictView:
    """Return the row of a proved claim, with its induction depth and required assumptions."""
    proof = outcome.result.proof(name)
    if proof is None:
        return VerdictView(word, name, description, "")
    steps = f"by induction over {phrases.steps_text(proof.k or 1)}"
    if (argument := proof.liveness) is not None:
        fairness = fairness_text(outcome.module, argument)
        steps = f"with {fairness}, by termination: {'; then '.join(argument.ranking)}"
    if scope := phrases.reachable_set_text([proof]):
        steps += f", from {scope}"
    needs = tuple(
        required_assumption_text(need) for need in proof.assumption_necessity if need.is_needed
    )
    invariant = tuple(f"the invariant {conjunct}" for conjunct in proof.inferred_invariant)
    return VerdictView(word, name, description, steps, (*needs, *invariant))


def _lemma_views(outcome: Outcome) -> Iterator[VerdictView]:
    """Yield a row for each lemma that a proof uses."""
    claimed = {claim.name for claim in outcome.result.properties}
    used = {name for proof in outcome.result.proofs for name in proof.lemmas} - claimed
    for claim in outcome.module.claims:
        if claim.name in used:
            yield VerdictView("lemma", claim.name, phrases.docstring_summary(claim.function), "")


def _fairness_notes(module: Typed, loop: verdicts.LassoLoop, trace: Trace) -> Iterator[str]:
    yield from liveness.fairness_lines(module, loop, trace)
    if loop.missing or loop.is_unfixable_by_fairness:
        yield liveness.missing_fairness_text(module, loop)
    for advice, method in liveness.fairness_advice(module, loop):
        yield " ".join([advice, *map(str.strip, method)])


def _violation_view(
    outcome: Outcome,
    claim_result: verdicts.PropertyResult,
    violated: verdicts.Violated,
    *,
    is_repeated_trace: bool,
) -> TraceResultView:
    trace, loop = violated.trace, violated.loop
    proof = outcome.result.proof(claim_result.name)
    module = outcome.module_for_claim(claim_result.name)
    timelines = trace_view.claim_timelines(module, outcome.sources, trace, claim_result)
    values = next(
        (timeline.held for timeline in timelines if timeline.name == claim_result.name), None
    )
    violating_steps = [number for number, held in enumerate(values or ()) if held is False]
    explanation = violated.explanation
    if explanation is None:
        headline = violation_headline(module, claim_result, violated)
        because = tuple(explain_violation_unwrapped(module, outcome.sources, claim_result))
        blocked = tuple(explain_blocked_processes(module, outcome.sources, claim_result, violated))
    else:  # These would describe the history's fields.
        headline, because, blocked = "", (), ()
        timelines = tuple(timeline for timeline in timelines if not timeline.is_condition)
    functions = _claim_functions(outcome, claim_result.name)
    if loop is not None and module.has_bodies and explanation is None:
        read = {*fields_read(functions)}
        headline = headline or livelock_headline(module, trace, loop.start, read)
    context = trace_view.TraceContext(
        functions=functions,
        binding=violated.binding if explanation is None else (),
        timelines=timelines,
        violating_steps=tuple(violating_steps)
        or ((trace.depth,) if loop is None else tuple(_loop_steps(loop.start, trace))),
        names_read=violated.names_read,
        loop=violated.loop_start,
        lost=violated.point_of_no_return,
        events=() if explanation is None else explanation.events,
        processes=() if explanation is None else tuple(value for _, value in violated.binding),
    )
    if loop is None:
        notes, length = (), phrases.trace_length_text(outcome, trace)
    else:
        notes = tuple(_fairness_notes(module, loop, trace))
        shift = phrases.cycle_shift_text(module, trace, loop.start)
        length = liveness.lasso_length_text(trace, loop.start, shift)
        length += phrases.hunted_text(outcome, trace)
    disabled = violated.blocked if violated.has_cycle and explanation is None else ()
    return TraceResultView(
        is_violation=True,
        name=phrases.violation_title(claim_result),
        sentence=phrases.claim_description(outcome, claim_result),
        headline=headline,
        place=phrases.claim_location(outcome, claim_result),
        length=length if proof is None else phrases.steps_text(trace.depth),
        model=phrases.model_text(outcome) if proof is None else format_binding(proof.values),
        because=because,
        blocked=blocked,
        disabled_in_loop="\n".join(disabled_action_lines(disabled, _TEXT_WIDTH, is_grouped=True)),
        notes=notes,
        debug_command=tuple(phrases.debug_command_lines(outcome, claim_result.name, trace.depth))
        if proof is None
        else (),
        trace=None
        if is_repeated_trace
        else trace_view.build_trace_view(module, outcome.sources, trace, context),
        explanation="" if explanation is None else _as_sentence(explanation.text),
    )


def _as_sentence(text: str) -> str:
    return f"P{text[1:]}." if text.startswith("process ") else f"{text}."


def _loop_steps(start: int, trace: Trace) -> range:
    """Return the steps of a lasso's loop, or the last step if it stutters."""
    return range(min(start + 1, trace.depth), trace.depth + 1)


def _cover_view(outcome: Outcome, cover: verdicts.CoverResult, trace: Trace) -> TraceResultView:
    binding_text = format_binding(cover.binding)
    function = outcome.module.evaluated_claims()[cover.name]
    span = outcome.module.claim_spans()[cover.name]
    return TraceResultView(
        is_violation=False,
        name=cover.name,
        sentence=phrases.docstring_summary(function) or cover.name,
        place=f"{span.path}:{span.line}",
        length=phrases.trace_length_text(outcome, trace),
        model=phrases.model_text(outcome),
        notes=(f"with {binding_text}",) if binding_text else (),
        debug_command=tuple(phrases.debug_command_lines(outcome, cover.name, trace.depth)),
        trace=_witness_view(outcome, cover.name, cover.binding, trace),
    )


def _walk_view(outcome: Outcome, walk: SelectedTrace) -> TraceResultView:
    return TraceResultView(
        is_violation=False,
        name=f"the end of {walk.name}",
        sentence=walk.sentence,
        place=outcome.spec,
        length=phrases.trace_length_text(outcome, walk.trace),
        model=phrases.model_text(outcome),
        trace=_witness_view(outcome, walk.name, (), walk.trace),
    )


def _witness_view(outcome: Outcome, name: str, binding: Binding, trace: Trace) -> TraceView:
    """Return the view of a trace that is shown for the claim `name`, but does not violate it."""
    module, sources = outcome.module, outcome.sources
    timelines = trace_view.claim_timelines(module, sources, trace, None)
    context = trace_view.TraceContext(
        functions=_claim_functions(outcome, name), binding=binding, timelines=timelines
    )
    return trace_view.build_trace_view(module, sources, trace, context)


def _claim_functions(outcome: Outcome, name: str) -> tuple[Function, ...]:
    """Return the functions that define the claim `name`, unless it is a history's."""
    if name in outcome.module.promises():
        return ()
    for temporal in outcome.module.temporal:
        if temporal.name == name and outcome.module.has_bodies:
            return temporal.bodies
    function = outcome.module.evaluated_claims().get(name)
    return () if function is None else (function,)


def _cti_views(outcome: Outcome) -> Iterator[CtiView]:
    """Yield a view of the CTI of each claim that is not inductive."""
    for result in outcome.result.properties:
        proof = outcome.result.proof(result.name)
        if proof is None or proof.counterexample_to_induction is None:
            continue
        module, cti = outcome.module, proof.counterexample_to_induction
        start, end = cti.trace.steps[0], cti.trace.steps[-1]
        after = end.state or start.state or ()
        fields = zip(module.fields, start.state or (), after, strict=True)
        yield CtiView(
            name=result.name,
            sentence=phrases.claim_docstring(module, result.name),
            place=phrases.claim_location(outcome, result),
            because=_capitalised_sentence(cti_text(outcome, result, cti)),
            model="; ".join((format_binding(cti.values), *cti.remarks)),
            step=format_step(module, end),
            parts=tuple(
                chain(*(_comparison_rows(field.name, old, new) for field, old, new in fields))
            ),
            error=end.error or "",
        )


def _capitalised_sentence(text: str) -> str:
    return f"{text[:1].upper()}{text[1:]}."


def _comparison_rows(name: str, old: Value, new: Value) -> Iterator[ValueChange]:
    """Yield a field's old and new value; for a dict, one row per key."""
    match old, new:
        case MapValue(), MapValue() if old or new:
            for key in sorted_canonically({*old, *new}):
                values = (
                    format_value(mapping[key]) if key in mapping else "" for mapping in (old, new)
                )
                yield ValueChange(f"{name}[{format_value(key)}]", *values)
        case _:
            yield ValueChange(name, format_value(old), format_value(new))
