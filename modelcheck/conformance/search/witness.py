"""Replay the moves that a search found on one plain instance, and check claims along them.

This is the evidence for `conforms`, and shares no code with the searches' treatment of events.
Guards, arguments, choices, observed values and the order of events are checked at every move.
To stay linear, two checks are thinned out where a state is large: a field's bounds are checked at
intervals proportional to its size, and at the end; of a long list that a step appends to, only the
last `_COMPARED_PREFIX` earlier items are compared.  Large collections keep their implicit entries
(`ImplicitEntries`), and lists that only grow get an index (`IndexedList`), unless the replay then
fails.

A collection counts as large above 64 items, and the intervals also grow with the length of the
trace.  The search does not enumerate the arguments that a log gives, and takes the others from the
leading guards.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import field
from itertools import islice
from math import inf, prod
from types import CodeType, FrameType
from typing import Final, NamedTuple

from modelcheck.conformance.search.plain_instances import (
    FailedMove,
    PlainInstance,
    PlainObject,
    PlainSpec,
)
from modelcheck.conformance.search.problem import Move, Problem
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.stmt import Function
from modelcheck.ir.types import SortType
from modelcheck.logs.events import ANY, LogEvent, Observation, all_match, matches
from modelcheck.semantics.trace import Binding
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.profilers import profiling
from modelcheck.tier_runtime.structure import PyObject

_COMPARED_PREFIX: Final = 256
MAX_EVALUATIONS: Final = 500_000
"""The most bindings, summed over the steps, for which one claim is evaluated."""


class RecordedCall(NamedTuple):
    """A call of a method by the move with the index `move`; `arguments` start with `self`."""

    move: int
    code: CodeType
    arguments: tuple[PyObject, ...]


@frozen
class Witness:
    """The outcome of a replay.  The moves explain the log only if `failure` is `None`."""

    failure: str | None
    instance: PyObject = field(default=None, repr=False)
    """The instance after the last move."""
    claims: TraceClaims | None = None
    calls: Sequence[RecordedCall] = field(default=(), repr=False)


def replay_witness(
    program: Program,
    problem: Problem,
    moves: Sequence[Move],
    *,
    is_complete: bool = True,
    checks_claims: bool = False,
    properties: Sequence[str] = (),
    trusted: Collection[str] = (),
    recorded: Collection[str] = (),
    is_thorough: bool = False,
) -> Witness:
    """Run `moves` on an instance of a spec, and check that they explain the events of `problem`.

    Without `is_complete` they are a prefix: events may remain, and bounds are not checked.
    The `trusted` claims count as holding: the caller decides them from the calls of the methods
    whose names are in `recorded`.
    Cost: linear in the moves, plus the size of a state for each timeout.  Claims cost at most
    `MAX_EVALUATIONS`, unless `properties` names them.
    """
    step_count = sum(move.action is not None for move in moves)
    spec = PlainSpec(program, step_count if is_complete else None, is_thorough=is_thorough)
    monitor = ClaimMonitor(spec, step_count, properties, trusted) if checks_claims else None
    recorder = _CallRecorder(recorded) if recorded else None

    with spec.activate():
        failure = _replay(spec, problem, moves, monitor, recorder, is_complete=is_complete)
    # The failure may come from an implicit entry that was left in a large collection, or from an
    # observation that tells an `IndexedList` from a `list`.
    if failure is not None and (spec.implicit.has_skipped or spec.has_used_indexes):
        return replay_witness(
            program,
            problem,
            moves,
            is_complete=is_complete,
            checks_claims=checks_claims,
            properties=properties,
            trusted=trusted,
            recorded=recorded,
            is_thorough=True,
        )
    if failure is not None:
        return Witness(failure)
    claims = None if monitor is None else monitor.result()
    return Witness(None, spec.instance, claims, () if recorder is None else recorder.calls)


def replay_calls(cls: type, problem: Problem, moves: Sequence[Move]) -> Witness:
    """Like `replay_witness`, for a sequential class, whose actions are its public methods."""
    plain = PlainObject(cls)
    failure = _replay(plain, problem, moves, None, None, is_complete=True)
    return Witness(failure, plain.instance if failure is None else None)


def _replay(
    plain: PlainInstance,
    problem: Problem,
    moves: Sequence[Move],
    monitor: ClaimMonitor | None,
    recorder: _CallRecorder | None,
    *,
    is_complete: bool,
) -> str | None:
    """Return why the moves do not explain the events, or `None` if they do."""
    if not moves or moves[0].action != INIT_ACTION or moves[0].event is not None:
        return "the trace does not start with an initial state"
    cut = _Cut(problem)
    for index, move in enumerate(moves):
        try:
            if index:
                cut.advance(move)
            if recorder is None:
                _run(plain, move)
            else:
                recorder.run(plain, move, index)
            if monitor is not None and move.action is not None:
                monitor.observe(index)
        except FailedMove as error:
            origin = move.event and move.event.origin
            return f"{f'{origin.path}:{origin.line}' if origin else f'move {index}'}: {error}"
    missing = cut.first_missing() if is_complete else None
    if missing is None:
        return None
    return f"{missing.origin.path}:{missing.origin.line}: no move explains the event"


class _CallRecorder:
    """Runs moves under a profile function, which notes the calls of methods with given names."""

    def __init__(self, names: Collection[str]) -> None:
        self._names = frozenset(names)
        self.calls: list[RecordedCall] = []

    def run(self, plain: PlainInstance, move: Move, index: int) -> None:
        def profile(frame: FrameType, kind: str, _: object) -> None:
            if kind == "call" and (code := frame.f_code).co_name in self._names:
                arguments = map(frame.f_locals.get, code.co_varnames[: code.co_argcount])
                self.calls.append(RecordedCall(index, code, tuple(arguments)))

        with profiling(profile):
            _run(plain, move)


class _Cut:
    """How many events of each chain the moves so far have explained."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        self._counts = [0] * len(problem.chains)
        self._due = {chain[0]: number for number, chain in enumerate(problem.chains) if chain}
        """The next event of each chain, with the number of the chain."""

    def advance(self, move: Move) -> None:
        """Take a move after the first.  Raises: `FailedMove` if it is out of order."""
        problem, counts, event = self._problem, self._counts, move.event
        if move.action == INIT_ACTION:
            message = "the trace starts a second time"
            raise FailedMove(message)
        if event is None:
            rests = (problem.chains[n][counts[n] : counts[n] + 1] for n in problem.truncated)
            has_lost_tail = any(not rest or rest[0].is_optional for rest in rests)
            if move.action is None or not (move.action in problem.hidden or has_lost_tail):
                message = "the step has no event, and its action is not hidden"
                raise FailedMove(message)
            return
        number = self._due.pop(event, None)
        if number is None or (event.after and any(counts[c] < count for c, count in event.after)):
            message = "the event is out of order"
            raise FailedMove(message)
        counts[number] += 1
        if counts[number] < len(chain := problem.chains[number]):
            self._due[chain[counts[number]]] = number

    def first_missing(self) -> LogEvent | None:
        rests = (
            chain[count:] for chain, count in zip(self._problem.chains, self._counts, strict=True)
        )
        return next((event for rest in rests for event in rest if not event.is_optional), None)


def _run(plain: PlainInstance, move: Move) -> None:
    """Run a move.  Raises: `FailedMove` unless it is enabled and meets its pattern."""
    if move.event is None:
        plain.run(INIT_ACTION if move.action is None else move.action, move.arguments, move.choices)
        return
    patterns = move.event.patterns
    if not 0 <= move.pattern < len(patterns) or patterns[move.pattern].action != move.action:
        message = "the step is of another action than the event"
        raise FailedMove(message)
    _, arguments, choices, observations = patterns[move.pattern]
    observed = [(seen, _tail(seen, plain) if seen.is_suffix else None) for seen in observations]
    if move.action is not None:
        used, chosen = plain.run(move.action, move.arguments, move.choices)
        if used is not arguments and not all(map(matches, arguments, used)):
            message = "the step has other arguments than the event"
            raise FailedMove(message)
        if choices is not None and not all_match(choices, chosen):
            message = "the step has other choices, or another result, than the event"
            raise FailedMove(message)
    for observation, tail in observed:
        if not _holds(observation, tail, plain):
            message = "a logged value differs"
            raise FailedMove(message)


def _holds(
    observation: Observation, before: tuple[int, list[object]] | None, plain: PlainInstance
) -> bool:
    value = _read(observation, plain)
    if before is None:
        return matches(observation.value, value)
    length, earlier = before
    items = _last(value, len(value) - length + len(earlier)) if len(value) >= length else None
    if items is None or items[: len(earlier)] != earlier:
        return False
    logged: PyObject = observation.value
    return logged is ANY or all_match(logged, items[len(earlier) :])


def _tail(observation: Observation, plain: PlainInstance) -> tuple[int, list[object]]:
    """Return the length and the last items of a list."""
    items = _read(observation, plain)
    return len(items), _last(items, _COMPARED_PREFIX)


def _last(items: PyObject, count: int) -> list[object]:
    if isinstance(items, list):
        return items[max(0, len(items) - count) :]
    return [*islice(reversed(items), count)][::-1]


def _read(observation: Observation, plain: PlainInstance) -> PyObject:
    try:
        return plain.read(observation.read)
    except MemoryError:
        raise
    except Exception as error:  # The location is user code.
        message = f"the location of a logged value raises {type(error).__name__}"
        raise FailedMove(message) from error


# --- Check a spec's safety claims along one trace, within a budget of evaluations.
#
# At the sizes of a log a claim can have billions of bindings.  One that is too costly for every
# step is evaluated in the last state only, where it may be seen to fail but cannot be said to hold.


@frozen(slots=True)
class ClaimViolation:
    """A claim that is false, or raises `error`, after the move with the index `move`."""

    claim: str
    move: int
    binding: Binding
    error: str | None = None


@frozen(slots=True)
class TraceClaims:
    """The claims that hold at every step, the first violation of the others, and the rest.

    `too_costly` claims were not checked at every step.  `not_safety` ones speak of infinite or of
    other behaviours, and were not checked.
    """

    holding: tuple[str, ...]
    violations: tuple[ClaimViolation, ...]
    too_costly: tuple[str, ...]
    not_safety: tuple[str, ...]
    unselected: tuple[str, ...] = ()


class ClaimMonitor:
    """Evaluates invariants, step invariants and refinements after each step of a `PlainSpec`."""

    def __init__(
        self, spec: PlainSpec, total_steps: int, named: Sequence[str], trusted: Collection[str]
    ) -> None:
        """Select the claims that are affordable on a trace of `total_steps`, `@init` included.

        If any are `named`, select just those, at any cost.  Otherwise lemmas are left out.
        """
        program = spec.system.program
        module = program.module
        costs = {
            claim.name: _binding_count(claim.function, program) for claim in module.invariants()
        }
        for refinement in module.refinements:
            abstract = program.abstract[refinement.name]
            costs[refinement.name] = sum(
                _binding_count(action.function, abstract) for action in abstract.module.actions
            )
        lemmas = {claim.name for claim in module.claims if claim.lemma}
        self._unselected = tuple(
            name for name in costs if (name not in named if named else name in lemmas)
        )
        costs = {name: n for name, n in costs.items() if name not in self._unselected}
        state_size = sum(sort.size for sort in module.named if isinstance(sort, SortType))
        self._spec, self._total_steps, self._names = spec, total_steps, (*costs,)
        self._trusted = frozenset(trusted)
        costs = {name: n for name, n in costs.items() if name not in trusted}
        self._throughout = frozenset(
            name
            for name, n in costs.items()
            if named or (n + state_size) * total_steps <= MAX_EVALUATIONS
        )
        invariants = (claim.name for claim in module.claims if claim.kind.is_state_invariant)
        self._finally = frozenset(
            name for name in invariants if costs.get(name, inf) <= MAX_EVALUATIONS
        )
        self._evaluator = ClaimEvaluator(spec.system, self._throughout)
        self._previous: InternedState | None = None
        self._violations: dict[str, ClaimViolation] = {}

    def observe(self, move: int) -> None:
        """Evaluate the claims after the step of the move with this index."""
        spec, evaluator = self._spec, self._evaluator
        is_last = spec.step_count == self._total_steps
        if not is_last and self._violations.keys() >= self._throughout:
            return
        state, previous = spec.state(), self._previous
        with use_context(spec.system.context):
            hits = evaluator.check_state(state)
            if spec.step_count == 1:
                hits += evaluator.check_initial_state(state)
            elif previous is not None and evaluator.checks_steps:
                hits += evaluator.check_step(previous, state)
            if is_last:
                remaining = self._finally - self._throughout
                hits += ClaimEvaluator(spec.system, remaining).check_state(state)
        self._previous = state
        for hit in hits:
            if (name := hit.raiser or hit.name) in self._names:
                error = hit.message if hit.raiser else None
                self._violations.setdefault(name, ClaimViolation(name, move, hit.binding, error))

    def result(self) -> TraceClaims:
        """Return what was shown, once the last step is observed."""
        module = self._spec.system.program.module
        unviolated = [name for name in self._names if name not in self._violations]
        checked = self._throughout | self._trusted
        return TraceClaims(
            tuple(name for name in unviolated if name in checked),
            tuple(self._violations.values()),
            tuple(name for name in unviolated if name not in checked),
            tuple(claim.name for claim in (*module.temporal, *module.recoverable_claims(None))),
            self._unselected,
        )


def _binding_count(function: Function, program: Program) -> int:
    """Return the number of bindings, counting a parameter that a guard bounds as one."""
    if program.runtime is not None:
        return program.runtime.binding_count(function.name)
    return prod(
        cardinality(parameter.type) for parameter in function.parameters if parameter.domain is None
    )
