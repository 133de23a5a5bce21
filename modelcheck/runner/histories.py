"""Add the events of a spec's histories to traces, and explain the violated guarantees."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from importlib import import_module
from typing import TYPE_CHECKING

from modelcheck.compiler.histories import event_methods
from modelcheck.lang.marks import Role
from modelcheck.loader.declarations.classes import marks_of
from modelcheck.semantics.results.verdict import PropertyResult, Result, Violated

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.semantics.trace import Binding, Trace


def promise_hint(module: Module, name: str) -> str | None:
    """Return the fix for selecting a guarantee that no history promises, if `name` is one."""
    path, _, promise = name.rpartition(".")
    histories = [history for history in module.histories if path in {"", history.path}]
    if any(f"{history.path}.{promise}" in module.claim_kinds() for history in histories):
        return None
    for history in histories:
        mark = marks_of(getattr(import_module("modelcheck.guarantees"), history.kind)).get(promise)
        if mark and mark.role is not Role.COVER:
            return f'add `"{promise}"` to the `promises` of `{history.path}`'
    return None


def with_events(
    spec: PreparedSpec,
    trace: Trace,
    numbers: Sequence[int] | None = None,
    *,
    allowed: int | None = None,
) -> Trace:
    """Return a trace with the events of its steps, or of the first `allowed` ones.

    `numbers` renumbers the steps.
    """
    prefix = trace.steps[:allowed]
    if not spec.loaded.module.histories or not prefix:
        return trace
    from modelcheck.traces.event_recorder import EventRecorder  # seldom needed

    recorder = EventRecorder(spec.program, event_methods(spec.loaded))
    recorded = recorder.with_events(replace(trace, steps=prefix), numbers)
    return replace(trace, steps=(*recorded.steps, *trace.steps[len(prefix) :]))


def explain_claim_result(
    spec: PreparedSpec, result: PropertyResult, numbers: Sequence[int] | None = None
) -> PropertyResult:
    """Return a violated claim with its events and, if it is a guarantee, its explanation."""
    verdict, module = result.verdict, spec.loaded.module
    if not module.histories or not isinstance(verdict, Violated):
        return result
    from modelcheck.semantics.guarantees import explain_guarantee  # seldom needed

    trace = with_events(spec, verdict.trace, numbers)
    explanation = explain_guarantee(module, result.name, verdict.binding, trace)
    return replace(result, verdict=replace(verdict, trace=trace, explanation=explanation))


def explain_trace(spec: PreparedSpec, name: str, binding: Binding, trace: Trace) -> str | None:
    """Return the sentence for a trace, with its events, that violates the guarantee `name`."""
    from modelcheck.semantics.guarantees import explain_guarantee  # seldom needed

    explanation = explain_guarantee(spec.loaded.module, name, binding, trace)
    return None if explanation is None else explanation.text


def explain_result(spec: PreparedSpec, result: Result, *, hides_witnesses: bool) -> Result:
    """Return a result with explanations, and with the events of the traces that are not hidden."""
    if not spec.loaded.module.histories or result.is_refuted:
        return result
    # A parameterized proof refutes a claim in another model.
    parameters = spec.loaded.module.parameters
    foreign = {p.name for p in result.proofs if p.module and p.module.parameters != parameters}
    return replace(
        result,
        properties=tuple(
            claim if claim.name in foreign else explain_claim_result(spec, claim)
            for claim in result.properties
        ),
        covers=tuple(
            cover
            if cover.witness is None or hides_witnesses
            else replace(cover, witness=with_events(spec, cover.witness))
            for cover in result.covers
        ),
        walks=tuple(with_events(spec, walk) for walk in result.walks),
    )
