"""Replay a trace of one spec variant on another, and report the first divergence."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.transition_system import Outcome, Transition, TransitionSystem
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.model import INIT_ACTION, StepError
from modelcheck.explicit.traces.replay import (
    ActionDisabled,
    Misplaced,
    Refused,
    RejectionReason,
    UnexpectedError,
    UnknownAction,
    WrongArguments,
)
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.program import Program
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding, ProjectedStep


@dataclass(frozen=True, slots=True)
class Divergence:
    """After this step some fields have other values: their names, those given, and these."""

    step: int
    fields: tuple[tuple[str, Value, Value], ...]


@dataclass(frozen=True, slots=True)
class CrossReplayResult:
    """What a class makes of the run of another one.

    `trace` has the steps that it takes, up to the one that is `refused`, if one is.  `apart` is the
    first step that it takes and that leads elsewhere.
    """

    trace: Trace
    apart: Divergence | None
    refused: Refused | None


def cross_replay(program: Program, attempts: Sequence[ProjectedStep]) -> CrossReplayResult:
    """Take the steps of another class, one by one, as long as the spec allows them.

    Where a step may lead to several states, those are followed that are nearest to what was given.
    """
    machine = TransitionSystem(program)
    with use_context(machine.run):
        runs: list[tuple[Transition, ...]] = [()]
        apart: Divergence | None = None
        refused: Refused | None = None
        for number, each in enumerate(attempts):
            found = [(run, _candidate_steps(machine, run, each)) for run in runs]
            ways = [(run, way) for run, to in found if isinstance(to, list) for way in to]
            if not ways:
                why = next(to for _, to in found if not isinstance(to, list))
                refused = Refused(number, each.action, why)
                break
            differences = [_differences(machine, way, each) for _, way in ways]
            fewest = min(map(len, differences))
            nearest = [at for at, fields in enumerate(differences) if len(fields) == fewest]
            if fewest and apart is None:
                apart = Divergence(number, differences[nearest[0]])
            longer: dict[Outcome, tuple[Transition, ...]] = {}
            for run, way in (ways[at] for at in nearest):
                longer.setdefault(way[3], (*run, way))
            runs = list(longer.values())
        return CrossReplayResult(Trace(tuple(map(machine.step, runs[0]))), apart, refused)


def _candidate_steps(
    machine: TransitionSystem, run: tuple[Transition, ...], attempt: ProjectedStep
) -> list[Transition] | RejectionReason:
    """Give the ways to take a step at the end of `run`, at least one, or why there is none."""
    taken = _by_arguments(machine, run, attempt)
    if not isinstance(taken, list):
        return taken
    chosen = [each for each in taken if tuple(map(to_value, each[2])) == attempt.choices]
    found = chosen or taken
    done = [each for each in found if not isinstance(each[3], StepError)]
    if done or attempt.is_error:
        return done or found
    return next(
        UnexpectedError(each[3].message) for each in found if isinstance(each[3], StepError)
    )


def _by_arguments(
    machine: TransitionSystem, run: tuple[Transition, ...], attempt: ProjectedStep
) -> list[Transition] | RejectionReason:
    """Give the steps by the action that has these arguments; parameters of its own are free."""
    if (attempt.action is None) is not (not run):
        return Misplaced("a run has one initial state, before its first step")
    if attempt.action is None:
        return list(machine.initial())
    actions = machine.program.module.actions
    at = next((n for n, each in enumerate(actions) if each.name == attempt.action), INIT_ACTION)
    if at == INIT_ACTION:
        return UnknownAction(attempt.action, tuple(each.name for each in actions))
    parameters = tuple(each.name for each in actions[at].function.parameters)
    given = tuple(name for name, _ in attempt.arguments)
    if not set(given) <= set(parameters):
        return WrongArguments(attempt.action, given, parameters)
    packed = run[-1][3]
    if isinstance(packed, StepError):
        return Misplaced("the step before it does not complete")
    ways = machine.steps_by(at, packed)
    found = [each for each in ways if _has(each, parameters, attempt.arguments)]
    return found or ActionDisabled(attempt.action, attempt.arguments)


def _has(taken: Transition, parameters: Sequence[str], wanted: Binding) -> bool:
    made = dict(zip(parameters, map(to_value, taken[1]), strict=False))
    return all(made.get(name) == value for name, value in wanted)


def _differences(
    machine: TransitionSystem, taken: Transition, attempt: ProjectedStep
) -> tuple[tuple[str, Value, Value], ...]:
    """Give the fields that are not as they were given, with both values."""
    if isinstance(taken[3], StepError):
        return ()
    names = (each.name for each in machine.program.module.fields)
    actual = dict(zip(names, machine.instances.state(taken[3]), strict=True))
    pairs = ((name, given, actual[name]) for name, given in attempt.fields)
    return tuple(each for each in pairs if each[1] != each[2])
