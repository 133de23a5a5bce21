"""Implementation of `mc why`: minimize a counterexample by removing steps and replaying.

    apart         the elements by which two collections that the claim compares differ
    needed        the steps without any one of which there is no violation
    never taken   for a lasso or a terminated trace, the enabled actions that are never taken
    lost          the first step after which every continuation violates the claim
    instead       steps that were enabled just before that one, and would have made it safe

A continuation has no faults. It runs until no action is enabled, or forever, and does not postpone
a continuously enabled step indefinitely. For a temporal claim, the spec's own fairness applies
instead.

The time is close to linear in the length of the trace, plus one pass for each part that is removed.
It is quadratic if every removal leads to different later states, as with a running checksum.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final

from modelcheck.commands.replay import command
from modelcheck.engines.options import DEFAULT_ENGINE_OPTIONS, EngineOptions
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import RejectedStep, replay_transitions
from modelcheck.ir.claims import ClaimKind
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.errors import NoResult
from modelcheck.report.saved_traces import PLAIN_TRACE_NAME
from modelcheck.results.analyses import TraceAnalysis
from modelcheck.results.verdict import Limits
from modelcheck.runner.errors import TraceNoLongerReproduces
from modelcheck.runner.histories import explain_claim_result
from modelcheck.runner.spec_runner import with_blocked_actions
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import ConfigError
from modelcheck.traces.why.explainer import explain

_MAX_REPEATED_CYCLES: Final = 6
"""One round of a cycle nearly always settles the order; a reversal or rotation takes more."""


def load_counterexample(
    source: str,
    spec: str | None,
    parameters: RawParameters,
    name: str | None,
    limits: Limits,
    hunt_seed: int | None = None,
    engine: EngineOptions = DEFAULT_ENGINE_OPTIONS,
) -> command.LoadedTrace:
    """Load the trace in the report `source`, against `spec` or the class that it records.

    If `source` is itself a spec, check it, or hunt if there is a seed, and return the trace.
    Raises: `SpecError` and `ConfigError`, as `load_saved_trace` and `find_trace` do.
    """
    if "::" in source or source.endswith((".py", ".tla")) or Path(source).is_dir():
        return command.find_trace(source, parameters, name, engine, limits, hunt_seed=hunt_seed)
    path = Path(source)
    loaded = command.load_saved_trace(
        spec or command.saved_report_target(path, name), parameters, path, name
    )
    return _with_closed_cycle(loaded)


def _with_closed_cycle(loaded: command.LoadedTrace) -> command.LoadedTrace:
    """Repeat the cycle of a lasso until it returns to the same orders of dicts.

    A search with order sites stores no order, but the Python tier, which replays its trace, does.
    """
    loop, steps = loaded.loop, loaded.trace.steps
    if loop is None or loaded.spec.loaded.order_limits is None:
        return loaded
    cycle = steps[loop + 1 :]
    unrolled = (*steps, *cycle * _MAX_REPEATED_CYCLES)
    path = replay_transitions(spec_model(loaded.spec.program), Trace(unrolled))
    if isinstance(path, RejectedStep) or not cycle:
        return loaded
    starts: dict[object, int] = {}
    for end in range(loop, len(path), len(cycle)):
        if (start := starts.setdefault(path[end].target, end)) < end:
            return replace(loaded, trace=Trace(unrolled[: end + 1]), loop=start)
    return loaded


def explain_counterexample(
    loaded: command.LoadedTrace, limits: Limits
) -> TraceAnalysis | RejectedStep:
    """Analyse a trace, or return the first step that the spec no longer allows.

    Raises: `ConfigError` (MC375) if it no longer violates its claim or reaches its cover.
    """
    replayed = command.replay_trace(loaded)
    if isinstance(replayed, RejectedStep):
        return replayed
    module = loaded.spec.loaded.module
    claims, kind = module.evaluated_claims(), module.claim_kinds().get(loaded.name)
    if loaded.name == PLAIN_TRACE_NAME not in claims:
        why = "the trace was saved without a violation or a cover"
        raise ConfigError(NoResult(why, "extend it in `mc explore`, or print it with `mc replay`"))
    # Only a safety claim's arguments are found again from the trace.
    if kind and kind.spans_states and len(loaded.binding) != len(claims[loaded.name].parameters):
        why = f"the trace was saved when `{loaded.name}` had other parameters"
        raise ConfigError(NoResult(why, "check the spec again, and save the new trace"))
    analysis = explain(
        loaded.spec.program, replayed.trace, loaded.name, loaded.binding, loaded.loop, limits
    )
    if analysis is None:
        verb = "reach" if kind is ClaimKind.COVER else "violate"
        raise ConfigError(TraceNoLongerReproduces(loaded.spec.spec, verb, loaded.name))
    numbers = (0, *(step.number for step in analysis.necessary_steps))
    minimised = explain_claim_result(loaded.spec, analysis.minimised, numbers)
    return replace(analysis, minimised=with_blocked_actions(loaded.spec, minimised, numbers))
