"""Save and load the trace of a position, in the format that `mc replay` reads."""

from __future__ import annotations

import json
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.report.json_report import SCHEMA, trace_json
from modelcheck.report.json_values import encode
from modelcheck.report.saved_traces.errors import InvalidTraceValue
from modelcheck.report.saved_traces.reader import changed_parameters, decode_trace, read_saved_trace
from modelcheck.semantics.results.stepping import Status
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.commands.exploration.position import Position
    from modelcheck.commands.exploration.stepper import Followed, Stepper
    from modelcheck.report.json_values import Json
    from modelcheck.report.saved_traces.reader import SavedTrace
    from modelcheck.semantics.trace import Binding

_TRACE_NAME: Final = "trace"
"""The name of a trace whose last state neither violates a claim nor reaches a cover."""


def save_trace(position: Position) -> str:
    """Return a JSON report that has only the trace, named after what its last state shows.

    Requires: `position` is not the root.
    """
    spec, module = position.shared.spec, position.shared.module
    section, entry = _subject(position)
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "spec": spec.spec,
        "spec_hash": spec.loaded.hash,
        "parameters": _binding_json(module.parameters),
        **({"constants": _binding_json(module.fixed)} if module.fixed else {}),
        section: [entry | {"trace": trace_json(position.trace_with_events, module)}],
    }
    return json.dumps(report, indent=1) + "\n"


def _subject(position: Position) -> tuple[str, dict[str, Json]]:
    """Return the section of the report that the trace belongs in, and its other keys."""
    claims, status = position.claims, position.status
    for each in claims:
        if each.is_violated:
            return "properties", {"name": each.name, "binding": _binding_json(each.binding)}
    for each in claims:
        if each.value is None and each.error is not None:
            name, binding = ClaimKind.EVALUATION.value, _binding_json(each.binding)
            return "properties", {"name": name, "claim": each.name, "binding": binding}
    if status in {Status.ERROR, Status.DEADLOCK}:
        kind = ClaimKind.EVALUATION if status is Status.ERROR else ClaimKind.DEADLOCK
        return "properties", {"name": kind.value}
    for each in claims:
        if each.is_reached:
            return "covers", {"name": each.name, "binding": _binding_json(each.binding)}
    return "covers", {"name": _TRACE_NAME}


def _binding_json(binding: Binding) -> dict[str, Json]:
    return {name: encode(value) for name, value in binding}


def load_trace(
    stepper: Stepper, text: str, path: str = "trace", name: str | None = None
) -> Followed:
    """Follow the trace for the claim or cover `name`, or the first, of the report in `text`.

    The report may be of another class, such as a variant, or of an earlier version of the spec.
    Raises: `ConfigError` (MC330 to MC336) if it has no trace, or not even its initial state fits.
    """
    saved = read_saved_trace(text, path, stepper.module.name, name, allow_other_specs=True)
    try:
        followed = stepper.follow_trace(decode_trace(saved, stepper.module))
    except ConfigError:
        steps = tuple({**each, "state": None} for each in saved.steps)
        followed = _follow_actions(stepper, replace(saved, steps=steps))
    if followed.reason is None or (changed := changed_parameters(saved, stepper.module)) is None:
        return followed
    reason = f"{followed.reason}; the trace was saved with {changed[0]}, not {changed[1]}"
    return replace(followed, reason=reason)


def _follow_actions(stepper: Stepper, saved: SavedTrace) -> Followed:
    """Follow the steps that precede the first with a name or a value that the spec lacks."""
    try:
        return stepper.follow_trace(decode_trace(saved, stepper.module))
    except ConfigError as error:
        (diagnostic,) = error.diagnostics
        if not isinstance(diagnostic, InvalidTraceValue) or diagnostic.step == 0:
            raise
    prefix = replace(saved, steps=saved.steps[: diagnostic.step])
    followed = stepper.follow_trace(decode_trace(prefix, stepper.module))
    dropped = len(saved.steps) - followed.position.depth - 1
    return replace(followed, dropped=dropped, reason=followed.reason or diagnostic.problem)
