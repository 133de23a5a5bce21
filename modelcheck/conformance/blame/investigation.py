"""The farthest trace of a failed search, on a model of its own, with the blame for its end."""

from __future__ import annotations

import inspect
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cache, cached_property, reduce
from itertools import takewhile
from math import inf
from typing import Final, NamedTuple

from modelcheck.conformance.blame.diagnosis import Blame, Diagnosis, assign_blame, diagnose
from modelcheck.conformance.blame.prober import Arguments, Attempt, Prober, event_elements
from modelcheck.conformance.search.cuts import return_positions
from modelcheck.conformance.search.general import search
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.conformance.search.witness import replay_witness
from modelcheck.engines.model import Model, ModelState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_values import ArgumentBinder
from modelcheck.engines.python.spec_model import SpecModel, spec_model
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.order import class_of
from modelcheck.logs.events import ANY, LogEvent, StepPattern
from modelcheck.results.verdict import Limits
from modelcheck.source.diagnostic import InternalError
from modelcheck.traces.formatter import ObjectFormatter, elements_of

MAX_SHOWN_ITEMS: Final = 8
"""Collections and sorts up to this size are shown whole."""
_MAX_FOLLOWED: Final = 32
"""Up to this many moves from a known state are cheaper than a replay from the start."""
_MAX_RESULTS: Final = 6
_MAX_STATES: Final = 3000
"""The limit of a search for one more result."""
_MIN_STATES: Final = 3000
"""What the search of a prefix may visit beyond twice the states of the failed search."""


class Investigation:
    """Everything that the reports and the debugger need to know about one failed search."""

    def __init__(
        self,
        subject: Program | Model,
        problem: Problem,
        result: SearchResult,
        names: Mapping[object, str],
    ) -> None:
        """`names` has the log's names for sort elements.

        Requires: `result` has moves and blocked events.
        """
        self.problem, self.result, self.show = problem, result, ObjectFormatter(names)
        self._states: dict[int, ModelState] = {}
        if isinstance(subject, Program):
            self._program, self.module = subject, subject.module
            self.prober = Prober(spec_model(subject), ArgumentBinder(subject))
        else:
            self._program, self.module = None, None
            self.prober = Prober(subject, None)
        if result.status is SearchStatus.EXHAUSTED and result.blocked[0].returned is not None:
            earliest = HistoryPrefixes(self.prober.model, problem).first_violation(result)
            self.problem, self.result = earliest or (problem, result)

    @cached_property
    def blame(self) -> Blame:
        """The event at fault.  Cost: linear in the log."""
        state = self.state_after(len(self.result.moves))
        with self.prober.model.activate():
            return assign_blame(self.prober, self.problem, self.result, state, self.show)

    def state_after(self, count: int) -> ModelState:
        """Return the state after the first `count` moves, of which the first is `@init`."""
        start = max((known for known in self._states if known <= count), default=None)
        if start is None or count - start > _MAX_FOLLOWED:
            self._states[count] = self._replay(count)
            return self._states[count]
        with self.prober.model.activate():
            moves = self.result.moves[start:count]
            return reduce(
                lambda state, move: self.prober.follow(move, state), moves, self._states[start]
            )

    def _replay(self, count: int) -> ModelState:
        moves, model = self.result.moves[:count], self.prober.model
        if self._program is None or not isinstance(model, SpecModel):
            with model.activate():
                return self.prober.replay(moves)
        # The model would copy a field at every step.
        witness = replay_witness(self._program, self.problem, moves, is_complete=False)
        if witness.failure is not None:
            raise InternalError(witness.failure)
        return model.system.instances.state_after_init(witness.instance)

    def shortest_prefix(self, shown: int) -> tuple[int, Diagnosis]:
        """Return a number of moves after which the blamed event fails alike, and its diagnosis.

        The farthest trace ends with whatever other processes could still do, which says little.
        The caller will ask for the states of the last `shown` moves.
        """
        moves, blamed = self.result.moves, self.blame.blamed
        event, named = blamed.event, event_elements(blamed.event)
        own = next({*chain} for chain in self.problem.chains if event in chain)
        rare = {element for element in named if len(class_of(element)) > MAX_SHOWN_ITEMS}  # pyright: ignore[reportArgumentType]
        related = (
            count
            for count in range(len(moves), 0, -1)
            if moves[count - 1].event in own
            or not rare.isdisjoint(elements_of(moves[count - 1].arguments))
        )
        count = next(related, len(moves))
        if count < len(moves) and not blamed.hidden and event.returned is None:
            self.state_after(max(1, count - shown))
            state = self.state_after(count)
            with self.prober.model.activate():
                earlier = diagnose(self.prober, event, state, self.show)
            if earlier.agrees_with(blamed):
                return count, earlier
        return len(moves), blamed

    def call_results(self) -> CallResults | None:
        """Return the results that the blamed call could have had."""
        with self.prober.model.activate():
            return _possible_results(self.prober, self.problem, self.blame.blamed)

    def step_text(self, action: int | None, arguments: Arguments) -> str:
        """Return a step as a call; an observation has no text."""
        actions = self.prober.model.signature.actions
        return "" if action is None else self.show.call(actions[action].name, arguments)

    def action_place(self, action: int) -> tuple[str, int]:
        """Return the file and line of an action's method."""
        if self.module is not None:
            span = self.module.actions[action].function.span
            return span.path, span.line
        code = inspect.unwrap(self._method(action)).__code__
        return code.co_filename, code.co_firstlineno

    def result_text(self, action: int | None, value: object) -> str:
        """Return a call's result.  That of a sequential class is encoded, a `bool` as 0 or 1."""
        if action is not None and self.module is None and value in (0, 1):
            annotation = signature_of(self._method(action)).return_annotation
            return self.show(bool(value) if annotation in (bool, "bool") else value)
        return self.show(value)

    def _method(self, action: int) -> Callable[..., object]:
        model = self.prober.model
        instance = model.view(self.blame.blamed.state)
        return getattr(type(instance), model.signature.actions[action].name)

    def ample(self, value: int) -> int:
        """Return a value above `value` that no count of the log's events reaches."""
        return max(value, 0) + sum(map(len, self.problem.chains))


# --- Enumerate the results that a call could have returned, by searching for one more at a time.


class CallResults(NamedTuple):
    """Results with which the history up to a call's return is explained; maybe not all of them."""

    values: list[object]
    is_complete: bool


class _OtherThan:
    """A pattern for every value but some."""

    def __init__(self, excluded: list[object]) -> None:
        self._excluded = excluded

    def __eq__(self, other: object) -> bool:
        return other not in self._excluded

    __hash__ = object.__hash__


def _expected_values(attempts: Iterable[Attempt]) -> Iterator[object]:
    for attempt in attempts:
        for difference in attempt.differences:
            yield difference.expected if difference.observation else difference.expected[0]


def _possible_results(prober: Prober, problem: Problem, call: Diagnosis) -> CallResults | None:
    """Return what the blamed call could have returned, or `None` unless it logs a single value."""
    pattern = call.pattern
    if (
        len(call.event.patterns) != 1
        or len(pattern.choices or ()) + len(pattern.observations) != 1
        or any(observation.is_suffix for observation in pattern.observations)
    ):
        return None
    values: list[object] = []
    prefixes = HistoryPrefixes(prober.model, problem)
    attempts: Iterable[Attempt] = call.attempts
    while len(values) < _MAX_RESULTS:
        for value in _expected_values(attempts):
            values += [value] if value not in values else []
        other = _OtherThan(values.copy())
        observations = tuple(seen._replace(value=other) for seen in pattern.observations)
        relaxed = pattern._replace(choices=pattern.choices and (other,), observations=observations)
        event = replace(call.event, patterns=(relaxed,))
        shortened = prefixes.until(call.event, event)
        if shortened is None:
            break
        result = search(prober.model, shortened, Limits(_MAX_STATES))
        if result.status is not SearchStatus.FOUND:
            return CallResults(values, result.status is SearchStatus.EXHAUSTED)
        position = [move.event for move in result.moves].index(event)
        attempts = prober.attempts(pattern, prober.replay(result.moves[:position]))
        if all(value in values for value in _expected_values(attempts)):
            break
    return CallResults(values[:_MAX_RESULTS], is_complete=False)


# --- Find the earliest return at which a history of calls stops being linearizable.
#
# The search binds a call to its result as soon as it takes effect, so it can be stuck at an
# earlier, innocent return.  In a prefix of the history, a call that is still open may have any
# result.


class HistoryPrefixes:
    """The prefixes of a history that end with a return."""

    def __init__(self, model: Model, problem: Problem) -> None:
        self._model, self._problem = model, problem
        self._positions = return_positions(problem.chains)

    def until(self, call: LogEvent, substitute: LogEvent) -> Problem | None:
        """Return the history up to the return of `call`, with `substitute` in its place.

        The result is `None` if the log does not say which calls start before that return.
        """
        problem, positions = self._problem, self._positions
        if call not in positions or problem.truncated:
            return None
        end = positions[call]
        kept = [[event for event in chain if event.rank < end[0]] for chain in problem.chains]
        if not self._precedes_all(call, [*map(len, kept)]):
            return None

        def shorten(event: LogEvent) -> LogEvent:
            if positions.get(event, end) <= end:
                return substitute if event is call else event
            return replace(self._without_result(event), is_optional=True, returned=None)

        return replace(problem, chains=tuple(tuple(map(shorten, chain)) for chain in kept))

    def first_violation(self, result: SearchResult) -> tuple[Problem, SearchResult] | None:
        """Return a prefix and a trace that is blocked at its last return, if `result` is not one.

        Requires: `result` is a rejection of the whole history.
        """
        positions, limits = self._positions, Limits(_MIN_STATES + 2 * result.visited)
        end = positions.get(result.blocked[0], (-inf, 0))
        pending = [call for call in positions if call.rank < end[0] and positions[call] > end]
        if all(call.patterns == self._without_result(call).patterns for call in pending):
            return None
        last = max(map(positions.__getitem__, pending))
        calls = sorted(
            (call for call in positions if end <= positions[call] <= last),
            key=positions.__getitem__,
        )

        @cache
        def is_violated(call: LogEvent) -> bool:
            prefix = self.until(call, call)
            return (
                prefix is None
                or search(self._model, prefix, limits).status is not SearchStatus.FOUND
            )

        if is_violated(calls[0]):
            return None
        # Linearizability is prefix-closed, so the violated prefixes follow all the others.
        call = calls[bisect_left(calls, True, hi=len(calls) - 1, key=is_violated)]
        relaxed = self._without_result(call)
        prefix = self.until(call, relaxed)
        if prefix is None:
            return None
        moves = search(self._model, prefix, limits).moves
        moves = tuple(takewhile(lambda move: move.event is not relaxed, moves))
        chains = tuple(
            tuple(call if event is relaxed else event for event in chain) for chain in prefix.chains
        )
        return replace(prefix, chains=chains), replace(result, moves=moves, blocked=(call,))

    def _precedes_all(self, call: LogEvent, counts: list[int]) -> bool:
        """Return whether `call` precedes every event after the first `counts` of each chain."""
        chains = self._problem.chains
        own = next(number for number, chain in enumerate(chains) if call in chain)
        reached = [*counts]
        reached[own] = chains[own].index(call)
        return all(
            number == own
            or any(length > reached[other] for other, length in chains[number][count].after)
            for number, count in enumerate(counts)
            if count < len(chains[number])
        )

    def _without_result(self, call: LogEvent) -> LogEvent:
        """Return a call without its result, which a spec's action has as the argument `result`."""
        patterns: list[StepPattern] = []
        for action, arguments, *_ in call.patterns:
            names = () if action is None else self._model.signature.actions[action].parameters
            pairs = zip(names, arguments, strict=True)
            relaxed = tuple(ANY if name == "result" else value for name, value in pairs)
            patterns.append(StepPattern(action, relaxed))
        return replace(call, patterns=tuple(patterns))
