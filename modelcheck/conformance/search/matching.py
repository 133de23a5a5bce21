"""Match logged events against the transitions of a model, with memoisation."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass
from typing import Any, Final, NamedTuple, TypeAlias, cast

from modelcheck.engines.model import Model, ModelState, StepError, Transition
from modelcheck.logs.events import ANY, LogEvent, Observation, StepPattern, matches


class ObservationError(Exception):
    """A location of `event` raised the exception in `__cause__`: the mapping is faulty."""

    def __init__(self, event: LogEvent) -> None:
        super().__init__(event)
        self.event = event


def _holds(observation: Observation, before: object, after: object) -> bool:
    logged: Any = observation.value
    actual: Any = observation.read(after)
    if not observation.is_suffix:
        return matches(logged, actual)
    return matches((*observation.read(before), *logged), tuple(actual))


def leaves(values: Iterable[object]) -> list[Hashable]:
    """Return the scalars in nested collections and records, in order and without `ANY`."""
    found: list[Hashable] = []
    for value in values:
        if value is None or isinstance(value, (int, str)):
            found.append(value)
        elif isinstance(value, (tuple, list, set, frozenset)):
            found += leaves(cast("Iterable[object]", value))
        elif isinstance(value, Mapping):
            found += leaves(cast("Mapping[object, object]", value).items())
        elif is_dataclass(value):
            found += leaves([getattr(value, field.name) for field in fields(value)])
        elif value is not ANY and isinstance(value, Hashable):
            found.append(value)
    return found


def exact_key(value: object) -> Hashable:
    """Return a key that is equal only for interchangeable values, so not for `1` and `True`.

    Requires: the value outlives the key.
    """
    if isinstance(value, (tuple, list)):
        return type(value), *map(exact_key, value)
    try:
        hash(value)
    except TypeError:
        return id(value)
    return type(value), value


OBSERVED: Final = -2
"""The action index of an observation, which takes no step."""

Match: TypeAlias = tuple[int, Transition]
"""The index of a pattern and a transition that meets it."""


@dataclass(slots=True)
class Effect:
    """What is known of the steps that have one action and one logged result."""

    has_written: bool = False
    is_assumed_read_only: bool = False


class _Alternative(NamedTuple):
    pattern: StepPattern
    effect: Effect
    transitions: dict[ModelState, Sequence[Transition]]
    """Shared by the patterns with the same action and arguments."""


class Query(NamedTuple):
    """An event, prepared for matching."""

    event: LogEvent
    alternatives: tuple[_Alternative, ...]
    matches: dict[ModelState, Sequence[Match]]


class Matcher:
    """Computes the steps that explain an event, and learns which events change the state."""

    def __init__(self, model: Model, *, is_memoised: bool) -> None:
        self._model = model
        self._is_memoised = is_memoised
        self._transitions: dict[Hashable, dict[ModelState, Sequence[Transition]]] = {}
        self._effects: dict[Hashable, Effect] = {}
        self.error: str | None = None
        """The first step that was not taken because it raises or leaves a bound."""
        self.is_refuted = False
        """Set when a step that was assumed to be read-only changes a state."""

    def prepare(self, event: LogEvent) -> Query:
        alternatives = (
            _Alternative(
                pattern,
                self._effects.setdefault((pattern.action, exact_key(pattern.choices)), Effect()),
                self._transitions.setdefault((pattern.action, exact_key(pattern.arguments)), {}),
            )
            for pattern in event.patterns
        )
        return Query(event, tuple(alternatives), {})

    def matches(self, query: Query, state: ModelState) -> Sequence[Match]:
        """Return the steps from `state` that explain the event.

        Raises: `ObservationError`.
        """
        known = query.matches.get(state)
        if known is not None:
            return known
        found: list[Match] = []
        for index, (pattern, effect, cache) in enumerate(query.alternatives):
            if pattern.action is None:
                if self._is_observed(query.event, pattern, state, state):
                    found.append((index, Transition(OBSERVED, (), (), state)))
                continue
            for transition in self._successors(cache, pattern.action, pattern.arguments, state):
                after = transition.target
                if isinstance(after, StepError):
                    self.error = self.error or after.message
                elif (pattern.choices is None or matches(pattern.choices, transition.choices)) and (
                    self._is_observed(query.event, pattern, state, after)
                ):
                    found.append((index, transition))
                    if after != state and not effect.has_written:
                        effect.has_written = True
                        self.is_refuted |= effect.is_assumed_read_only
        if self._is_memoised:
            query.matches[state] = found or ()
        return found

    def is_enabled(self, query: Query, state: ModelState) -> bool:
        """Return whether the event's action can run, whatever its values and choices."""
        return any(
            self._successors(cache, pattern.action, pattern.arguments, state)
            for pattern, _, cache in query.alternatives
            if pattern.action is not None
        )

    def unlogged(self, actions: Iterable[int], state: ModelState) -> list[Transition]:
        """Return the transitions of these actions that change the state."""
        found: list[Transition] = []
        for action in actions:
            arguments = (ANY,) * len(self._model.signature.actions[action].parameters)
            cache = self._transitions.setdefault((action, exact_key(arguments)), {})
            found += self._successors(cache, action, arguments, state)
        return [
            transition for transition in self.without_errors(found) if transition.target != state
        ]

    def without_errors(self, transitions: Iterable[Transition]) -> list[Transition]:
        """Return the transitions that reach a state, and note the first that does not."""
        completed: list[Transition] = []
        for transition in transitions:
            if isinstance(transition.target, StepError):
                self.error = self.error or transition.target.message
            else:
                completed.append(transition)
        return completed

    def _successors(
        self,
        cache: dict[ModelState, Sequence[Transition]],
        action: int,
        arguments: tuple[object, ...],
        state: ModelState,
    ) -> Sequence[Transition]:
        transitions = cache.get(state)
        if transitions is None:
            transitions = tuple(self._model.matching_successors(action, arguments, state))
            if self._is_memoised:
                cache[state] = transitions
        return transitions

    def _is_observed(
        self, event: LogEvent, pattern: StepPattern, before: ModelState, after: ModelState
    ) -> bool:
        if not pattern.observations:
            return True
        views = self._model.view(before), self._model.view(after)
        try:
            return all(_holds(observation, *views) for observation in pattern.observations)
        except LookupError:  # A location that does not exist has no value.
            return False
        except MemoryError:
            raise
        except Exception as error:
            raise ObservationError(event) from error
