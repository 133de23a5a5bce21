"""Confirm z3 counterexamples by replaying them in the Python engine."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from modelcheck.commands.common.loader import PreparedSpec, Target, load_target, prepare_spec
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.cpython.spec_model import spec_model
from modelcheck.explicit.cpython.transition_system import successors
from modelcheck.explicit.traces.replay import Refused, replay
from modelcheck.explicit.traces.validation import final_hits
from modelcheck.semantics.results.verdict import Violated
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError, InternalError, SpecError
from modelcheck.symbolic.induction.k_induction import EVALUATION


def instantiate_spec(spec: PreparedSpec, values: Mapping[str, int]) -> PreparedSpec:
    """Give the spec under these values of constants."""
    if not values:
        return spec
    path, _, name = spec.spec.rpartition("::")
    given = {**dict(spec.given), **{each: str(value) for each, value in values.items()}}
    target = Target(Path(path), name)
    file, (cls,) = load_target(target, tuple(given.items()))
    return prepare_spec(target, tuple(given.items()), file, cls)


def instance_at(spec: PreparedSpec, values: Mapping[str, int]) -> PreparedSpec | None:
    """Return the spec with these parameters; `None` if it or an assumption rejects them."""
    try:
        instance = instantiate_spec(spec, values)
    except (SpecError, ConfigError):
        return None
    return instance if all(each.holds for each in check_assumptions(instance.program)) else None


def violated(spec: PreparedSpec, name: str, trace: Trace) -> Violated | None:
    """Give what a run breaks, replayed by the class; `None` where the claim raises at its end.

    Raises: `InternalError` if the class does not take the run, or it breaks nothing there.
    """
    replayed = replay(spec_model(spec.program), trace)
    if isinstance(replayed, Refused) and name == EVALUATION:
        # It leaves a bound: the step is an evaluation error, and there is no state after it.
        last = replace(trace.steps[-1], state=None, error="an evaluation error")
        replayed = replay(spec_model(spec.program), Trace((*trace.steps[:-1], last)))
    if isinstance(replayed, Refused):
        message = f"step {replayed.step} of a run for {name}: {replayed.why.message}"
        raise InternalError(message)
    run = replayed.trace
    every = final_hits(spec_model(spec.program), run)
    if any(each.raiser == name for each in every):
        return None
    hits = [each for each in every if each.name == name]
    if not hits and name == EVALUATION:
        run = _append_failing_step(spec, run)
        hits = [each for each in final_hits(spec_model(spec.program), run) if each.name == name]
    if not hits:
        message = f"a run for {name} does not show it when it is replayed"
        raise InternalError(message)
    (first, *_) = hits
    return Violated(run, first.binding, first.message, first.raiser)


def with_error_message(spec: PreparedSpec, trace: Trace) -> Trace:
    """Give a step that raises with the message of the class, from whatever state it is."""
    before, last = trace.steps
    taken = () if before.state is None else successors(spec.program, before.state)
    for each in taken:
        if each.error and (each.action, each.arguments) == (last.action, last.arguments):
            return Trace((before, each))
    return trace


def _append_failing_step(spec: PreparedSpec, run: Trace) -> Trace:
    """Give the run with a step at its end that raises, or after which a claim does, if any."""
    last = run.steps[-1].state
    after = [] if last is None else list(successors(spec.program, last))
    for each in sorted(after, key=lambda step: step.error is None):
        longer = Trace((*run.steps, each))
        if any(hit.name == EVALUATION for hit in final_hits(spec_model(spec.program), longer)):
            return longer
    return run
