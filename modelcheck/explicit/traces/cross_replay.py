"""Replay a trace of one spec variant on another, and report the first divergence."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.choice_enumeration import use_context
from modelcheck.explicit.cpython.transition_system import Outcome, Transition, TransitionSystem
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.model import INIT_ACTION, StepError
from modelcheck.explicit.traces.replay import (
    ActionDisabled,
    MisplacedStep,
    RejectedStep,
    RejectionReason,
    UnexpectedError,
    UnknownAction,
    WrongArguments,
)
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding, ProjectedStep


@dataclass(frozen=True, slots=True)
class Divergence:
    """The fields that differ after this step, with their recorded and actual values."""

    step: int
    fields: tuple[tuple[str, Value, Value], ...]


@dataclass(frozen=True, slots=True)
class CrossReplayResult:
    """How far a spec follows the trace of another.

    `trace` has the steps that it takes before the `refused` one, if any.  `divergence` is the first
    step that it takes to a different state.
    """

    trace: Trace
    divergence: Divergence | None
    refused: RejectedStep | None


def cross_replay(program: Program, attempts: Sequence[ProjectedStep]) -> CrossReplayResult:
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
            differences = [
                _differing_fields(system, transition, attempt) for _, transition in extensions
            ]
            fewest = min(map(len, differences))
            nearest = [
                position for position, fields in enumerate(differences) if len(fields) == fewest
            ]
            if fewest and divergence is None:
                divergence = Divergence(index, differences[nearest[0]])
            extended: dict[Outcome, tuple[Transition, ...]] = {}
            for path, transition in (extensions[position] for position in nearest):
                extended.setdefault(transition[3], (*path, transition))
            paths = list(extended.values())
        return CrossReplayResult(Trace(tuple(map(system.to_step, paths[0]))), divergence, refused)


def _candidate_steps(
    system: TransitionSystem, path: tuple[Transition, ...], attempt: ProjectedStep
) -> list[Transition] | RejectionReason:
    """Return the transitions that match a step after `path`, at least one, or why none does."""
    transitions = _match_action_and_arguments(system, path, attempt)
    if not isinstance(transitions, list):
        return transitions
    chosen = [each for each in transitions if tuple(map(to_value, each[2])) == attempt.choices]
    candidates = chosen or transitions
    completed = [each for each in candidates if not isinstance(each[3], StepError)]
    if completed or attempt.is_error:
        return completed or candidates
    return next(
        UnexpectedError(each[3].message) for each in candidates if isinstance(each[3], StepError)
    )


def _match_action_and_arguments(
    system: TransitionSystem, path: tuple[Transition, ...], attempt: ProjectedStep
) -> list[Transition] | RejectionReason:
    """Return the action's transitions with these arguments; extra parameters are free."""
    if (attempt.action is None) is not (not path):
        return MisplacedStep("a trace has one initial state, before its first step")
    if attempt.action is None:
        return list(system.initial_transitions())
    actions = system.program.module.actions
    action = next((n for n, each in enumerate(actions) if each.name == attempt.action), INIT_ACTION)
    if action == INIT_ACTION:
        return UnknownAction(attempt.action, tuple(each.name for each in actions))
    parameters = tuple(each.name for each in actions[action].function.parameters)
    given = tuple(name for name, _ in attempt.arguments)
    if not set(given) <= set(parameters):
        return WrongArguments(attempt.action, given, parameters)
    state = path[-1][3]
    if isinstance(state, StepError):
        return MisplacedStep("the previous step is an evaluation error")
    transitions = system.action_successors(action, state)
    matches = [each for each in transitions if _has_arguments(each, parameters, attempt.arguments)]
    return matches or ActionDisabled(attempt.action, attempt.arguments)


def _has_arguments(transition: Transition, parameters: Sequence[str], arguments: Binding) -> bool:
    actual = dict(zip(parameters, map(to_value, transition[1]), strict=False))
    return all(actual.get(name) == value for name, value in arguments)


def _differing_fields(
    system: TransitionSystem, transition: Transition, attempt: ProjectedStep
) -> tuple[tuple[str, Value, Value], ...]:
    """Return the fields that differ from the recorded state, with both values."""
    if isinstance(transition[3], StepError):
        return ()
    names = (each.name for each in system.program.module.fields)
    actual = dict(zip(names, system.instances.to_values(transition[3]), strict=True))
    pairs = ((name, given, actual[name]) for name, given in attempt.fields)
    return tuple(each for each in pairs if each[1] != each[2])
