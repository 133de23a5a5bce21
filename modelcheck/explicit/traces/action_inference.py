"""Infer the actions that connect a sequence of partially observed states.

After each observation, the candidates are all states in which some matching execution ends.
A lasso is unrolled until a candidate repeats on its own path, or no candidate is left.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import chain, cycle
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.explicit.cpython.choice_enumeration import use_context
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.explicit.traces.replay import AcceptedTrace
from modelcheck.semantics.interpreter.domains import bounds_violation
from modelcheck.semantics.trace import Step, Trace

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.explicit.cpython.transition_system import Outcome, Transition
    from modelcheck.ir.values import Value

PartialState: TypeAlias = "Mapping[str, Value]"
"""The observed fields of a state."""

MAX_LOOP_ROUNDS: Final = 1000
"""How often a loop is unrolled: an omitted counter may never repeat in practice."""


@dataclass(frozen=True, slots=True)
class NoMatchingStep:
    """No step leads to the observation with this index; `before` is the trace up to it.

    `nearest` is the closest step, if there is any, and `differing` its mismatched fields with their
    observed and actual values.  `rounds` counts the returns to the start of the loop, including
    this step if it is one.
    """

    number: int
    before: Trace
    nearest: Step | None
    differing: tuple[tuple[str, Value, Value], ...]
    rounds: int = 0


@dataclass(frozen=True, slots=True)
class Undecided:
    """The loop can be taken `rounds` times, but its omitted fields have not repeated yet."""

    rounds: int


class _Path:
    """An execution, linked from its end, with one link per observation.

    A link that stutters repeats the step of its parent.
    """

    __slots__ = ("is_stuttering", "parent", "transition")

    def __init__(
        self, transition: Transition, parent: _Path | None, *, is_stuttering: bool = False
    ) -> None:
        self.transition = transition
        self.parent = parent
        self.is_stuttering = is_stuttering

    @property
    def outcome(self) -> Outcome:
        return self.transition[3]

    def prefixes(self) -> Iterator[_Path]:
        """Yield this path and its prefixes, longest first."""
        path: _Path | None = self
        while path is not None:
            yield path
            path = path.parent


def infer_actions(
    program: Program, states: Sequence[PartialState], loop: int | None = None
) -> AcceptedTrace | NoMatchingStep | Undecided:
    """Return an execution that matches `states`, or the first state that no execution reaches.

    Consecutive states are one step apart, or equal: TLA+ allows stuttering. If `loop` is given,
    `states[loop:]` repeats forever. Fairness is not checked.
    Requires: `states` is not empty, and `loop` is one of its indexes.
    """
    indexes = chain(range(len(states)), () if loop is None else cycle(range(loop, len(states))))
    system = TransitionSystem(program)
    with use_context(system.context):
        candidates: list[_Path] = []
        loop_entries: dict[Outcome, set[_Path]] = {}
        rounds = 0
        for position, index in enumerate(indexes):
            rounds += index == loop and position > index
            if rounds > MAX_LOOP_ROUNDS:
                return Undecided(MAX_LOOP_ROUNDS)
            matching = _advance_candidates(system, candidates, states[index])
            if not matching:
                return _closest_mismatch(system, candidates, states[index], index, rounds)
            candidates = matching
            if index == loop:
                for path in candidates:
                    entries = loop_entries.setdefault(path.outcome, set())
                    for entry in path.prefixes() if entries else ():
                        if entry in entries:
                            return _path_to_lasso(system, path, _path_to_trace(system, entry).depth)
                    entries.add(path)
        return AcceptedTrace(_path_to_trace(system, candidates[0]))


def _advance_candidates(
    system: TransitionSystem, candidates: Sequence[_Path], state: PartialState
) -> list[_Path]:
    """Return one path to each state that matches `state`, one step or none after a candidate."""
    matching: dict[Outcome, _Path] = {}
    is_complete = len(state) == len(system.program.module.fields)
    stuttering = (_Path(path.transition, path, is_stuttering=True) for path in candidates)
    for path in chain(_extend_by_one_step(system, candidates), stuttering):
        if path.outcome not in matching and _matches_observation(system, path.transition, state):
            matching[path.outcome] = path
            if is_complete:
                break
    return list(matching.values())


def _extend_by_one_step(system: TransitionSystem, candidates: Sequence[_Path]) -> Iterator[_Path]:
    """Yield each candidate extended by each step; without candidates, the initial states."""
    if not candidates:
        yield from (_Path(transition, None) for transition in system.initial_transitions())
    for path in candidates:
        source = path.outcome
        if not isinstance(source, StepError):
            yield from [_Path(transition, path) for transition in system.successors(source)]


def _matches_observation(
    system: TransitionSystem, transition: Transition, state: PartialState
) -> bool:
    """Check a step against an observation. One that leaves a bound must be seen to leave it."""
    if _mismatched_fields(system, transition, state) != ():
        return False
    return not isinstance(transition[3], StepError) or any(
        bounds_violation(state[field.name], field.type, field.name) is not None
        for field in system.program.module.fields
        if field.name in state
    )


def _closest_mismatch(
    system: TransitionSystem,
    candidates: Sequence[_Path],
    state: PartialState,
    index: int,
    rounds: int,
) -> NoMatchingStep:
    """Return the rejection, with the step from any candidate that differs in the fewest fields."""
    misses = (
        (path, differing)
        for path in _extend_by_one_step(system, candidates)
        if (differing := _mismatched_fields(system, path.transition, state)) is not None
    )
    nearest = min(misses, key=lambda miss: len(miss[1]), default=None)
    if nearest is None:
        return NoMatchingStep(
            index, _path_to_trace(system, next(iter(candidates), None)), None, (), rounds
        )
    path, differing = nearest
    before = _path_to_trace(system, path.parent)
    return NoMatchingStep(index, before, system.to_step(path.transition), differing, rounds)


def _path_to_trace(system: TransitionSystem, path: _Path | None) -> Trace:
    if path is None:
        return Trace(())
    steps = [system.to_step(each.transition) for each in path.prefixes() if not each.is_stuttering]
    return Trace(tuple(reversed(steps)))


def _path_to_lasso(system: TransitionSystem, path: _Path, loop: int) -> AcceptedTrace:
    """Return `path`, which ends in the state after step `loop`, with its stem made shortest."""
    steps = [*_path_to_trace(system, path).steps]
    while 0 < loop < len(steps) - 1 and steps[loop - 1].state == steps[-2].state:
        steps.pop()
        loop -= 1
    return AcceptedTrace(Trace(tuple(steps)), loop)


def _mismatched_fields(
    system: TransitionSystem, transition: Transition, state: PartialState
) -> tuple[tuple[str, Value, Value], ...] | None:
    """Return the observed fields that a transition contradicts; `None` if it has no state."""
    outcome = transition[3]
    reached = (
        outcome.state if isinstance(outcome, StepError) else system.instances.to_values(outcome)
    )
    if reached is None:
        return None
    names = [each.name for each in system.program.module.fields]
    return tuple(
        (name, state[name], value)
        for name, value in zip(names, reached, strict=True)
        if name in state and state[name] != value
    )
