"""Save and load the trace of a position, in the format that `mc replay` reads.

A saved trace is the JSON report of a simulation, with its parameters. It is filed under a claim
that it violates or a cover that it reaches at its end, and otherwise as a cover named `trace`.

The page's Load button keeps the current parameters. A file on the command line brings its own,
except those in `-p`; with `--model`, it brings none.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from modelcheck.commands.replay.command import LoadedTrace, replay_trace
from modelcheck.engines.replay import RejectedStep
from modelcheck.explorer.position import Position
from modelcheck.explorer.stepper import Followed, Stepper
from modelcheck.ir.claims import ClaimKind
from modelcheck.report import saved_traces
from modelcheck.report.errors import InvalidTraceValue
from modelcheck.report.json_report import SCHEMA, binding_json, trace_json
from modelcheck.report.json_values import DecodeError, Json, decode
from modelcheck.results.state_analysis import ClaimValue, TraceStatus
from modelcheck.results.verdict import LassoLoop, Method, Reason, Violated
from modelcheck.semantics.trace import Binding
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.traces.why.explainer import is_counterexample

_PLAIN_TRACE: Final = ClaimValue(saved_traces.PLAIN_TRACE_NAME, ClaimKind.COVER, value=True)
"""The entry for a trace that violates no claim, and whose last state reaches no cover."""


def save_trace(position: Position, violation: TemporalViolation | None = None) -> str:
    """Return the JSON report of a simulation whose only trace is the one to `position`.

    The trace is listed under `violation`, or else under its last violation, or a cover at its end.
    Requires: `position` is not the root.
    """
    spec, module = position.shared.spec, position.shared.module
    trace: dict[str, Json] = {
        "depth": position.depth,
        "trace": trace_json(position.trace_with_events, module),
    }
    verdict, reason, exit_code = "inconclusive", Reason.SIMULATION.value, ExitCode.INCONCLUSIVE
    properties: list[Json] = []
    covers: list[Json] = []
    claim = _violated_claim(position)
    if violation is not None:
        claim = ClaimValue(violation.name, violation.kind, value=False, binding=violation.binding)
    if claim is None:
        cover = next((value for value in position.claims if value.is_reached), _PLAIN_TRACE)
        binding = binding_json(cover.binding)
        covers.append({"name": cover.name, "reached": True, "binding": binding, **trace})
    else:
        loop = None if violation is None else violation.loop
        entry: dict[str, Json] = {"name": claim.name, "kind": claim.kind.value}
        kind = claim.kind
        if claim.value is None:  # It raises.
            kind = ClaimKind.EVALUATION
            entry = {"name": kind.value, "kind": kind.value, "claim": claim.name}
        verdict, reason = "violated", None
        exit_code = (kind.exit or ExitCode.SAFETY) if loop is None else ExitCode.LIVENESS
        binding = binding_json(claim.binding)
        properties.append({**entry, "verdict": verdict, "binding": binding, "loop": loop, **trace})
    report: dict[str, Json] = {
        "schema": SCHEMA,
        "spec": spec.spec,
        "spec_hash": spec.loaded.hash,
        "model": None,
        "parameters": binding_json(module.parameters),
        **({"constants": binding_json(module.fixed)} if module.fixed else {}),
        "verdict": verdict,
        "reason": reason,
        "exit_code": int(exit_code),
        "engine": "python",
        "method": Method.SIMULATION.value,
        "complete": False,
        "distinct": None,
        "generated": None,
        "depth": position.depth,
        "symmetry": {"applied": False, "sorts": [], "group_order": 1},
        "properties": properties,
        "covers": covers,
        "actions": [],
        "assumptions": [
            {"name": assumption.name, "holds": assumption.holds}
            for assumption in position.shared.model.check_assumptions()
        ],
        "seconds": {"compile": 0, "explore": 0, "total": 0},
    }
    return json.dumps(report, indent=1) + "\n"


def _violated_claim(position: Position) -> ClaimValue | None:
    """Return a claim that fails in the last state, or else the last one that was false."""
    for claim in position.claims:
        if claim.is_violated:
            return claim
    for claim in position.claims:
        if claim.value is None and claim.error is not None:
            return claim
    implicit = {TraceStatus.ERROR: ClaimKind.EVALUATION, TraceStatus.DEADLOCK: ClaimKind.DEADLOCK}
    if (kind := implicit.get(position.status)) is not None:
        return ClaimValue(kind.value, kind, value=False)
    earlier = (claim for before in reversed(position.path) for claim in before.claims)
    return next((claim for claim in earlier if claim.is_violated), None)


def load_trace(
    stepper: Stepper, text: str, path: str = "trace", name: str | None = None
) -> Followed:
    """Follow the trace for the claim or cover `name`, or the first, of the report in `text`.

    The report may be of another class, such as a variant, or of an earlier version of the spec.
    Raises: `ConfigError` (MC330 to MC336) if it has no trace, or not even its initial state fits.
    """
    return follow_saved_trace(stepper, read_trace(stepper, text, path, name))


def read_trace(stepper: Stepper, text: str, path: str, name: str | None) -> saved_traces.SavedTrace:
    """Read the trace that `load_trace` follows."""
    spec, names = stepper.module.name, stepper.module.claim_names()
    return saved_traces.read_saved_trace(text, path, spec, name, names, allow_other_specs=True)


def follow_saved_trace(stepper: Stepper, saved: saved_traces.SavedTrace) -> Followed:
    """Like `load_trace`, for a trace that has been read."""
    try:
        followed = stepper.follow_trace(saved_traces.decode_trace(saved, stepper.module))
    except ConfigError:
        steps = tuple({**step, "state": None} for step in saved.steps)
        followed = _follow_actions(stepper, replace(saved, steps=steps))
    if followed.reason is None:
        return followed
    if (changed := saved_traces.changed_parameters(saved, stepper.module)) is None:
        return followed
    reason = f"{followed.reason}; the trace was saved with {changed[0]}, not {changed[1]}"
    return replace(followed, reason=reason)


def _follow_actions(stepper: Stepper, saved: saved_traces.SavedTrace) -> Followed:
    """Follow the steps that precede the first with a name or a value that the spec lacks."""
    try:
        return stepper.follow_trace(saved_traces.decode_trace(saved, stepper.module))
    except ConfigError as error:
        (diagnostic,) = error.diagnostics
        if not isinstance(diagnostic, InvalidTraceValue) or diagnostic.step == 0:
            raise
    prefix = replace(saved, steps=saved.steps[: diagnostic.step])
    followed = stepper.follow_trace(saved_traces.decode_trace(prefix, stepper.module))
    dropped = len(saved.steps) - followed.position.depth - 1
    return replace(followed, dropped=dropped, reason=followed.reason or diagnostic.problem)


# --- What makes a trace a counterexample of a claim that has no value in a single state.
#
# The page keeps it beside the trace, as text, and the server checks it again on each use.


@frozen(slots=True)
class TemporalViolation:
    """A violated temporal claim or fair refinement; in a lasso, the steps after `loop` repeat."""

    name: str
    kind: ClaimKind
    binding: Binding
    loop: int | None

    @property
    def text(self) -> str:
        """The form that `parse_violation` reads."""
        return json.dumps([self.name, binding_json(self.binding), self.loop], separators=(",", ":"))


def parse_violation(position: Position, text: str) -> TemporalViolation | None:
    """Return the violation that `text` describes, if the trace to `position` shows it."""
    try:
        parts = json.loads(text)
    except (ValueError, RecursionError):
        return None
    match parts:
        case [str(name), dict(binding), int() | None as loop]:
            return confirm_violation(position, name, binding, loop)
        case _:
            return None


def confirm_violation(
    position: Position, name: str, encoded_binding: Mapping[str, object], loop: int | None
) -> TemporalViolation | None:
    """Return the violation of the claim `name`, if the trace to `position` shows it."""
    spec, module = position.shared.spec, position.shared.module
    kinds = {claim.name: ClaimKind.TEMPORAL for claim in module.temporal}
    if loop is not None:
        kinds |= {refinement.name: ClaimKind.REFINEMENT for refinement in module.refinements}
    if name not in kinds or not 0 <= (loop or 0) <= position.depth or position.has_failed:
        return None
    parameters = module.evaluated_claims()[name].parameters
    try:
        binding = tuple((p.name, decode(encoded_binding[p.name], p.type)) for p in parameters)
    except (KeyError, DecodeError):
        return None
    replayed = replay_trace(LoadedTrace(spec, name, position.trace, binding, None, loop=loop))
    if isinstance(replayed, RejectedStep):  # The loop does not close.
        return None
    violated = Violated(replayed.trace, binding, loop=None if loop is None else LassoLoop(loop))
    if not is_counterexample(spec.program, name, violated):
        return None
    return TemporalViolation(name, kinds[name], binding, loop)
