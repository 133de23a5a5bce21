"""Find a shortest extension of a trace that reaches a cover or violates a claim.

The model checker runs with the last state of the trace as its only initial state.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import Final

from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import RejectedStep, replay_trace
from modelcheck.ir.claims import ClaimKind
from modelcheck.report.phrases import count_text, steps_text
from modelcheck.results import verdict as verdicts
from modelcheck.results.verdict import Result
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.spec_runner import resolve_claim_names
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.traces.why.explainer import is_counterexample

SEARCH_LIMITS: Final = verdicts.Limits(seconds=30.0)

_PYTHON_ENGINE_S: Final = 0.3
"""How long the Python engine searches before the spec is compiled."""


@frozen(slots=True)
class Goal:
    """A cover to reach, or a claim to violate."""

    name: str
    kind: ClaimKind


@frozen(slots=True)
class PathResult:
    """The outcome of `find_path`, with a sentence for the user.

    `trace` is the given trace with its extension to the goal.  If it is a lasso, the steps after
    number `loop` repeat.  Without a trace, only `is_exhaustive` means that there is none.
    """

    message: str
    trace: Trace | None = None
    loop: int | None = None
    is_exhaustive: bool = False
    binding: Binding = ()


def list_goals(spec: PreparedSpec) -> tuple[Goal, ...]:
    """Return the covers, then the claims that can be violated, then `deadlock`."""
    module = spec.loaded.module
    violable = (claim for claim in module.claims if claim.kind.has_counterexamples)
    claims = (*module.claims_of_kind(ClaimKind.COVER), *violable)
    return (
        *(Goal(claim.name, claim.kind) for claim in claims),
        *(Goal(refinement.name, ClaimKind.REFINEMENT) for refinement in module.refinements),
        *(Goal(claim.name, ClaimKind.TEMPORAL) for claim in module.temporal),
        Goal(ClaimKind.DEADLOCK.value, ClaimKind.DEADLOCK),
    )


def find_path(
    spec: PreparedSpec,
    trace: Trace,
    goal: str | None,
    limits: verdicts.Limits = SEARCH_LIMITS,
) -> PathResult:
    """Extend `trace` to the cover or violation `goal`, or for `None` to any safety violation.

    Requires: the spec allows the trace, which may be empty.
    Raises: `ConfigError` (MC301) if the spec has no such goal.
    """
    goals = {known.name: known for known in list_goals(spec)}
    if goal is not None:
        (goal,) = resolve_claim_names(spec, (goal,))
    program = spec.program
    if trace.steps:
        trace = _replayed(spec, trace)  # on the Python tier, only a replay gives a usable state
        if trace.steps[-1].error is not None:
            return PathResult("The last step is an evaluation error, so no step can follow it.")
        program = replace(program, start=trace.steps[-1].state)
    target = None if goal is None else goals.get(goal)
    if target is None:
        names = frozenset(name for name, known in goals.items() if known.kind.is_safety)
        options = Options(limits, properties=names)
    else:
        is_liveness = target.kind.spans_states
        options = Options(
            limits, frozenset({target.name}), keep_going=not is_liveness, goal=target.name
        )
    result = _search(replace(spec, transformed=program), options)
    return _found(spec, trace, target, result) or _not_found(trace, target, result, limits)


def _search(spec: PreparedSpec, options: Options) -> Result:
    """Search in Python for as long as compiling would take, and then natively."""
    start, limits = time.monotonic(), options.limits
    if not spec.loaded.reasons and (limits.seconds is None or limits.seconds > _PYTHON_ENGINE_S):
        brief = replace(options, limits=replace(limits, seconds=_PYTHON_ENGINE_S))
        result = search_and_cross_check(spec, brief, EngineOptions(Engine.PYTHON, cross_check=0))
        if verdicts.Reason.TIME not in {result.stopped, _reason_without_path(result)}:
            return result
    remaining = limits.remaining_after(time.monotonic() - start)
    return search_and_cross_check(
        spec, replace(options, limits=remaining), EngineOptions(cross_check=0)
    )


def _replayed(spec: PreparedSpec, trace: Trace) -> Trace:
    replayed = replay_trace(spec_model(spec.program), trace)
    if isinstance(replayed, RejectedStep):
        message = f"step {replayed.step} of an explored trace: {replayed.reason.message}"
        raise InternalError(message)
    return replayed.trace


def _joined(spec: PreparedSpec, trace: Trace, extension: Trace) -> Trace:
    return _replayed(spec, Trace(trace.steps + extension.steps[1:])) if trace.steps else extension


def _found(
    spec: PreparedSpec, trace: Trace, target: Goal | None, result: Result
) -> PathResult | None:
    for cover in result.covers:
        if cover.witness is not None:
            message = f"{cover.name} is reached {_distance(cover.witness)}."
            return PathResult(message, _joined(spec, trace, cover.witness))
    violations = [
        (Goal(claim.name, claim.kind), verdict)
        for claim, verdict in result.violations
        if target is None or claim.name == target.name
    ]
    for goal, violated in sorted(violations, key=lambda pair: pair[1].trace.depth):
        whole = _joined(spec, trace, violated.trace)
        loop = None if violated.loop is None else violated.loop.start + max(0, trace.depth)
        # A temporal formula is about the whole behaviour, but the search saw only its suffix.
        if goal.kind is ClaimKind.TEMPORAL or loop is not None:
            cycle = None if loop is None else verdicts.LassoLoop(loop)
            lasso = verdicts.Violated(whole, violated.binding, loop=cycle)
            if not is_counterexample(spec.program, goal.name, lasso):
                continue
        message = _violation_text(goal, violated, loop)
        return PathResult(message, whole, loop, binding=violated.binding)
    return None


def _violation_text(goal: Goal, violated: verdicts.Violated, loop: int | None) -> str:
    distance = _distance(violated.trace)
    if violated.loop is not None:
        if violated.loop.start == violated.trace.depth:
            return f"{goal.name} is violated if nothing more happens {distance}."
        return f"{goal.name} is violated if the steps after step {loop} repeat forever."
    if goal.kind is ClaimKind.DEADLOCK:
        return f"There is a deadlock {distance}."
    if goal.kind is ClaimKind.EVALUATION:
        return f"There is an evaluation error {distance}."
    return f"{goal.name} is violated {distance}."


def _distance(extension: Trace) -> str:
    return f"after {steps_text(extension.depth)}" if extension.depth else "in this state"


def _reason_without_path(result: Result) -> verdicts.Reason | None:
    """Return why the search, or the liveness check after it, was incomplete."""
    for claim in result.properties:
        if isinstance(claim.verdict, verdicts.Inconclusive):
            return claim.verdict.reason
    return result.stopped


def _not_found(
    trace: Trace, target: Goal | None, result: Result, limits: verdicts.Limits
) -> PathResult:
    searched = f"{count_text(result.statistics.distinct, 'state')} searched"
    reason = _reason_without_path(result)
    if reason is None and any(claim.kind is ClaimKind.EVALUATION for claim in result.properties):
        reason = verdicts.Reason.EVALUATION
    if reason is not None:
        return PathResult(f"Not found {_limit_text(reason, limits)} ({searched}).")
    if target is None:
        what = "No safety violation or deadlock"
    elif target.kind is ClaimKind.COVER:
        what = f"No state or step that satisfies {target.name}"
    elif target.kind is ClaimKind.DEADLOCK:
        what = "No deadlock"
    elif target.kind is ClaimKind.TEMPORAL and trace.steps:
        return PathResult(
            f"Not found ({searched}). A violation that depends on earlier steps may exist."
        )
    else:
        what = f"No violation of {target.name}"
    return PathResult(f"{what} is reachable from here ({searched}).", is_exhaustive=True)


def _limit_text(reason: verdicts.Reason, limits: verdicts.Limits) -> str:
    texts = {
        verdicts.Reason.TIME: f"within {limits.seconds or 0:g} s",
        verdicts.Reason.STATES: "within the limit on states",
        verdicts.Reason.DEPTH: f"within {steps_text(limits.depth or 0)}",
        verdicts.Reason.MEMORY: "within the available memory",
        verdicts.Reason.CONSTRAINT: "within the constraints",
        verdicts.Reason.INTERRUPTED: "before the search was cancelled",
        verdicts.Reason.EVALUATION: "short of an evaluation error",
    }
    return texts.get(reason, "by an incomplete search")
