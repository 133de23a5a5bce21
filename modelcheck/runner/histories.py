"""Add the events of histories and the exceptions to traces, and explain violated guarantees."""

from __future__ import annotations

import ast
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from importlib import import_module
from typing import TYPE_CHECKING, Final

from modelcheck.compiler.histories import event_methods
from modelcheck.lang.marks import Role
from modelcheck.limits import STOP_EXCEPTIONS, Deadline
from modelcheck.loader.declarations.classes import marks_of
from modelcheck.results.verdict import Limits, PropertyResult, Result, Violated
from modelcheck.source.explanation_faults import optional_explanation

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.semantics.trace import Binding, Trace

_HANDLER_KEYWORD: Final = re.compile(r"(?m)^[ \t]*(try|with)\b")

EXPLANATION_LIMITS: Final = Limits(seconds=5.0)
"""The verdict stands without an explanation, so that is not worth a long wait."""


def may_handle_exceptions(spec: PreparedSpec) -> bool:
    """Return whether the source may have a handler; if not, no step needs to be run again."""
    loaded = spec.loaded
    # The Python tier runs helper modules that no declaration refers to.
    helpers = () if loaded.module.has_bodies else loaded.file.local_modules()
    sources = (*loaded.sources.values(), *(helper.source for helper in helpers))
    # Most files have none of the keywords, and need not be parsed.
    candidates = (source for source in sources if _HANDLER_KEYWORD.search(source.text))
    return any(source.find(ast.Try, ast.TryStar, ast.With) for source in candidates)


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
    """Return a trace with the events and exceptions of its steps, or of the first `allowed` ones.

    `numbers` renumbers the steps.
    """
    if spec.has_path_states:  # The recorders copy states.
        return trace
    prefix = replace(trace, steps=trace.steps[:allowed])
    if prefix.steps and spec.loaded.module.histories:
        from modelcheck.traces.event_recorder import EventRecorder  # seldom needed

        with optional_explanation("the events of a trace"):
            recorder = EventRecorder(spec.program, event_methods(spec.loaded))
            prefix = recorder.with_events(prefix, numbers)
    if prefix.steps and may_handle_exceptions(spec):
        from modelcheck.traces.exception_recorder import with_exceptions  # seldom needed

        # The trace stands without them, whatever the user's objects do when they are rebuilt.
        with suppress(Exception, *STOP_EXCEPTIONS):
            record = partial(with_exceptions, spec.program, prefix)
            prefix = Deadline.start(EXPLANATION_LIMITS).run_with_limits(record)
    if prefix.steps and spec.loaded.description and spec.loaded.description.graph_cause is not None:
        from modelcheck.traces.object_tracker import with_tracked_objects  # seldom needed

        with suppress(Exception, *STOP_EXCEPTIONS):
            track = partial(with_tracked_objects, spec.program, prefix)
            prefix = Deadline.start(EXPLANATION_LIMITS).run_with_limits(track)
    return replace(trace, steps=(*prefix.steps, *trace.steps[len(prefix.steps) :]))


def explain_claim_result(
    spec: PreparedSpec, result: PropertyResult, numbers: Sequence[int] | None = None
) -> PropertyResult:
    """Return a violated claim with its events and, if it is a guarantee, its explanation."""
    verdict, module = result.verdict, spec.loaded.module
    if not isinstance(verdict, Violated):
        return result
    trace = with_events(spec, verdict.trace, numbers)
    if not module.histories:
        return replace(result, verdict=replace(verdict, trace=trace))
    from modelcheck.semantics.guarantees import explain_guarantee  # seldom needed

    explanation = explain_guarantee(module, result.name, verdict.binding, trace)
    return replace(result, verdict=replace(verdict, trace=trace, explanation=explanation))


def explain_trace(spec: PreparedSpec, name: str, binding: Binding, trace: Trace) -> str | None:
    """Return the sentence for a trace, with its events, that violates the guarantee `name`."""
    from modelcheck.semantics.guarantees import explain_guarantee  # seldom needed

    explanation = None
    with optional_explanation("why the guarantee is violated"):
        explanation = explain_guarantee(spec.loaded.module, name, binding, trace)
    return None if explanation is None else explanation.text


def explain_result(spec: PreparedSpec, result: Result, *, hides_witnesses: bool) -> Result:
    """Return a result with explanations, and with the events of the traces that are not hidden."""
    if result.is_refuted or result.has_path_states:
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
