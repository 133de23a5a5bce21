"""Try the steps of logged events on a model, and compare their outcomes with the log."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import Final, NamedTuple, TypeAlias

from modelcheck.conformance.search.problem import Move
from modelcheck.engines.model import Model, ModelState, StepError, Transition
from modelcheck.engines.python.parameter_domains import DomainError
from modelcheck.engines.python.parameter_values import ArgumentBinder
from modelcheck.engines.python.value_conversion import format_exception
from modelcheck.logs.events import ANY, LogEvent, Observation, StepPattern, all_match, matches
from modelcheck.results.state_analysis import Cause
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces.formatter import Missing, elements_of

Arguments: TypeAlias = tuple["PyObject", ...]

_MAX_TRANSITIONS: Final = 64
_MAX_CANDIDATES: Final = 200_000
"""Two wide parameters have too many combinations, and the verdict must not wait for a hint."""
_MAX_COMPLETIONS: Final = 8


class Difference(NamedTuple):
    """A logged value that is not the spec's; without an observation, the choices of a step.

    `is_rewritten` says that a list to which the log appends has lost or changed an item.
    """

    observation: Observation | None
    logged: PyObject
    expected: PyObject
    is_rewritten: bool = False


@frozen(slots=True)
class Attempt:
    """An outcome of a pattern of an event.  `cause` is `UNREACHED` if it explains the event."""

    pattern: StepPattern
    cause: Cause
    arguments: Arguments
    choices: Arguments = ()
    state: ModelState | None = None
    differences: tuple[Difference, ...] = ()
    message: str = ""


class Prober:
    """Runs patterns from given states.  Requires: the model is active."""

    def __init__(self, model: Model, binder: ArgumentBinder | None) -> None:
        """Take a `binder` for a spec; a sequential class has all its arguments logged."""
        self.model, self._binder = model, binder
        self.runs = 0
        """The number of calls of `attempts`, by which searches are budgeted."""

    def bindings(self, action: int, arguments: Arguments, state: ModelState) -> Iterable[Arguments]:
        """Return complete arguments that match these and might be enabled; of very many, some."""
        if self._binder is None:
            return ()
        found = self._binder.bindings(action, arguments, self.model.view(state), _MAX_CANDIDATES)
        return (binding for binding in found if not isinstance(binding, DomainError))

    def completions(self, action: int, arguments: Arguments, state: ModelState) -> list[Arguments]:
        """Return the first few complete arguments that match these, enabled or not."""
        if self._binder is None:
            return []
        found = self._binder.candidates(action, arguments, self.model.view(state))
        return [*islice(found, _MAX_COMPLETIONS)]

    def attempts(self, pattern: StepPattern, state: ModelState) -> list[Attempt]:
        """Return the first outcomes of a pattern; there are none if it is disabled."""
        self.runs += 1
        if pattern.action is None:
            return [self._compare(pattern, (), (), state, state)]
        transitions = self.model.matching_successors(pattern.action, pattern.arguments, state)
        return [
            self._compare(pattern, arguments, choices, state, after)
            for _, arguments, choices, after in list(islice(transitions, _MAX_TRANSITIONS))
        ]

    def closest(self, event: LogEvent, state: ModelState) -> list[Attempt]:
        """Return the outcomes of an event, those that come closest to explaining it first."""
        attempts = [
            attempt for pattern in event.patterns for attempt in self.attempts(pattern, state)
        ]
        order = (Cause.UNREACHED, Cause.BOUND, Cause.VALUE, Cause.ERROR)
        return sorted(attempts, key=lambda step: (order.index(step.cause), len(step.differences)))

    def successor(self, event: LogEvent, state: ModelState) -> ModelState | None:
        """Return the state after a step that explains the event, if there is one."""
        attempts = self.closest(event, state)
        return attempts[0].state if attempts and attempts[0].cause is Cause.UNREACHED else None

    def replay(self, moves: Sequence[Move]) -> ModelState:
        """Return the state after the moves of a trace.  Cost: a copy of the fields for each."""
        first, *rest = moves
        state = _outcome(first, self.model.initial_transitions())
        for move in rest:
            state = self.follow(move, state)
        return state

    def follow(self, move: Move, state: ModelState) -> ModelState:
        """Return the state after a move, which must be possible."""
        if move.action is None:
            return state
        transitions = self.model.matching_successors(move.action, move.arguments, state)
        return _outcome(move, transitions)

    def _compare(
        self,
        pattern: StepPattern,
        arguments: Arguments,
        choices: Arguments,
        before: ModelState,
        after: ModelState,
    ) -> Attempt:
        if isinstance(after, StepError):
            cause = Cause.ERROR if after.state is None else Cause.BOUND
            return Attempt(pattern, cause, arguments, choices, message=after.message)
        differences: list[Difference] = []
        logged = pattern.choices
        if logged is not None and not all_match(logged, choices):
            differences.append(Difference(None, logged, choices))
        try:
            for observation in pattern.observations:
                differences += self._observe(observation, before, after)
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # the mapping's code may raise anything
            message = f"reading the logged location raises {format_exception(error)}"
            return Attempt(pattern, Cause.ERROR, arguments, choices, after, message=message)
        cause = Cause.VALUE if differences else Cause.UNREACHED
        return Attempt(pattern, cause, arguments, choices, after, tuple(differences))

    def _observe(
        self, observation: Observation, before: ModelState, after: ModelState
    ) -> Iterator[Difference]:
        logged: PyObject = observation.value
        try:
            value: PyObject = observation.read(self.model.view(after))
        except LookupError:
            yield Difference(observation, logged, Missing.VALUE)
            return
        if not observation.is_suffix:
            if not matches(logged, value):
                yield Difference(observation, logged, value)
            return
        old, new = list(observation.read(self.model.view(before))), list(value)
        if new[: len(old)] != old:
            yield Difference(observation, logged, new, is_rewritten=True)
        elif logged is not ANY and not all_match(logged, new[len(old) :]):
            yield Difference(observation, logged, new[len(old) :])


def _outcome(move: Move, transitions: Iterable[Transition]) -> ModelState:
    """Return the state after the transition that makes the choices of a move."""
    wanted = move.choices, getattr(move.choices, "state", None)  # of a `Branch`
    return next(
        after
        for _, _, choices, after in transitions
        if (choices, getattr(choices, "state", None)) == wanted
    )


def event_elements(event: LogEvent) -> set[PyObject]:
    """Return the sort elements in the arguments of an event."""
    return {element for pattern in event.patterns for element in elements_of(pattern.arguments)}
