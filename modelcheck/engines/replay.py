"""Replay a trace against a `Model`, to validate a counterexample or find the step it rejects."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TypeAlias

from modelcheck.engines.claim_hits import Hit, is_selected
from modelcheck.engines.model import INIT_ACTION, Model, ModelState, StepError, Transition
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.tuple_values import with_plain_strings
from modelcheck.ir.values import Value, format_value
from modelcheck.semantics.trace import Binding, State, Step, Trace, binding_values, state_diff
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen


@frozen(slots=True)
class _Path:
    """A linked list of transitions."""

    earlier: _Path | None
    last: Transition


@frozen(slots=True)
class UnknownAction:
    """The model has no action of this name."""

    action: str
    known: tuple[str, ...]

    @property
    def message(self) -> str:
        return f"there is no action {self.action}; there are {', '.join(self.known)}"


@frozen(slots=True)
class WrongArguments:
    """The step's argument names do not match the action's parameters."""

    action: str
    given: tuple[str, ...]
    parameters: tuple[str, ...]

    @property
    def message(self) -> str:
        given, expected = ", ".join(self.given), ", ".join(self.parameters)
        return f"{self.action} takes ({expected}), not ({given})"


@frozen(slots=True)
class ActionDisabled:
    """A guard of the action is false for these arguments in this state."""

    action: str
    arguments: Binding

    @property
    def message(self) -> str:
        inner = ", ".join(format_value(value) for _, value in self.arguments)
        return f"{self.action}({inner}) is disabled here"


@frozen(slots=True)
class InvalidChoice:
    """The action is enabled, but does not offer these choices."""

    choices: tuple[Value, ...]
    offered: tuple[tuple[Value, ...], ...]

    @property
    def message(self) -> str:
        given = ", ".join(map(format_value, self.choices))
        offered = " or ".join(
            f"({', '.join(map(format_value, choices))})" for choices in self.offered
        )
        return f"the choices ({given}) are not offered; there are {offered}"


@frozen(slots=True)
class StateMismatch:
    """The step leads to a different state; each field has its recorded and its actual value."""

    fields: tuple[tuple[str, Value, Value], ...]

    @property
    def message(self) -> str:
        """The reason, naming the first field that differs."""
        name, given, actual = self.fields[0]
        return f"{name} is {format_value(actual)} after it, not {format_value(given)}"


@frozen(slots=True)
class UnexpectedError:
    """The step is an evaluation error, but the trace records none."""

    error: str

    @property
    def message(self) -> str:
        return f"it is an evaluation error: {self.error}"


@frozen(slots=True)
class MissingError:
    """The trace records an evaluation error, but the step completes."""

    error: str

    @property
    def message(self) -> str:
        return f"it succeeds, but the trace records this error: {self.error}"


@frozen(slots=True)
class MisplacedStep:
    """An initial state after a step, a step before any state, or a step after an error."""

    message: str


RejectionReason: TypeAlias = (
    UnknownAction
    | WrongArguments
    | ActionDisabled
    | InvalidChoice
    | StateMismatch
    | UnexpectedError
    | MissingError
    | MisplacedStep
)
"""Each has a `message` for a report."""


@frozen(slots=True)
class AcceptedTrace:
    """The model allows every step; `trace` has all choices and states filled in.

    `loop` is set for an inferred lasso: the step to whose state the last step returns.
    """

    trace: Trace
    loop: int | None = None


@frozen(slots=True)
class RejectedStep:
    """The first step that the model rejects, 0 being the initial state."""

    step: int
    action: str | None
    reason: RejectionReason


def replay_trace(model: Model, trace: Trace) -> AcceptedTrace | RejectedStep:
    """Check that `trace` is a behaviour of `model`, and fill in its missing states and choices.

    A step without a state may lead to any; one without choices may make any that lead to its
    state.  If several paths match, the first in the model's order is accepted.
    """
    path = replay_transitions(model, trace)
    if isinstance(path, RejectedStep):
        return path
    return AcceptedTrace(Trace(tuple(map(model.to_step, path))))


def replay_transitions(model: Model, trace: Trace) -> tuple[Transition, ...] | RejectedStep:
    """Like `replay_trace`, but return the model's own transitions."""
    with model.activate():
        paths: list[_Path | None] = [None]
        for index, step in enumerate(trace.steps):
            extended: dict[ModelState, _Path] = {}
            reasons: list[RejectionReason] = []
            for path in paths:
                matches = _match_step(model, path.last.target if path else None, step)
                if isinstance(matches, list):
                    for transition in matches:
                        # Paths that meet have the same futures, so the first stands for all.
                        extended.setdefault(transition.target, _Path(path, transition))
                else:
                    reasons.append(matches)
            if not extended:
                return RejectedStep(index, step.action, reasons[0])
            paths = [*extended.values()]
    transitions: list[Transition] = []
    rest = paths[0]
    while rest is not None:
        transitions.append(rest.last)
        rest = rest.earlier
    return tuple(reversed(transitions))


def _match_step(
    model: Model, before: ModelState | None, step: Step
) -> list[Transition] | RejectionReason:
    """Return the transitions from `before` that match `step`, at least one, or why none does."""
    exact = _match_recorded_choices(model, before, step)
    if exact is not None:
        return [exact]
    transitions = _match_action_and_arguments(model, before, step)
    if not isinstance(transitions, list):
        return transitions
    offered: dict[tuple[Value, ...], None] = {}
    failing: list[Transition] = []
    completed: list[tuple[Transition, State]] = []
    # CPython has no type for a choice, so it cannot tell if the IR stores a string as a list.
    wanted = with_plain_strings(step.choices)
    for transition in transitions:
        actual = model.to_step(transition)
        offered[actual.choices] = None
        if wanted and with_plain_strings(actual.choices) != wanted:
            continue
        if isinstance(transition.target, StepError):
            failing.append(transition)
        else:
            completed.append((transition, actual.state or ()))
    if wanted and not (failing or completed):
        return InvalidChoice(step.choices, tuple(offered))
    if step.error is not None:
        return failing or MissingError(step.error)
    if not completed:
        return UnexpectedError(failing[0].target.message)
    if step.state is None:
        return [transition for transition, _ in completed]
    diffs = (state_diff(model.signature.fields, step.state, state) for _, state in completed)
    matches = [transition for transition, state in completed if state == step.state]
    return matches or StateMismatch(min(diffs, key=len))


def _match_recorded_choices(
    model: Model, before: ModelState | None, step: Step
) -> Transition | None:
    """Fast path: try only the choices that the step records, exactly as it records them."""
    action = INIT_ACTION if step.action is None else _action_index(model, step.action)
    if action is None or isinstance(before, StepError) or (step.action is None) != (before is None):
        return None
    arguments = binding_values(step.arguments)
    transition = model.find_transition(action, arguments, step.choices, before)
    if transition is None:
        return None
    actual = model.to_step(transition)
    if actual.choices != step.choices or (actual.error is None) != (step.error is None):
        return None
    is_match = step.error is not None or step.state is None or actual.state == step.state
    return transition if is_match else None


def _match_action_and_arguments(
    model: Model, before: ModelState | None, step: Step
) -> list[Transition] | RejectionReason:
    if step.action is None:
        if before is not None:
            return MisplacedStep("the trace has a second initial state")
        return list(model.initial_transitions())
    actions = model.signature.actions
    action = _action_index(model, step.action)
    if action is None:
        return UnknownAction(step.action, tuple(known.name for known in actions))
    parameters = actions[action].parameters
    given = tuple(name for name, _ in step.arguments)
    if given != parameters[: len(given)]:
        return WrongArguments(step.action, given, parameters)
    if before is None:
        return MisplacedStep("the trace begins with a step, not with an initial state")
    if isinstance(before, StepError):
        return MisplacedStep("the trace continues after an evaluation error")
    # A transition lacks the arguments from the first one whose domain raised.
    transitions = [
        successor
        for successor in model.action_successors(action, before)
        if model.to_step(successor).arguments == step.arguments[: len(successor.arguments)]
    ]
    if not transitions and given != parameters:
        return WrongArguments(step.action, given, parameters)
    return transitions or ActionDisabled(step.action, step.arguments)


def _action_index(model: Model, name: str) -> int | None:
    actions = enumerate(model.signature.actions)
    return next((index for index, action in actions if action.name == name), None)


def validate_trace(model: Model, trace: Trace, hit: Hit) -> tuple[Trace, Hit]:
    """Replay `trace` on a fresh copy of `model`, and check that it ends in `hit`.

    Returns the replayed trace and hit, which include the error messages.
    Raises: `InternalError` if the model rejects a step or the hit does not recur.
    """
    model = model.fresh_copy()
    path = _require_accepted(replay_transitions(model, trace), hit.name)
    replayed = Trace(tuple(map(model.to_step, path)))
    # Other claims are irrelevant to a cover's witness.
    names = frozenset((hit.name,)) if hit.kind is ClaimKind.COVER and hit.raiser is None else None
    if _without_errors(replayed) == _without_errors(trace):
        for candidate in _hits_at_end(model, path, names):
            # The engine that found the hit may not know its message.
            if replace(candidate, message=None) == replace(hit, message=None):
                return replayed, candidate
    raise _not_reproduced(hit)


def complete_by_replay(model: Model, trace: Trace, hit: Hit) -> tuple[Trace, Hit]:
    """Replay a trace that may lack choices and messages; return it completed, with its hit.

    The returned hit may have a different binding than `hit`.
    Raises: `InternalError` if the model rejects a step or no such hit occurs.
    """
    model = model.fresh_copy()
    outcome = replay_transitions(model, trace)
    if isinstance(outcome, RejectedStep) and isinstance(outcome.reason, InvalidChoice):
        without_choices = Trace(tuple(replace(step, choices=()) for step in trace.steps))
        outcome = replay_transitions(model, without_choices)
    path = _require_accepted(outcome, hit.name)
    for candidate in _hits_at_end(model, path, None):
        if (candidate.name, candidate.kind, candidate.raiser) == (hit.name, hit.kind, hit.raiser):
            return Trace(tuple(map(model.to_step, path))), candidate
    raise _not_reproduced(hit)


def final_hits(model: Model, trace: Trace) -> list[Hit]:
    """Return the hits of all claims and covers at the last step and state of a trace.

    Raises: `InternalError` if the model rejects a step.
    """
    last = trace.steps[-1]
    if last.state is None or last.error is not None:
        return [Hit("evaluation", ClaimKind.EVALUATION, (), last.error)]
    return _hits_at_end(model, _require_accepted(replay_transitions(model, trace), "a claim"), None)


def hits_along(model: Model, trace: Trace) -> Iterator[tuple[Trace, Hit]]:
    """Yield the hits of all claims and covers in order, each with the prefix that ends in it.

    Raises: `InternalError` if the model rejects a step.
    """
    path = _require_accepted(replay_transitions(model, trace), "a claim")
    for length in range(1, len(path) + 1):
        for hit in _hits_at_end(model, path[:length], None):
            yield Trace(trace.steps[:length]), hit


def _hits_at_end(
    model: Model, path: tuple[Transition, ...], names: frozenset[str] | None
) -> list[Hit]:
    last = path[-1].target
    if isinstance(last, StepError):
        return [Hit("evaluation", ClaimKind.EVALUATION, (), last.message)]
    claims = model.claims(names)
    with model.activate():
        hits = [*claims.arrival_hits(path[-2].target if len(path) > 1 else None, last)]
        checks_deadlock = is_selected("deadlock", names)
        if checks_deadlock and not any(True for _ in model.successors(last)):
            hits += claims.check_deadlock(last)
    return hits


def _require_accepted(
    outcome: tuple[Transition, ...] | RejectedStep, claim: str
) -> tuple[Transition, ...]:
    if isinstance(outcome, RejectedStep):
        message = f"step {outcome.step} of the trace for {claim}: {outcome.reason.message}"
        raise InternalError(message)
    return outcome


def _not_reproduced(hit: Hit) -> InternalError:
    return InternalError(f"replaying the trace for {hit.name} does not reproduce the result")


def _without_errors(trace: Trace) -> Trace:
    return Trace(tuple(replace(step, error=None) for step in trace.steps))
