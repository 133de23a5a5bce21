"""Infer the actions that connect a sequence of partially observed states.

After each observation, the candidates are all states in which some matching execution ends.
A lasso is unrolled until a candidate repeats on its own path, or no candidate is left.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import chain, cycle
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.explicit.traces.replay import Accepted
from modelcheck.semantics.interpreter.domains import bounds_violation
from modelcheck.semantics.trace import Step, Trace

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.explicit.cpython.program import Program
    from modelcheck.explicit.cpython.transition_system import Outcome, Transition
    from modelcheck.ir.values import Value

PartialState: TypeAlias = "Mapping[str, Value]"
"""The fields of a state that are known."""

MAX_LOOP_ROUNDS: Final = 1000
"""How often a loop is unrolled: an omitted counter may never repeat in practice."""


@dataclass(frozen=True, slots=True)
class NoMatchingStep:
    """No step leads to the state of this number; `before` is the run to the one before it.

    `nearest` is the step that comes nearest to it, if there is any, with the fields in which it
    differs: as they were told, and as they are.  `rounds` counts the returns to the start of the
    loop, including this step if it is one.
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

    __slots__ = ("is_stuttering", "parent", "taken")

    def __init__(
        self, taken: Transition, parent: _Path | None, *, is_stuttering: bool = False
    ) -> None:
        self.taken = taken
        self.parent = parent
        self.is_stuttering = is_stuttering

    @property
    def outcome(self) -> Outcome:
        return self.taken[3]

    def prefixes(self) -> Iterator[_Path]:
        """Yield this path and its prefixes, longest first."""
        path: _Path | None = self
        while path is not None:
            yield path
            path = path.parent


def infer_actions(
    program: Program, states: Sequence[PartialState], loop: int | None = None
) -> Accepted | NoMatchingStep | Undecided:
    """Return an execution that matches `states`, or the first state that no execution reaches.

    Consecutive states are one step apart, or equal: TLA+ allows stuttering. If `loop` is given,
    `states[loop:]` repeats forever. Fairness is not checked.
    Requires: `states` is not empty, and `loop` is one of its indexes.
    """
    numbers = chain(range(len(states)), () if loop is None else cycle(range(loop, len(states))))
    machine = TransitionSystem(program)
    with use_context(machine.run):
        candidates: list[_Path] = []
        loop_entries: dict[Outcome, set[_Path]] = {}
        rounds = 0
        for position, number in enumerate(numbers):
            rounds += number == loop and position > number
            if rounds > MAX_LOOP_ROUNDS:
                return Undecided(MAX_LOOP_ROUNDS)
            matching = _advance(machine, candidates, states[number])
            if not matching:
                return _mismatch(machine, candidates, states[number], number, rounds)
            candidates = matching
            if number == loop:
                for path in candidates:
                    entries = loop_entries.setdefault(path.outcome, set())
                    for entry in path.prefixes() if entries else ():
                        if entry in entries:
                            return _lasso(machine, path, _trace(machine, entry).depth)
                    entries.add(path)
        return Accepted(_trace(machine, candidates[0]))


def _advance(
    machine: TransitionSystem, candidates: Sequence[_Path], state: PartialState
) -> list[_Path]:
    """Return one path to each state that matches `state`, one step or none after a candidate."""
    matching: dict[Outcome, _Path] = {}
    is_complete = len(state) == len(machine.program.module.fields)
    stuttering = (_Path(path.taken, path, is_stuttering=True) for path in candidates)
    for path in chain(_extensions(machine, candidates), stuttering):
        if path.outcome not in matching and _matches(machine, path.taken, state):
            matching[path.outcome] = path
            if is_complete:
                break
    return list(matching.values())


def _extensions(machine: TransitionSystem, candidates: Sequence[_Path]) -> Iterator[_Path]:
    """Yield each candidate extended by each step; without candidates, the initial states."""
    if not candidates:
        yield from (_Path(taken, None) for taken in machine.initial())
    for path in candidates:
        packed = path.outcome
        if not isinstance(packed, StepError):
            yield from [_Path(taken, path) for taken in machine.steps(packed)]


def _matches(machine: TransitionSystem, taken: Transition, state: PartialState) -> bool:
    """Check a step against an observation. One that leaves a bound must be seen to leave it."""
    if _mismatched_fields(machine, taken, state) != ():
        return False
    return not isinstance(taken[3], StepError) or any(
        bounds_violation(state[field.name], field.type, field.name) is not None
        for field in machine.program.module.fields
        if field.name in state
    )


def _mismatch(
    machine: TransitionSystem,
    candidates: Sequence[_Path],
    state: PartialState,
    number: int,
    rounds: int,
) -> NoMatchingStep:
    """Return the rejection, with the step from any candidate that differs in the fewest fields."""
    misses = (
        (path, differing)
        for path in _extensions(machine, candidates)
        if (differing := _mismatched_fields(machine, path.taken, state)) is not None
    )
    nearest = min(misses, key=lambda miss: len(miss[1]), default=None)
    if nearest is None:
        return NoMatchingStep(
            number, _trace(machine, next(iter(candidates), None)), None, (), rounds
        )
    path, differing = nearest
    before = _trace(machine, path.parent)
    return NoMatchingStep(number, before, machine.step(path.taken), differing, rounds)


def _trace(machine: TransitionSystem, path: _Path | None) -> Trace:
    if path is None:
        return Trace(())
    steps = [machine.step(each.taken) for each in path.prefixes() if not each.is_stuttering]
    return Trace(tuple(reversed(steps)))


def _lasso(machine: TransitionSystem, path: _Path, loop: int) -> Accepted:
    """Return `path`, which ends in the state after step `loop`, with its stem made shortest."""
    steps = [*_trace(machine, path).steps]
    while 0 < loop < len(steps) - 1 and steps[loop - 1].state == steps[-2].state:
        steps.pop()
        loop -= 1
    return Accepted(Trace(tuple(steps)), loop)


def _mismatched_fields(
    machine: TransitionSystem, taken: Transition, state: PartialState
) -> tuple[tuple[str, Value, Value], ...] | None:
    """Give the fields in which a step leads to another state; `None` if it leads to none."""
    outcome = taken[3]
    reached = outcome.state if isinstance(outcome, StepError) else machine.instances.state(outcome)
    if reached is None:
        return None
    names = [each.name for each in machine.program.module.fields]
    return tuple(
        (name, state[name], value)
        for name, value in zip(names, reached, strict=True)
        if name in state and state[name] != value
    )
