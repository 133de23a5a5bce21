"""Diagnose the events that are due after the farthest trace, and choose the one to blame.

Algorithm: blame by trial repair.

Source: compare Burke and Fisher, TOPLAS 1987.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextvars import copy_context
from dataclasses import replace
from functools import partial
from heapq import heappop, heappush, nlargest
from itertools import count, islice
from operator import attrgetter
from typing import Final, NamedTuple

from modelcheck.conformance.blame.prober import Arguments, Attempt, Prober, event_elements
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.engines.model import ModelState
from modelcheck.lang.import_scope import import_scope
from modelcheck.lang.intrinsics import Disabled, current_run
from modelcheck.lang.order import class_of, is_a
from modelcheck.loader.syntax.parsed_module import running_tree
from modelcheck.logs.events import ANY, Chains, LogEvent, StepPattern, matches
from modelcheck.results.state_analysis import Cause, FalseGuard
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces.false_guards import LoggedChoices, explain_disabled
from modelcheck.traces.formatter import ObjectFormatter, elements_of

_WORK: Final = 2_000_000
"""Bounds the runs of one heuristic times the events of the log, since a run copies fields."""
_MIN_RUNS: Final = 12
_MAX_RUNS: Final = 200
_PRECEDENCE: Final = {
    SearchStatus.BOUND: (Cause.BOUND, Cause.ERROR, *Cause),
    # While some process can go on, a false guard may only mean that another waits for it.
    SearchStatus.LIMIT: (Cause.VALUE, Cause.ERROR, Cause.BOUND, Cause.UNREACHED, Cause.GUARD),
}
_LOOKAHEAD: Final = 1000
"""How many events of each chain are searched for one that accounts for a step."""
_MAX_BINDINGS: Final = 8
_MAX_ALTERNATIVES: Final = 4


@frozen(slots=True)
class Diagnosis:
    """Why an event is blocked in `state`, which the `hidden` steps reach from the farthest trace.

    `attempts` has the outcomes of its step, closest first.  If there are none, the step is
    disabled for `arguments`, by `guard` if that is known.
    """

    event: LogEvent
    state: ModelState
    pattern: StepPattern
    arguments: Arguments
    attempts: tuple[Attempt, ...] = ()
    guard: FalseGuard | None = None
    hidden: tuple[Attempt, ...] = ()

    @property
    def cause(self) -> Cause:
        """The cause of the closest outcome."""
        return self.attempts[0].cause if self.attempts else Cause.GUARD

    def agrees_with(self, other: Diagnosis) -> bool:
        """Return whether both have the same outcomes or the same false guard, in whatever state."""
        ours = [replace(attempt, state=None) for attempt in self.attempts]
        theirs = [replace(attempt, state=None) for attempt in other.attempts]
        return ours == theirs and _line(self.guard) == _line(other.guard)


class Blame(NamedTuple):
    """The event at fault, and the others that are due.

    `alternatives` are enabled steps like the blamed one.  `unlogged` are steps, of actions that
    are neither logged nor hidden, after which the blamed step would be enabled.  So it would
    be after `missing`, a step of a logged action for which the log has no event.
    """

    blamed: Diagnosis
    waiting: tuple[Diagnosis, ...]
    alternatives: tuple[Alternative, ...]
    unlogged: tuple[Attempt, ...]
    missing: Attempt | None = None


def assign_blame(
    prober: Prober,
    problem: Problem,
    result: SearchResult,
    state: ModelState,
    show: ObjectFormatter,
) -> Blame:
    """Blame a wrong value before a false guard, and among equals the event whose repair helps most.

    Requires: `result.blocked` is not empty, and `result.moves` lead to `state`.
    """
    chains = problem.chains
    frontier = Frontier(prober, chains, _cut_after(result, chains), state)
    budget = min(_MAX_RUNS, max(_MIN_RUNS, _WORK // sum(map(len, chains))))
    due = [event for event in result.blocked if not event.is_optional] or result.blocked
    if due[0].returned is not None:  # the search has found the call to blame
        return Blame(diagnose(prober, due[0], state, show), (), (), ())
    diagnoses: list[Diagnosis] = []
    for event in sorted(due, key=lambda event: (event.rank, event.origin)):
        diagnosis = diagnose(prober, event, state, show)
        if not diagnosis.attempts and (
            path := frontier.enabling_steps(event, problem.hidden, budget)
        ):
            diagnosis = replace(diagnose(prober, event, path[-1].state, show), hidden=tuple(path))
        diagnoses.append(diagnosis)
    order = _PRECEDENCE.get(result.status, tuple(Cause))
    cause = min((diagnosis.cause for diagnosis in diagnoses), key=order.index)
    suspects = [diagnosis for diagnosis in diagnoses if diagnosis.cause is cause]
    alternatives: dict[LogEvent, list[Alternative]] = {}
    if cause is Cause.GUARD:
        alternatives = {suspect.event: frontier.alternatives(suspect.event) for suspect in suspects}
    blamed = _best_repair(frontier, suspects, alternatives, budget)
    waiting = tuple(diagnosis for diagnosis in diagnoses if diagnosis is not blamed)
    if cause is not Cause.GUARD:
        return Blame(blamed, waiting, (), ())
    unlogged, missing = frontier.absent_steps(blamed.event, problem.hidden, budget)
    return Blame(blamed, waiting, tuple(alternatives[blamed.event]), unlogged, missing)


def _cut_after(result: SearchResult, chains: Chains) -> list[int]:
    """Return for each chain the index of the first event beyond the farthest trace."""
    done = {move.event for move in result.moves}
    return [
        next((index for index, event in enumerate(chain) if event not in done), len(chain))
        for chain in chains
    ]


def _best_repair(
    frontier: Frontier,
    suspects: Sequence[Diagnosis],
    alternatives: dict[LogEvent, list[Alternative]],
    budget: int,
) -> Diagnosis:
    """Return the first of the suspects whose deletion or replacement lets most of the log go on."""
    rivals = [suspect.event for suspect in suspects]

    def best_progress(suspect: Diagnosis) -> Progress:
        if suspect.attempts:  # Take the step whatever its values: only the rivals matter.
            after = suspect.attempts[0].state
            if after is None:
                return Progress(0, 0)
            progress = frontier.progress(suspect.event, after, rivals, min(budget, len(rivals)))
            return progress._replace(explained=0)
        similar = [
            other.attempt.state for other in alternatives[suspect.event] if not other.is_logged
        ]
        states = (suspect.state, *similar[:2])
        return max(frontier.progress(suspect.event, state, rivals, budget) for state in states)

    return suspects[0] if len(suspects) == 1 else max(suspects, key=best_progress)


def diagnose(
    prober: Prober, event: LogEvent, state: ModelState, show: ObjectFormatter
) -> Diagnosis:
    """Return why an event is blocked in a state."""
    if attempts := prober.closest(event, state):
        return Diagnosis(event, state, attempts[0].pattern, attempts[0].arguments, tuple(attempts))
    candidates: list[Diagnosis] = []
    for pattern in event.patterns:
        completions = prober.completions(pattern.action or 0, pattern.arguments, state)
        for arguments in completions or [pattern.arguments]:
            guard = _false_guard(prober, pattern, arguments, state, show)
            candidates.append(Diagnosis(event, state, pattern, arguments, guard=guard))
    # Guards are mostly written in the order in which they are tested.
    return max(candidates, key=lambda candidate: _line(candidate.guard))


def _line(guard: FalseGuard | None) -> int:
    return 0 if guard is None else guard.line


def _false_guard(
    prober: Prober,
    pattern: StepPattern,
    arguments: Arguments,
    state: ModelState,
    show: ObjectFormatter,
) -> FalseGuard | None:
    name = prober.model.signature.actions[pattern.action or 0].name

    def run() -> FalseGuard | None:
        current_run.set(LoggedChoices(pattern.choices or ()))
        try:
            instance = prober.model.view(state)
            with import_scope(type(instance)):
                attrgetter(name)(instance)(*arguments)
        except Disabled as error:
            return explain_disabled(error, show, running_tree)
        except Exception:  # noqa: BLE001  # an argument is `ANY`
            return None
        return None

    return copy_context().run(run)


# --- Choose the event to blame by trying to repair the log there, as in Burke-Fisher error repair.
#
# An event that only waits for another blocked event goes on once that one is deleted or replaced by
# a similar step.  Repairing the waiting event leaves the other one blocked.  These are heuristics:
# they decide what a report says first, and never a verdict.


class Alternative(NamedTuple):
    """An enabled step that resembles an event; `is_logged` if a later event stands for it."""

    attempt: Attempt
    is_logged: bool
    distance: int
    """The number of scalar arguments that differ."""


class Progress(NamedTuple):
    """What a repair achieves: how many other blocked events, and how many in all, are explained."""

    unblocked: int
    explained: int


class Frontier:
    """The events that remain after a cut, in the state that the explained ones lead to."""

    def __init__(self, prober: Prober, chains: Chains, cut: list[int], state: ModelState) -> None:
        self._prober, self._chains, self._cut, self.state = prober, chains, cut, state

    def alternatives(self, event: LogEvent) -> list[Alternative]:
        """Return enabled steps that differ from the event in one argument or part of one.

        Those that no later event accounts for come first.
        """
        found: dict[tuple[int, str], Alternative] = {}
        nearby = set[PyObject]().union(*map(event_elements, self._upcoming(_MAX_BINDINGS)))
        for pattern in event.patterns:
            if pattern.action is None:
                continue
            later = self._later_arguments(pattern.action, event)
            candidates = {
                repr(arguments): arguments
                # The first relaxation is `ANY` for the whole tuple of arguments.
                for relaxed in islice(_relaxations(pattern.arguments), 1, None)
                for arguments in nlargest(
                    _MAX_BINDINGS,
                    self._prober.bindings(pattern.action, relaxed, self.state),
                    key=lambda binding: (
                        -_distance(pattern.arguments, binding),  # called at once
                        nearby.issuperset(elements_of(binding)),
                    ),
                )
            }
            for key, arguments in candidates.items():
                step = pattern._replace(arguments=arguments, choices=None)
                attempts = self._prober.attempts(step, self.state)
                if attempt := next((step for step in attempts if step.state is not None), None):
                    is_logged = any(matches(logged, arguments) for logged in later)
                    distance = _distance(pattern.arguments, arguments)
                    found[pattern.action, key] = Alternative(attempt, is_logged, distance)
        ranked = sorted(
            found.values(),
            key=lambda step: (step.is_logged, len(step.attempt.differences), step.distance),
        )
        return ranked[:_MAX_ALTERNATIVES]

    def progress(
        self, event: LogEvent, state: ModelState, rivals: Sequence[LogEvent], budget: int
    ) -> Progress:
        """Go on greedily, for `budget` runs, as if `event` had led to `state`."""
        cut, explained, waiting = self._cut.copy(), 0, {*rivals} - {event}
        others = len(waiting)
        for index, chain in enumerate(self._chains):
            cut[index] += chain[cut[index] : cut[index] + 1] == (event,)
        end, last = self._prober.runs + budget, None
        while last != explained:
            last = explained
            for index, chain in enumerate(self._chains):
                if self._prober.runs >= end or cut[index] == len(chain):
                    continue
                head = chain[cut[index]]
                is_due = all(cut[other] >= count for other, count in head.after)
                if is_due and (after := self._prober.successor(head, state)) is not None:
                    state, explained = after, explained + 1
                    cut[index] += 1
                    waiting.discard(head)
        return Progress(others - len(waiting), explained)

    def enabling_steps(
        self, event: LogEvent, actions: Sequence[int], budget: int
    ) -> list[Attempt] | None:
        """Return steps of `actions` after which the step of `event` is enabled, if any are found.

        The search is best-first: it prefers steps that share the event's rarest elements.
        """
        prober, weight, order = self._prober, partial(_weight, event_elements(event)), count()
        queue: list[tuple[int, int, int, StepPattern, ModelState, list[Attempt]]] = []

        def expand(state: ModelState, path: list[Attempt]) -> None:
            for action in actions:
                for binding in self._related_bindings(event, action, state):
                    step = StepPattern(action, binding)
                    heappush(queue, (-weight(binding), -len(path), next(order), step, state, path))

        seen, end = {self.state}, prober.runs + budget
        expand(self.state, [])
        while queue and prober.runs < end:
            *_, step, state, path = heappop(queue)
            for attempt in prober.attempts(step, state):
                if attempt.cause is Cause.UNREACHED and attempt.state not in seen:
                    seen.add(attempt.state)
                    if prober.closest(event, attempt.state):
                        return [*path, attempt]
                    expand(attempt.state, [*path, attempt])
        return None

    def absent_steps(
        self, event: LogEvent, hidden: Sequence[int], budget: int
    ) -> tuple[tuple[Attempt, ...], Attempt | None]:
        """Return `Blame.unlogged` for a disabled event, or failing that, `Blame.missing`."""
        logged = {
            pattern.action
            for chain in self._chains
            for other in chain
            for pattern in other.patterns
        }
        actions = set(range(len(self._prober.model.signature.actions)))
        unlogged = actions.difference(logged)
        if not unlogged.issubset(hidden):
            path = self.enabling_steps(event, sorted(unlogged), budget) or ()
            if steps := tuple(step for step in path if step.pattern.action not in hidden):
                return steps, None
        return (), self.missing_step(event, sorted(actions - unlogged))

    def missing_step(self, event: LogEvent, actions: Sequence[int]) -> Attempt | None:
        """Return a step of `actions` that enables that of `event`, and that no later event logs."""
        for action in actions:
            later = self._later_arguments(action, event)
            for arguments in self._related_bindings(event, action, self.state):
                if any(matches(logged, arguments) for logged in later):
                    continue
                for attempt in self._prober.attempts(StepPattern(action, arguments), self.state):
                    if attempt.state is not None and self._prober.closest(event, attempt.state):
                        return attempt
        return None

    def _related_bindings(self, event: LogEvent, action: int, state: ModelState) -> list[Arguments]:
        unknown = (ANY,) * len(self._prober.model.signature.actions[action].parameters)
        bindings = self._prober.bindings(action, unknown, state)
        return nlargest(_MAX_BINDINGS, bindings, key=partial(_weight, event_elements(event)))

    def _later_arguments(self, action: int, event: LogEvent) -> list[Arguments]:
        later = (other for other in self._upcoming(_LOOKAHEAD) if other is not event)
        patterns = (pattern for other in later for pattern in other.patterns)
        return [pattern.arguments for pattern in patterns if pattern.action == action]

    def _upcoming(self, limit: int) -> Iterator[LogEvent]:
        for chain, position in zip(self._chains, self._cut, strict=True):
            yield from chain[position : position + limit]


def _weight(named: set[PyObject], arguments: Arguments) -> int:
    """Score the elements that the arguments share with an event; those of large sorts say more."""
    return sum(len(class_of(element)) for element in named.intersection(elements_of(arguments)))  # pyright: ignore[reportArgumentType]


def _relaxations(value: PyObject) -> Iterator[PyObject]:
    """Yield `ANY`, and then the value with each of its parts in turn replaced by `ANY`."""
    if value is ANY:
        return
    yield ANY
    for index, item in enumerate(value if is_a(value, tuple) else ()):
        for relaxed in _relaxations(item):
            items = (*value[:index], relaxed, *value[index + 1 :])
            yield tuple.__new__(class_of(value), items)


def differing_parts(
    logged: PyObject, actual: PyObject, path: str
) -> Iterator[tuple[str, PyObject, PyObject]]:
    """Yield the access path and both values of each innermost part that does not match."""
    if is_a(logged, tuple) and class_of(logged) is class_of(actual) and len(logged) == len(actual):
        names = getattr(logged, "_fields", None)
        for index, pair in enumerate(zip(logged, actual, strict=True)):
            part = f".{names[index]}" if names else f"[{index}]"
            yield from differing_parts(*pair, path + part)
    elif not matches(logged, actual):
        yield path, logged, actual


def _distance(logged: Arguments, actual: Arguments) -> int:
    return sum(1 for _ in differing_parts(logged, actual, ""))
