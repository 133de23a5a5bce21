"""Confirm z3 counterexamples by replaying them in the Python engine."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from modelcheck.commands.common.iteration_limits import explain_iteration_limits, table_lookups
from modelcheck.commands.common.loader import PreparedSpec, Target, load_target, prepare_spec
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.cpython.spec_model import spec_model
from modelcheck.explicit.cpython.transition_system import successors
from modelcheck.explicit.traces.replay import RejectedStep, replay_trace
from modelcheck.explicit.traces.validation import final_hits
from modelcheck.semantics.results.verdict import Violated
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError, InternalError, SpecError
from modelcheck.symbolic.induction.k_induction import EVALUATION


def instantiate_spec(spec: PreparedSpec, values: Mapping[str, int]) -> PreparedSpec:
    """Reload the spec with these parameter values."""
    if not values:
        return spec
    path, _, name = spec.spec.rpartition("::")
    parameters = {**dict(spec.parameters), **{each: str(value) for each, value in values.items()}}
    target = Target(Path(path), name)
    file, (cls,) = load_target(target, tuple(parameters.items()))
    return prepare_spec(target, tuple(parameters.items()), file, cls)


def try_instantiate_spec(spec: PreparedSpec, values: Mapping[str, int]) -> PreparedSpec | None:
    """Like `instantiate_spec`, but `None` if the spec or an assumption rejects the values."""
    try:
        instance = instantiate_spec(spec, values)
    except (SpecError, ConfigError):
        return None
    return instance if all(each.holds for each in check_assumptions(instance.program)) else None


def confirm_violation(spec: PreparedSpec, name: str, trace: Trace) -> Violated | None:
    """Replay `trace` and return its violation of `name`; `None` if the claim raises instead.

    The result is also `None` if the trace may only show that a table lacks an entry.
    Raises: `InternalError` if the trace cannot be replayed or does not violate the claim.
    """
    module = spec.loaded.module
    try:
        with explain_iteration_limits(module, is_evaluation_error=name == EVALUATION):
            return _replay_violation(spec, name, trace)
    except InternalError:
        if not table_lookups(module):
            raise
        return None


def _replay_violation(spec: PreparedSpec, name: str, trace: Trace) -> Violated | None:
    replayed = replay_trace(spec_model(spec.program), trace)
    if isinstance(replayed, RejectedStep) and name == EVALUATION:
        # An out-of-bounds step is an evaluation error and has no post-state.
        last = replace(trace.steps[-1], state=None, error="an evaluation error")
        replayed = replay_trace(spec_model(spec.program), Trace((*trace.steps[:-1], last)))
    if isinstance(replayed, RejectedStep):
        message = f"step {replayed.step} of the counterexample to {name}: {replayed.reason.message}"
        raise InternalError(message)
    replayed_trace = replayed.trace
    all_hits = final_hits(spec_model(spec.program), replayed_trace)
    if any(each.raiser == name for each in all_hits):
        return None
    hits = [each for each in all_hits if each.name == name]
    if not hits and name == EVALUATION:
        replayed_trace = _append_failing_step(spec, replayed_trace)
        hits = [
            each
            for each in final_hits(spec_model(spec.program), replayed_trace)
            if each.name == name
        ]
    if not hits:
        message = f"the counterexample to {name} does not violate it when replayed"
        raise InternalError(message)
    (first, *_) = hits
    return Violated(replayed_trace, first.binding, first.message, first.raiser)


def with_error_message(spec: PreparedSpec, trace: Trace) -> Trace:
    """Fill in CPython's error message for a single step that raises."""
    before, last = trace.steps
    steps = () if before.state is None else successors(spec.program, before.state)
    for each in steps:
        if each.error and (each.action, each.arguments) == (last.action, last.arguments):
            return Trace((before, each))
    return trace


def _append_failing_step(spec: PreparedSpec, trace: Trace) -> Trace:
    """Extend `trace` by a step that raises, or after which a claim raises, if there is one."""
    last = trace.steps[-1].state
    after = [] if last is None else list(successors(spec.program, last))
    for each in sorted(after, key=lambda step: step.error is None):
        extended = Trace((*trace.steps, each))
        if any(hit.name == EVALUATION for hit in final_hits(spec_model(spec.program), extended)):
            return extended
    return trace
