"""Replay a trace saved from one spec class against another, such as a fixed variant.

The classes may differ in their fields, actions, parameters and `promises`. The first state that
differs from the saved one is reported, but fails the replay only if the class is the same.
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.engines import replay as replaying
from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.transition_system import StepTarget, TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.replay import RejectedStep
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.liveness.lasso_validation import LassoEvaluator
from modelcheck.loader.parameter_overrides import format_override
from modelcheck.report.errors import ReportSpecMismatch
from modelcheck.report.saved_traces import SavedTrace, adapt_steps, is_compatible, trace_subject
from modelcheck.report.step_table import format_step
from modelcheck.report.text.replay import CrossReplaySummary, refusal_lines
from modelcheck.runner.histories import explain_trace, with_events
from modelcheck.semantics.shifts import cycle_shift
from modelcheck.semantics.trace import Binding, ProjectedStep, Step, Trace
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.traces.disabled_actions import explain_refused_step
from modelcheck.traces.safety_monitor import SafetyMonitor
from modelcheck.traces.shifted_traces import normalise_counterexample
from modelcheck.traces.why.explainer import DEFAULT_STATE_LIMIT
from modelcheck.traces.why.oracles import RecoveryOracle, StuckOracle

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from modelcheck.engines.python.loaded_spec import Program
    from modelcheck.ir.values import Value
    from modelcheck.loader.syntax.parameters import ParameterValue
    from modelcheck.results.verdict import Violated
    from modelcheck.runner.spec_loading import PreparedSpec


class ClaimStatus(Enum):
    """The status of the saved trace's claim or cover in the class that replays it."""

    VIOLATED = "is still violated by it"
    HOLDS = "is not violated by it"
    REACHED = "is reached by it as well"
    MISSED = "is not reached by it"
    UNDECIDED = "is undecided after it; use `mc check`"
    UNKNOWN = "is not defined"


@frozen
class CrossReplay:
    """A trace saved from the class `saved_class`, replayed against another spec.

    `claim_status` is that of the claim `name`, or `None` if a step is not allowed.
    """

    spec: PreparedSpec
    saved_class: str
    name: str
    projected_steps: tuple[ProjectedStep, ...]
    result: CrossReplayResult
    claim_status: ClaimStatus | None
    notes: tuple[str, ...]
    explanation: str | None = None
    """If the claim is a guarantee that is still violated, why."""
    binding: Binding = ()
    loop: int | None = None


def cross_replay(
    spec: PreparedSpec, saved: SavedTrace, parameters: tuple[ParameterValue, ...]
) -> CrossReplay:
    """Replay a trace of another class against `spec`, whose file has these `parameters`.

    Raises: `ConfigError` if the trace is of another protocol (MC333) or its values do not fit
    (MC334).
    """
    module = spec.loaded.module
    if not is_compatible(saved, module):
        raise ConfigError(ReportSpecMismatch(saved.path, saved.spec, module.name))
    steps = adapt_steps(saved, module)
    result = _replay_attempts(spec.program, steps)
    result = replace(result, trace=with_events(spec, result.trace))

    def binding() -> Binding:
        return trace_subject(saved, module).binding

    status, explanation = None, None
    if not result.refused:
        status = claim_status(spec, saved.name, result.trace, saved.loop, binding)
    if status is ClaimStatus.VIOLATED and saved.name in module.promises():
        explanation = explain_trace(spec, saved.name, binding(), result.trace)
    notes = tuple(_parameter_notes(parameters))
    return CrossReplay(
        spec,
        saved.spec,
        saved.name,
        steps,
        result,
        status,
        notes,
        explanation,
        binding(),
        saved.loop,
    )


def _parameter_notes(parameters: tuple[ParameterValue, ...]) -> Iterator[str]:
    """Yield a note if the replay uses other parameter values than the spec's defaults."""
    changed = [parameter for parameter in parameters if parameter.value != parameter.default]
    if changed:
        current = " ".join(f"{item.name}={format_override(item.value)}" for item in changed)
        defaults = " ".join(f"{item.name}={format_override(item.default)}" for item in changed)
        yield f"the trace is replayed with {current}; the spec's default is {defaults}"


def claim_status(
    spec: PreparedSpec,
    name: str,
    trace: Trace,
    loop: int | None,
    get_binding: Callable[[], Binding],
) -> ClaimStatus:
    """Evaluate a claim or cover on a replayed trace; only a temporal claim needs the binding."""
    found = evaluate_claim(spec, name, trace, loop, get_binding)
    return found if isinstance(found, ClaimStatus) else ClaimStatus.VIOLATED


def evaluate_claim(
    spec: PreparedSpec,
    name: str,
    trace: Trace,
    loop: int | None,
    get_binding: Callable[[], Binding],
) -> ClaimStatus | Violated:
    """Like `claim_status`, but for a lasso return the violation, with its fairness witnesses."""
    module = spec.loaded.module
    is_stuck = module.has_stuck_check({name})
    if not (name in module.evaluated_claims() or name in IMPLICIT_CLAIMS or is_stuck):
        return ClaimStatus.UNKNOWN
    program = spec.program
    if loop is not None and cycle_shift(module, trace, loop):
        lasso = normalise_counterexample(program, trace, name, get_binding(), loop)
        if lasso is not None:
            program, trace = lasso.normalised.program, lasso.trace
            module, get_binding = program.module, lambda: lasso.binding
    system = TransitionSystem(program)
    with use_context(system.context):
        if is_stuck or module.recoverable_claims({name}):
            oracle_class = StuckOracle if is_stuck else RecoveryOracle
            oracle = oracle_class(system, name, get_binding(), DEFAULT_STATE_LIMIT)
            return _recovery_status(system, oracle, trace)
        liveness_claims = (*module.temporal, *(() if loop is None else module.refinements))
        claim = next((found for found in liveness_claims if found.name == name), None)
        if claim is None:
            is_cover = any(cover.name == name for cover in module.claims_of_kind(ClaimKind.COVER))
            is_hit = SafetyMonitor(system, name).first_hit_index(trace) is not None
            if is_cover:
                return ClaimStatus.REACHED if is_hit else ClaimStatus.MISSED
            return ClaimStatus.VIOLATED if is_hit else ClaimStatus.HOLDS
        steps = trace.steps
        if steps[-1].error is not None:
            return ClaimStatus.HOLDS
        states = [system.instances.intern_values(step.state or ()) for step in steps]
        binding = get_binding()
        if not isinstance(claim, Refinement) and len(binding) != len(claim.parameters):
            return ClaimStatus.UNDECIDED  # The trace was saved when it had other parameters.
        if loop is not None and states[-1] != states[loop]:
            return ClaimStatus.HOLDS
        evaluator = LassoEvaluator(system, claim, binding)
        if loop is None:
            length = evaluator.bad_prefix_length(states)
            return ClaimStatus.HOLDS if length is None else ClaimStatus.VIOLATED
        # The last state repeats the start of the loop, unless the lasso stutters there.
        found = evaluator.violation(states if loop == len(states) - 1 else states[:-1], loop)
        return found or ClaimStatus.HOLDS


def _recovery_status(system: TransitionSystem, oracle: RecoveryOracle, trace: Trace) -> ClaimStatus:
    last = trace.steps[-1]
    if last.state is None or last.error is not None:
        return ClaimStatus.HOLDS
    can_recover = oracle.can_recover(system.instances.intern_values(last.state))
    if can_recover is None:
        return ClaimStatus.UNDECIDED
    return ClaimStatus.HOLDS if can_recover else ClaimStatus.VIOLATED


def summarize_cross_replay(replay: CrossReplay, width: int) -> CrossReplaySummary:
    """Summarize `replay` for the report, wrapping lines to about `width` columns."""
    result, module = replay.result, replay.spec.loaded.module
    trace, divergence, refused = result.trace, result.divergence, result.refused
    return CrossReplaySummary(
        source_class=replay.saved_class,
        allowed=trace,
        rejected=None if refused is None else _explain_rejected_step(replay, refused, width),
        divergence=None if divergence is None else (divergence.step, divergence.fields),
        claim_status=_claim_status_text(replay, module.name),
        explanation=replay.explanation,
    )


def _explain_rejected_step(
    replay: CrossReplay, refused: RejectedStep, width: int
) -> tuple[str, list[str]]:
    """Format a step that is not allowed, and the lines that explain why."""
    loaded, projected = replay.spec.loaded, replay.projected_steps[refused.step]
    step = Step(projected.action, projected.arguments, projected.choices, None)
    step_text = format_step(loaded.module, step)
    if isinstance(refused.reason, replaying.ActionDisabled) and projected.action is not None:
        state = replay.result.trace.steps[-1].state
        lines = refusal_lines(explain_refused_step(replay.spec.program, state or (), step), width)
        return step_text, lines or [refused.reason.message]
    return step_text, [refused.reason.message]


def _claim_status_text(replay: CrossReplay, spec: str) -> str | None:
    match replay.claim_status:
        case None:
            return None
        case ClaimStatus.UNKNOWN:
            return f"{spec} does not claim {replay.name}"
        case _:
            return f"{replay.name} {replay.claim_status.value}"


@frozen(slots=True)
class Divergence:
    """The fields that differ after this step, with their recorded and actual values."""

    step: int
    fields: tuple[tuple[str, Value, Value], ...]


@frozen(slots=True)
class CrossReplayResult:
    """How far a spec follows the trace of another.

    `trace` has the steps that it takes before the `refused` one, if any.  `divergence` is the first
    step that it takes to a different state.
    """

    trace: Trace
    divergence: Divergence | None
    refused: RejectedStep | None


def _replay_attempts(program: Program, attempts: Sequence[ProjectedStep]) -> CrossReplayResult:
    """Replay the steps of another spec for as long as `program` allows them.

    Where a step has several outcomes, those closest to the recorded state are followed.
    """
    system = TransitionSystem(program)
    with use_context(system.context):
        paths: list[tuple[Transition, ...]] = [()]
        divergence: Divergence | None = None
        refused: RejectedStep | None = None
        for index, attempt in enumerate(attempts):
            matches = [(path, _candidate_steps(system, path, attempt)) for path in paths]
            extensions = [
                (path, transition)
                for path, match in matches
                if isinstance(match, list)
                for transition in match
            ]
            if not extensions:
                reason = next(match for _, match in matches if not isinstance(match, list))
                refused = RejectedStep(index, attempt.action, reason)
                break
            differences = [_differing_fields(system, step, attempt) for _, step in extensions]
            nearest = min(differences, key=len)
            if nearest and divergence is None:
                divergence = Divergence(index, nearest)
            extended: dict[StepTarget, tuple[Transition, ...]] = {}
            for (path, transition), fields in zip(extensions, differences, strict=True):
                if len(fields) == len(nearest):
                    extended.setdefault(transition.target, (*path, transition))
            paths = list(extended.values())
        return CrossReplayResult(Trace(tuple(map(system.to_step, paths[0]))), divergence, refused)


def _candidate_steps(
    system: TransitionSystem, path: tuple[Transition, ...], attempt: ProjectedStep
) -> list[Transition] | replaying.RejectionReason:
    """Return the transitions that match a step after `path`, at least one, or why none does."""
    transitions = _match_action_and_arguments(system, path, attempt)
    if not isinstance(transitions, list):
        return transitions
    chosen = [step for step in transitions if tuple(map(to_value, step.choices)) == attempt.choices]
    candidates = chosen or transitions
    completed = [
        candidate for candidate in candidates if not isinstance(candidate.target, StepError)
    ]
    if completed or attempt.is_error:
        return completed or candidates
    return next(
        replaying.UnexpectedError(candidate.target.message)
        for candidate in candidates
        if isinstance(candidate.target, StepError)
    )


def _match_action_and_arguments(
    system: TransitionSystem, path: tuple[Transition, ...], attempt: ProjectedStep
) -> list[Transition] | replaying.RejectionReason:
    """Return the action's transitions with these arguments; extra parameters are free."""
    if (attempt.action is None) is not (not path):
        return replaying.MisplacedStep("a trace has one initial state, before its first step")
    if attempt.action is None:
        return list(system.initial_transitions())
    actions = system.program.module.actions
    names = tuple(action.name for action in actions)
    if attempt.action not in names:
        return replaying.UnknownAction(attempt.action, names)
    action = names.index(attempt.action)
    parameters = tuple(parameter.name for parameter in actions[action].function.parameters)
    given = tuple(name for name, _ in attempt.arguments)
    if not set(given) <= set(parameters):
        return replaying.WrongArguments(attempt.action, given, parameters)
    state = path[-1].target
    if isinstance(state, StepError):
        return replaying.MisplacedStep("the previous step is an evaluation error")
    transitions = system.action_successors(action, state)
    matches = [step for step in transitions if _has_arguments(system, step, attempt.arguments)]
    return matches or replaying.ActionDisabled(attempt.action, attempt.arguments)


def _has_arguments(system: TransitionSystem, transition: Transition, arguments: Binding) -> bool:
    actual = dict(system.to_step(transition).arguments)
    return all(actual.get(name) == value for name, value in arguments)


def _differing_fields(
    system: TransitionSystem, transition: Transition, attempt: ProjectedStep
) -> tuple[tuple[str, Value, Value], ...]:
    """Return the fields that differ from the recorded state, with both values."""
    if isinstance(transition.target, StepError):
        return ()
    names = system.program.module.field_names()
    actual = dict(zip(names, system.instances.to_values(transition.target), strict=True))
    pairs = ((name, given, actual[name]) for name, given in attempt.fields)
    return tuple(pair for pair in pairs if pair[1] != pair[2])
