"""Explain a log in place: one greedy run, and backtracking at races only if that gets stuck.

A step costs what it touches, not the size of the state.

The general search stores states, which grow with the log.  To reject a log it must also visit every
cut, and their number is exponential in the number of processes.  Here, proxies of the spec's
containers record the keys that each step reads and writes, and the old values.  `backtracker.py`
argues that a rejection is sound.

If an attempt raises or leaves a bound, the result is inconclusive.  These cases go to the general
search instead (`conformance/dispatch.py`):

- all events are blocked, and a bounded search of the hidden actions does not help;
- a file is truncated;
- ten attempts for each event get no farther, or there are over 64 initial states;
- a proxy may have differed from its container: there was a `TypeError`, or a plain set or list to
  the left of an operator;
- the spec is on the Python tier, or the log has calls and returns or a timeout.  Then only the
  general search runs.

Steps that commute may still race, such as an append to a queue and a removal from it.  Each such
race doubles the work of a rejection.  Mutable records, deques and lists of mutable items are one
location each, and are copied when they are read.

Rejected: read and write sets from the IR know fields but not keys, and all steps of a protocol
share its network.  A greedy run on a plain instance would be faster, but cannot check bounds after
every step without knowing what the step wrote.  `journal.py` says why proxies are not subclasses.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import product
from typing import Final

from modelcheck.conformance.search.matching import leaves
from modelcheck.conformance.search.problem import Move, Problem, SearchResult, SearchStatus
from modelcheck.conformance.trail.backtracker import Backtracker, Schedule
from modelcheck.conformance.trail.containers import TrackedList, TrackedSet
from modelcheck.conformance.trail.journal import ABSENT, Tracked, Write, undo
from modelcheck.conformance.trail.stepper import Stepper, TrailStep
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.ir.types import SortType
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Progress, stop_reason
from modelcheck.logs.events import ANY, LogEvent, StepPattern
from modelcheck.results.verdict import NO_LIMITS, Reason

_POLL_INTERVAL: Final = 64
"""In attempts.  A search that reports no progress for ten seconds counts as stalled."""
_FREE_ATTEMPTS: Final = 3000
_ATTEMPTS_PER_EVENT: Final = 10
"""With `_FREE_ATTEMPTS`, how long backtracking goes on without explaining more events."""
_MAX_POLLED_CHAINS: Final = 6
"""For this many, retrying blocked events after each step is faster than watching their reads."""
_MAX_INITIAL_STATES: Final = 64
_MAX_CLOCK_ENTRIES: Final = 50_000_000
_MAX_HIDDEN_STEPS: Final = 64
_MAX_NODES: Final = 300
"""The limit of a search for hidden steps, for one event and one depth."""
_SMALL_SORT: Final = 16
"""Of a larger sort, hidden steps try only the elements that the event names."""


class _Stopped(BaseException):
    """A limit was reached."""

    def __init__(self, reason: Reason) -> None:
        self.reason = reason


def _is_trackable(program: Program, problem: Problem) -> bool:
    """Return whether the spec has typed fields, and the log needs no timeout or optional event."""
    module = program.module
    if program.runtime is not None or module.normalised:
        return False
    if any(chain and chain[-1].is_optional for chain in problem.chains):
        return False
    # A timeout's guard reads every other action.  A hidden timeout is merely not tried.
    timeouts = {index for index, action in enumerate(module.actions) if action.timeout}
    patterns = (
        pattern for chain in problem.chains for event in chain for pattern in event.patterns
    )
    return not timeouts or not any(pattern.action in timeouts for pattern in patterns)


def search_in_place(
    program: Program,
    problem: Problem,
    deadline: Deadline | None = None,
    max_steps: int | None = None,
    explained_before: int = 0,
) -> SearchResult:
    """Return a trace that explains the log, or else the farthest one that it found.

    `SearchStatus.LIMIT` without a detail means that this engine cannot decide.  With a detail, a
    limit was reached.  Reports of progress add `explained_before`, the events of other keys.

    Raises: `ObservationError` if a location of the mapping raises.
    """
    if not _is_trackable(program, problem):
        return SearchResult(SearchStatus.LIMIT, ())
    deadline = deadline or Deadline.start(NO_LIMITS)
    search = _Search(program, problem, deadline, max_steps, explained_before)
    try:
        with use_context(search.stepper.context):
            status = deadline.run_with_limits(search.run)
    except _Stopped as stop:
        return replace(search.result(SearchStatus.LIMIT), detail=stop.reason.value)
    except STOP_EXCEPTIONS as error:
        return replace(search.result(SearchStatus.LIMIT), detail=stop_reason(error).value)
    return search.result(status)


def explained_count(moves: Sequence[Move]) -> int:
    """Return the number of events that a trace explains."""
    return sum(move.event is not None for move in moves)


class _Search:
    def __init__(
        self,
        program: Program,
        problem: Problem,
        deadline: Deadline,
        max_steps: int | None,
        explained_before: int,
    ) -> None:
        self._problem = problem
        self._deadline = deadline
        self._max_steps = max_steps
        self._attempts = 0
        self.stepper = Stepper(program, self._count_attempt)
        actions = program.module.actions
        hidden = [action for action in problem.hidden if not actions[action].timeout]
        self._hidden = HiddenStepFinder(self.stepper, hidden) if hidden else None
        self._moves: list[Move] = []
        """The current greedy run."""
        self._farthest: list[Move] = []
        self._explained_before = explained_before
        self._running: Sequence[Move] = ()
        """The run that is being extended, greedily or not."""

    def run(self) -> SearchStatus:
        problem, stepper = self._problem, self.stepper
        is_exhaustive, has_started = not problem.truncated, False
        for _ in range(_MAX_INITIAL_STATES):
            start = stepper.initialise(journals_all_reads=len(problem.chains) > _MAX_POLLED_CHAINS)
            if start is not None:
                has_started = True
                status = self._search_from(start)
                if status is SearchStatus.FOUND:
                    return status
                is_exhaustive &= status is SearchStatus.EXHAUSTED
            if not stepper.next_initial_state():
                # A rejection needs every initial state, and proxies that were exact.
                if is_exhaustive and has_started and stepper.journal.is_exact:
                    return SearchStatus.EXHAUSTED if stepper.error is None else SearchStatus.BOUND
                break
        return SearchStatus.LIMIT

    def result(self, status: SearchStatus) -> SearchResult:
        if status is SearchStatus.FOUND:
            return SearchResult(status, tuple(self._moves), visited=self._attempts)
        moves = max(self._farthest or self._moves, self._moves, key=explained_count)
        schedule = self._schedule_after(moves)
        blocked = tuple(map(schedule.head, schedule.due()))
        detail = self.stepper.error if status is SearchStatus.BOUND else None
        return SearchResult(status, tuple(moves), blocked, self._attempts, detail)

    def _search_from(self, start: Move) -> SearchStatus:
        if self._run_greedily([start]):
            return SearchStatus.FOUND
        chains = self._problem.chains
        event_count = sum(map(len, chains))
        if self._problem.hidden or event_count * len(chains) > _MAX_CLOCK_ENTRIES:
            return SearchStatus.LIMIT
        self.stepper.initialise()
        if self.stepper.omit_monotone_reads():
            status = self._backtrack(start)
            if status is not SearchStatus.LIMIT:
                return status
            # A list does not only grow, or the omitted reads would have ordered other races.
            self.stepper.initialise()
        return self._backtrack(start)

    def _backtrack(self, start: Move) -> SearchStatus:
        """Search every order of the events from the initial state, within a budget."""
        stuck_at = len(self._moves) - 1
        search = Backtracker(self.stepper, self._problem.chains)
        self._running = search.moves
        status, record, max_attempts = SearchStatus.LIMIT, -1, 0
        while not search.extend():
            if self.stepper.has_rewritten_list:
                return SearchStatus.LIMIT
            if len(search.farthest) > record:
                record = len(search.farthest)
                max_attempts = self._attempts + _FREE_ATTEMPTS + _ATTEMPTS_PER_EVENT * record
            if not search.backtrack():
                status = SearchStatus.EXHAUSTED
                break
            if self._attempts > max_attempts:
                break
        else:
            self._moves = [start, *search.moves]
            return SearchStatus.FOUND
        if record > stuck_at:  # its decisions may have held back events that are not blocked
            self.stepper.initialise()
            for move in search.farthest:
                self.stepper.repeat(move)
            if self._run_greedily([start, *search.farthest]):
                return SearchStatus.FOUND
        return status

    def _run_greedily(self, moves: list[Move]) -> bool:
        """Extend `moves`, which are applied, until it is stuck; return whether it is complete."""
        self._farthest = max(self._farthest or self._moves, self._moves, key=explained_count)
        self._moves = self._running = moves
        stepper, schedule = self.stepper, self._schedule_after(moves)
        while True:
            while (chain := schedule.pop()) is not None:
                outcome = stepper.take(schedule.head(chain))
                if outcome is None:
                    schedule.block(chain, stepper.journal)
                else:
                    moves.append(outcome[0])
                    schedule.advance(chain, outcome[1])
            for chain in schedule.due():
                unblocked = self._hidden and self._hidden.unblock(schedule.head(chain))
                if unblocked:
                    moves += unblocked[0]
                    schedule.advance(chain, unblocked[1])
                    break
            else:
                return schedule.is_complete

    def _schedule_after(self, moves: Sequence[Move]) -> Schedule:
        chains, past = self._problem.chains, {move.event for move in moves}
        # The past events of a chain are a prefix of it.
        cut = [bisect_left(chain, 1, key=lambda event: event not in past) for chain in chains]
        return Schedule(chains, cut, {})

    def _count_attempt(self) -> None:
        self._attempts += 1
        if self._max_steps is not None and self._attempts > self._max_steps:
            raise _Stopped(Reason.STATES)
        if self._attempts % _POLL_INTERVAL == 1:
            reason = self._deadline.poll(self._progress)
            if reason is not None:
                raise _Stopped(reason)

    def _progress(self, seconds: float) -> Progress:
        explained = self._explained_before + max(0, len(self._running) - 1)
        return Progress(self._attempts, self._attempts, 0, explained, seconds)


# --- A bounded depth-first search for a few hidden steps that unblock an event.  It is a heuristic.


class HiddenStepFinder:
    """Finds hidden steps on demand, preferring those that name what the event names."""

    def __init__(self, stepper: Stepper, actions: Sequence[int]) -> None:
        self._stepper = stepper
        self._actions = actions
        self._depth = 1
        """The first depth to try: the last that sufficed."""
        self._named: dict[Hashable, None] = {}
        self._patterns: list[StepPattern] = []
        self._seen: set[frozenset[Hashable]] = set()
        self._is_cut_off = False

    def unblock(self, event: LogEvent) -> tuple[list[Move], list[Write]] | None:
        """Apply hidden steps, none of them superfluous, and then a step that explains `event`."""
        logged = [
            (pattern.arguments, [observation.value for observation in pattern.observations])
            for pattern in event.patterns
        ]
        self._named = dict.fromkeys(leaves(logged))
        self._patterns = [
            pattern for action in self._actions for pattern in self._patterns_of(action)
        ]
        depth = self._depth
        while depth <= _MAX_HIDDEN_STEPS:
            self._seen.clear()
            self._is_cut_off = False
            path = self._search(event, [], [], depth)
            if path is not None:
                self._depth = depth
                return self._apply(self._minimise(path, event), event)
            if not self._is_cut_off:
                break
            depth *= 2
        return None

    def _patterns_of(self, action: int) -> Iterator[StepPattern]:
        program = self._stepper.program
        function = program.module.actions[action].function
        options = [
            [named for named in self._named if type(named) is program.classes[parameter.type.name]]
            if isinstance(parameter.type, SortType)
            and parameter.type.size > _SMALL_SORT
            and (function.name, parameter.name) not in program.domains
            else [ANY]
            for parameter in function.parameters
        ]
        return (StepPattern(action, arguments) for arguments in product(*options))

    def _search(
        self, event: LogEvent, path: list[Move], written: list[Write], depth: int
    ) -> list[Move] | None:
        """Return an extension of `path` that unblocks the event, leaving the state as it is."""
        if path and (outcome := self._stepper.take(event)) is not None:
            undo(outcome[1])
            return path
        if len(path) == depth:
            self._is_cut_off = True
            return None
        outcomes = (step for pattern in self._patterns for step in self._stepper.matching(pattern))
        steps = [(move, redo) for move, redo in outcomes if redo]
        for move, redo in sorted(steps, key=self._distance):
            writes = undo(redo)
            changes = frozenset(map(_fingerprint, written + writes))
            found = None
            if changes not in self._seen and len(self._seen) < _MAX_NODES:
                self._seen.add(changes)
                found = self._search(event, [*path, move], written + writes, depth)
            undo(writes)
            if found is not None:
                return found
        return None

    def _distance(self, step: TrailStep) -> int:
        return sum(leaf not in self._named for leaf in leaves(step[0].arguments))

    def _minimise(self, path: list[Move], event: LogEvent) -> list[Move]:
        for index in reversed(range(len(path) - 1)):
            shorter = path[:index] + path[index + 1 :]
            applied = self._apply(shorter, event)
            if applied is not None:
                undo(applied[1])
                path = shorter
        return path

    def _apply(self, path: list[Move], event: LogEvent) -> tuple[list[Move], list[Write]] | None:
        """Apply all of `path` and the event's step, or nothing."""
        moves: list[Move] = []
        writes: list[Write] = []
        for move in (*path, None):
            outcome = self._stepper.take(event) if move is None else self._stepper.repeat(move)
            if outcome is None:
                undo(writes)
                return None
            moves.append(outcome[0])
            writes += outcome[1]
        return moves, writes


def _fingerprint(write: Write) -> Hashable:
    """Return a written location with a summary of its current value."""
    node, key, _, _ = write
    if isinstance(node, TrackedList):
        return node.id, len(node.data), *node.data[-_MAX_HIDDEN_STEPS:]
    if isinstance(node, TrackedSet):
        return node.id, key, key in node.data
    value = node.data.get(key, ABSENT)
    return node.id, key, value.id if isinstance(value, Tracked) else value
