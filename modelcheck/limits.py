"""Time, memory and interrupt limits of a search or a proof, and progress reporting.

A search stops at a limit (`Deadline.run_with_limits`).  Covers and the cross-check get a moment
more (`run_with_grace_period`), and the replay of a violation goes on (`run_past_limit`).  Advice
also stops at a budget of steps (`advise`).
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from time import process_time
from typing import Final, NamedTuple, TypeAlias, TypeVar

from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import acknowledge_deadline, cooperating, postpone_deadline
from modelcheck.host.resources import available_bytes, resident_bytes
from modelcheck.host.watchdog import LimitCheck, LimitExceeded, run_with_watchdog
from modelcheck.results.slowdown import Slowdown
from modelcheck.results.verdict import Advice, Limits, PropertyResult, Reason, Sharding
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.explanation_faults import optional_explanation
from modelcheck.source.frozen import frozen

RESERVED_BYTES: Final = 128 << 20
"""The memory that a search leaves to the rest of the machine."""

BUDGET_FACTOR: Final = 1.0
"""Multiplies every default budget of processor time.  The tests raise it, since they trace."""


def is_memory_low() -> bool:
    """Return whether the machine is about to run out of memory."""
    return available_bytes() < RESERVED_BYTES // 2


_PROGRESS_INTERVAL_S = 0.2
_GRACE_S: Final = 0.3
"""How long after the deadline the watchdog waits for a search to stop by itself."""
_REPORT_GRACE_S: Final = 0.6
"""The minimum time allowed for building the result."""
_FINISH_S: Final = 3.0
"""The same, for the last evidence that a finished search needs.

That is its covers, the default cross-check, and the replay of a violation in a new interpreter.
"""
_MEMORY_MARGIN_DIVISOR: Final = 8
"""Work after a limit may exceed the memory limit by one part in this many."""
OVERTIME_S: Final = 30.0
"""How long after the time limit or Ctrl-C a violation may still be replayed."""
DRAWING_S: Final = 2.0
"""The processor time that drawing a report may take, even after the time limit."""

ADVICE_ALLOWANCE: Final = 20_000_000
"""The compiled steps that advice may take after any search: about a second.

Advice gets a quarter of the search's steps on top. Steps are counted, not timed, so the report is
the same on every machine. In CPython the allowance is 100,000 steps. If the fields share objects,
that is divided by the number of objects in a state. The cross-check, covers, actions that are never
taken and histories without events are not advice, and have no budget.
"""
_ADVICE_SHARE: Final = 0.25
PYTHON_STEP_COST: Final = 200
"""A step in CPython counts as this many compiled ones."""
INTERPRETER_COST: Final = 100
"""The same for an assignment, iteration or call in the IR interpreter."""
NOTICEABLE_STEPS: Final = 4_000_000
"""Advice that takes more than this is reported as `SlowAdvice`."""
_PROGRAMMING_ERRORS: Final = (
    *(ArithmeticError, AssertionError, AttributeError, LookupError, RecursionError),
    *(TypeError, ValueError, InternalError),
)
"""An engine's own exceptions are not among these, since they make it start again."""


@frozen(slots=True)
class Progress:
    """A progress report.  `frontier` counts the states that wait to be expanded."""

    distinct: int
    generated: int
    frontier: int
    depth: int
    seconds: float
    note: str | None = None
    """A remark for the user that should not wait for the result."""
    sharding: Sharding | None = None
    memory_bytes: int | None = None
    """A sharded search: the memory in use on all nodes."""
    checkpoint_age_s: float | None = None
    """A sharded search: the time since this run's last checkpoint."""
    violations: tuple[PropertyResult, ...] = ()
    """The liveness claims that have just been found violated, while the search goes on."""
    step_cost: int = 1
    """How many compiled steps each of the `generated` ones counts as."""
    slow_modes: tuple[Slowdown, ...] = ()
    """The Python tier: what has slowed the search so far.  The result lists it again."""


@frozen(kw_only=True)
class StageProgress(Progress):
    """A phase that has no counts of states, such as the cross-check or a search for lemmas."""

    stage: str


@frozen(kw_only=True)
class SlowAdvice(StageProgress):
    """The advice on a search is about to take long enough for a user to notice."""


class Prefix(NamedTuple):
    """The counts of a BFS at some moment.  `stored` includes the excluded states."""

    expanded: int
    stored: int
    distinct: int
    generated: int

    def next_pause(self, min_states: int) -> int:
        """Return the number of expanded states at which a wide level is next interrupted."""
        return self.expanded + max(min_states, self.expanded // 4)


ProgressObserver: TypeAlias = Callable[[Progress], None]

_T = TypeVar("_T")


class TimeLimitExceeded(LimitExceeded):
    """The time limit was reached."""


class MemoryLimitExceeded(LimitExceeded):
    """The memory limit was reached, or the machine is low on memory."""


class CancelledError(Exception):
    """Work that polls its deadline was cancelled before it finished."""

    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


STOP_EXCEPTIONS: Final = (TimeLimitExceeded, MemoryLimitExceeded, KeyboardInterrupt, MemoryError)
"""The exceptions that may stop a search at any point.  They yield a partial result, not an error.
"""
RESOURCE_LIMITS: Final = frozenset({Reason.TIME, Reason.MEMORY, Reason.INTERRUPTED})
"""Their reasons."""


def stop_reason(error: BaseException) -> Reason:
    """Return the stop reason for one of `STOP_EXCEPTIONS`, or a `CancelledError`."""
    match error:
        case CancelledError():
            return error.reason
        case TimeLimitExceeded():
            return Reason.TIME
        case KeyboardInterrupt():
            return Reason.INTERRUPTED
        case _:
            return Reason.MEMORY


def always_false() -> bool:
    """Return `False`: the default for a limit that cannot be reached."""
    return False


def _wall_clock() -> float:
    return time.monotonic()


def run_drawing(work: Callable[[], _T], remaining_s: float) -> _T:
    """Call `work`, which draws a report, until `remaining_s` and `DRAWING_S` are both used up.

    Raises: `TimeLimitExceeded`.
    """
    limit = Deadline.after(remaining_s)
    grace = Deadline(None).with_processor_budget(DRAWING_S)
    return run_with_watchdog(
        work, lambda: TimeLimitExceeded if limit.has_expired and grace.has_expired else None
    )


class _OverBudget(BaseException):  # An engine takes an `Exception` for an evaluation error.
    """Advice needs more steps than are left."""


@dataclass(eq=False)
class AdviceBudget:
    """The compiled steps that are left for the advice on one search, and what was cut short.

    Advice pays in two ways.  It calls `count` before work whose size it knows, such as a pass over
    the states.  Code that runs the spec in CPython finds the budget in `PAYING_ADVICE`, and calls
    `charge` for whichever advice is running.  That may overdraw the budget: the caller could be
    updating a structure that a later verdict needs.  So the advice ends only at its next `count`,
    or at the next run of an action in an `abandonable` block.

    No charge may depend on the clock, or on a cache that timed work can fill.
    """

    steps: float = math.inf
    searched_states: int = 0
    state_cost: float = 0.0
    """The steps that the search took for a state, on average."""
    is_search_in_python: bool = False
    is_spending: bool = False
    spent: float = 0.0
    on_slow: Callable[[], None] = lambda: None
    """Called once, when the advice so far becomes noticeable."""
    elapsed_s: float = 0.0
    cut_short: dict[Advice, Reason | None] = field(default_factory=dict[Advice, Reason | None])
    _prepaid: float = 0.0
    """What the running advice has paid for passes in CPython, which `charge` must not repeat."""
    _is_abandonable: bool = False

    @property
    def stopped(self) -> Reason | None:
        """The limit that has cut advice short, perhaps in the middle of updating a structure."""
        return next(filter(None, self.cut_short.values()), None)

    def open(self, states: int, steps: int, *, is_limited: bool, step_weight: int = 1) -> None:
        """Start with the allowance, and the share of a search of this size.

        If each step is `step_weight` times as costly as is usual, the allowance has fewer of them.
        """
        self.searched_states, self.state_cost = states, steps / max(1, states)
        allowance = ADVICE_ALLOWANCE / step_weight
        self.steps = allowance + _ADVICE_SHARE * steps if is_limited else math.inf

    def count(self, steps: float) -> None:
        """Count work.  Advice pays for it, or ends here; any other work earns its share."""
        if not self.is_spending:
            self.steps += _ADVICE_SHARE * steps
        elif steps > self.steps:
            raise _OverBudget
        else:
            self._spend(steps)

    def _spend(self, steps: float) -> None:
        before = self.spent
        self.steps -= steps
        self.spent += steps
        if before <= NOTICEABLE_STEPS < self.spent:
            self.on_slow()

    def charge(self, steps: float) -> None:
        """Pay for work of the running advice, even if that overdraws the budget."""
        prepaid = min(steps, self._prepaid)
        self._prepaid -= prepaid
        self._spend(steps - prepaid)

    def charge_runs(self, runs: float) -> None:
        """Pay for runs of actions in CPython.  In an `abandonable` block, advice may end here."""
        self.charge(runs * PYTHON_STEP_COST)
        if self._is_abandonable and self.steps < 0:
            raise _OverBudget

    def charge_interpreter(self, operations: int) -> None:
        """Pay for work of the IR interpreter; this is an `Env.charge`."""
        self.charge(operations * INTERPRETER_COST)

    @contextmanager
    def spending(self, *, is_free: bool) -> Generator[None]:
        """Have advice pay for the work in the block, unless it `is_free`."""
        self.is_spending, self._prepaid = not is_free, 0.0
        try:
            with charging(None if is_free else self):
                yield
        finally:
            self.is_spending = False

    @contextmanager
    def abandonable(self) -> Generator[None]:
        """Mark advice that changes nothing that outlives it, and so can end between two runs."""
        before, self._is_abandonable = self._is_abandonable, True
        try:
            yield
        finally:
            self._is_abandonable = before

    def count_states(self, states: float) -> None:
        """Count a pass over the steps of this many states."""
        steps = states * self.state_cost
        self.count(steps)
        if self.is_search_in_python:
            self._prepaid += steps

    def count_python_steps(self, steps: int) -> None:
        self.count(steps * PYTHON_STEP_COST)


PAYING_ADVICE: Final = ContextVar[AdviceBudget | None]("paying_advice", default=None)
"""The budget that pays for running the spec in CPython; `None` during the work on a verdict."""


@contextmanager
def charging(budget: AdviceBudget | None) -> Generator[None]:
    """Charge the runs of the spec in the block to `budget`, or to none."""
    token = PAYING_ADVICE.set(budget)
    try:
        yield
    finally:
        PAYING_ADVICE.reset(token)


@dataclass(eq=False)
class Deadline:
    """When work must stop: at a time, at a memory limit or after Ctrl-C.

    A search calls `poll`, a solver's caller `check_cancelled`, and code that cannot do either runs
    under `run_with_limits`.  If all of that fails, the supervisor ends the process
    (`host/overrun.py`).

    Only the user's time limit reads the wall clock.  A default is a *budget* of processor time, so
    that no result depends on the load.  The end of either is reported as `Reason.TIME`.
    """

    expires_at: float | None
    """A reading of `now`, or `None` for no time limit."""
    is_interrupted: Callable[[], bool] = always_false
    is_out_of_memory: Callable[[], bool] = always_false
    """Whether a thread has seen the memory limit exceeded; a solver polls too often to look."""
    now: Callable[[], float] = _wall_clock
    max_bytes: int | None = None
    observer: ProgressObserver | None = None
    stopped: Reason | None = None
    """The limit that ended a part of the work, for those that go on with the rest."""
    observer_bytes: int = 0
    """The memory that the observer holds, by which `max_bytes` has been raised."""
    budget_ends_at: float = math.inf
    """A reading of `time.process_time`, which counts every thread but no child process."""
    first_expired_at: float = math.inf
    """For the work after a limit: the original `expires_at`, at which the overtime begins."""
    advice: AdviceBudget = field(default_factory=AdviceBudget)
    _start: float = field(default_factory=_wall_clock)
    _next_report: float = field(default_factory=lambda: _wall_clock() + _PROGRESS_INTERVAL_S)

    @staticmethod
    def after(seconds: float | None, is_interrupted: Callable[[], bool] = always_false) -> Deadline:
        """Return a deadline `seconds` from now."""
        return Deadline(None if seconds is None else _wall_clock() + seconds, is_interrupted)

    @staticmethod
    def start(limits: Limits, observer: ProgressObserver | None = None) -> Deadline:
        """Return the deadline of a search that starts now, and that Ctrl-C ends."""
        deadline = Deadline.after(limits.seconds, current_latch().was_interrupted)
        deadline.max_bytes, deadline.observer = limits.memory_bytes, observer
        deadline.budget_ends_at = limits.budget_ends_at
        return deadline

    @property
    def remaining_s(self) -> float:
        """The wall time until the time limit, or 0 once it has passed."""
        return math.inf if self.expires_at is None else max(0.0, self.expires_at - self.now())

    @property
    def remaining_budget_s(self) -> float:
        """The processor time that is left, which is negative once the budget is overdrawn."""
        if self.budget_ends_at == math.inf:
            return math.inf  # The processor clock costs a system call.
        return self.budget_ends_at - process_time()

    @property
    def can_expire(self) -> bool:
        """Whether there is a time limit or a budget."""
        return self.expires_at is not None or self.budget_ends_at < math.inf

    @property
    def has_expired(self) -> bool:
        """Whether the time limit has passed or the budget is spent."""
        return self.remaining_s <= 0 or self.remaining_budget_s <= 0

    def with_processor_budget(self, default_s: float, *, extra_s: float = 0.0) -> Deadline:
        """Return a copy that also expires after `default_s + extra_s` of processor time.

        `extra_s` is for a time that was measured or requested, which `BUDGET_FACTOR` leaves alone.
        """
        ends_at = process_time() + BUDGET_FACTOR * default_s + extra_s
        return replace(self, budget_ends_at=min(self.budget_ends_at, ends_at))

    def search_limits(self, states: int | None = None) -> Limits:
        """Return the limits of a search in this process that has the remaining time and budget."""
        seconds = None if self.expires_at is None else self.remaining_s
        return Limits(states, seconds=seconds, budget_ends_at=self.budget_ends_at)

    def for_subtask(self, max_s: float = math.inf) -> Deadline:
        """Return a deadline without an observer, which also expires after `max_s` seconds."""
        seconds = min(max_s, self.remaining_s)
        return Deadline.start(Limits(None, None, seconds, self.max_bytes, self.budget_ends_at))

    def after_limit(self, min_s: float, max_s: float) -> Deadline:
        """Return a deadline for the work that follows a limit or Ctrl-C.

        It allows the remaining time, within these bounds, and a little more memory.  Only another
        Ctrl-C interrupts it.
        """
        seconds = max(min_s, min(max_s, self.remaining_s))
        postpone_deadline(seconds)
        deadline = Deadline.after(seconds)
        deadline.first_expired_at = self._overtime_start
        deadline.budget_ends_at = max(self.budget_ends_at, process_time() + min_s)
        if self.max_bytes is not None:
            deadline.max_bytes = self.max_bytes + self.max_bytes // _MEMORY_MARGIN_DIVISOR
        return deadline

    def check_cancelled(self) -> None:
        """Raise `CancelledError` at the time or memory limit, `KeyboardInterrupt` after Ctrl-C."""
        if self.is_interrupted():
            raise KeyboardInterrupt
        if self.is_out_of_memory():
            raise CancelledError(Reason.MEMORY)
        if self.has_expired:
            raise CancelledError(Reason.TIME)

    def poll(
        self, progress: Callable[[float], Progress], *, checks_memory: bool = True
    ) -> Reason | None:
        """Return the reason to stop, if any, and report progress every 0.2 s.

        Even without a memory limit, it is to stop before the machine runs out.  `progress` is
        called with the elapsed seconds.  A search that keeps to the memory limit by itself turns
        `checks_memory` off.
        """
        if self.is_interrupted():
            return Reason.INTERRUPTED
        now = self.now()
        if self.expires_at is not None and now >= self.expires_at:
            acknowledge_deadline()
            return Reason.TIME
        if self.remaining_budget_s <= 0:
            return Reason.TIME
        if checks_memory and self.max_bytes is not None and resident_bytes() > self.max_bytes:
            return Reason.MEMORY
        if now < self._next_report:
            return None
        # Reading the machine's free memory is slow, so it happens only as often as a report.
        self._next_report = now + _PROGRESS_INTERVAL_S
        if checks_memory and is_memory_low():
            return Reason.MEMORY
        self.report(progress)
        return None

    def report(self, progress: Callable[[float], Progress]) -> None:
        """Report progress now, whether or not it is due.

        The observer may hunt.  The memory that it takes does not count against the limit.
        """
        if self.observer is None:
            return
        report = progress(self.now() - self._start)
        if (max_bytes := self.max_bytes) is None:
            self.observer(report)
            return
        before, self.max_bytes = resident_bytes(), None
        try:
            self.observer(report)
        finally:
            growth = max(resident_bytes() - before, -self.observer_bytes)
            self.observer_bytes, self.max_bytes = self.observer_bytes + growth, max_bytes + growth

    def report_workers(self, running: int, requested: int | None) -> None:
        """Tell the user if fewer threads run than `--workers` asks for."""
        if requested is not None and running < requested:
            note = f"using {running} of {requested} workers, for lack of memory or threads"
            self.report(lambda seconds: Progress(0, 0, 0, 0, seconds, note))

    def begin_phase(self, name: str) -> None:
        """Name the work that follows in the progress line."""
        self.report(lambda seconds: StageProgress(0, 0, 0, 0, seconds, stage=name))

    def run_with_limits(self, work: Callable[[], _T]) -> _T:
        """Call `work` under a watchdog.

        Raises: `TimeLimitExceeded` or `MemoryLimitExceeded`, shortly after a limit is reached.
        """
        return self._run_exposed(work, self._exceeded_limit)

    def _run_exposed(self, work: Callable[[], _T], check_limit: LimitCheck) -> _T:
        with cooperating(self.remaining_s), current_latch().shield(is_on=False):
            return run_with_watchdog(work, check_limit)

    def run_past_limit(self, work: Callable[[], _T]) -> _T:
        """Call `work`, which confirms a violation, despite the limits and a first Ctrl-C.

        Requires: no enclosing `run_with_limits`, whose watchdog would still end it.
        Raises: one of `STOP_EXCEPTIONS`, at the end of the overtime or at a second Ctrl-C.
        """
        if (error := self.overtime_error()) is not None:
            raise error
        with current_latch().shield(), cooperating(self.remaining_s):
            self.allow_overtime()
            return run_with_watchdog(work, self.overtime_error)

    def allow_overtime(self) -> None:
        """Keep the supervisor from ending this process before the overtime is over."""
        postpone_deadline(self.remaining_s + OVERTIME_S)

    @property
    def _overtime_start(self) -> float:
        return min(self.first_expired_at, math.inf if self.expires_at is None else self.expires_at)

    def overtime_error(self) -> type[BaseException] | None:
        """Return the exception that ends the overtime, if that is over."""
        latch = current_latch()
        if latch.count > 1 or _wall_clock() >= latch.first_at + OVERTIME_S:
            return KeyboardInterrupt
        is_late = self.now() >= self._overtime_start + OVERTIME_S
        return TimeLimitExceeded if is_late or self.remaining_budget_s <= -OVERTIME_S else None

    def advise(
        self,
        advice: Advice,
        work: Callable[[], _T],
        *,
        is_requested: bool = False,
        polls: bool = False,
    ) -> _T | None:
        """Return `work()`, or else list the advice as cut short and return `None`.

        `work` counts its steps in `self.advice`.  What the user has requested has no budget.
        Work that `polls` the limits by itself has no watchdog.
        """
        budget, start = self.advice, self.now()
        if budget.is_spending:  # It is a part of other advice.
            return work()
        if budget.stopped is not None:
            budget.cut_short[advice] = budget.stopped
            return None
        # Other advice can fail a gate or a test, so its errors are not contained.
        faults = _PROGRAMMING_ERRORS if advice is Advice.TRACES else ()
        stage = "stuck instances" if advice is Advice.STUCK else advice.value
        budget.on_slow = lambda: self.report(lambda at: SlowAdvice(0, 0, 0, 0, at, stage=stage))
        try:
            self.begin_phase(stage)
            with cooperating(self.remaining_s), current_latch().shield(is_on=False):
                self.check_cancelled()
                self.allow_overtime()  # A kill during a long native call would lose the verdicts.
                with (
                    budget.spending(is_free=is_requested),
                    optional_explanation(advice.value, faults),
                ):
                    return work() if polls else run_with_watchdog(work, self._exceeded_limit)
        except _OverBudget:
            budget.cut_short.setdefault(advice, None)
        except (CancelledError, *STOP_EXCEPTIONS) as error:
            budget.cut_short[advice] = stop_reason(error)
        finally:
            budget.elapsed_s += self.now() - start
        return None

    def run_with_grace_period(self, work: Callable[[], _T], *, is_decisive: bool = False) -> _T:
        """Call `work`, which builds the result, with no memory limit and at least a grace period.

        The time that advice has taken is added, so that advice cannot cost a verdict.  Short work
        that `is_decisive` for a finished search gets a longer period.
        Raises: `TimeLimitExceeded`.
        """
        grace_s = _FINISH_S if is_decisive else _REPORT_GRACE_S
        if self.expires_at is not None:
            refunded = self.expires_at + min(self.advice.elapsed_s, OVERTIME_S)
            self.expires_at = max(refunded, self.now() + grace_s - _GRACE_S)
            postpone_deadline(self.remaining_s)
        self.budget_ends_at = max(self.budget_ends_at, process_time() + grace_s)
        return self.run_with_time_limit(work)

    def run_with_time_limit(self, work: Callable[[], _T]) -> _T:
        """Call `work` under the time limit alone.

        Raises: `TimeLimitExceeded`.
        """
        return self._run_exposed(work, self._exceeded_time_limit)

    def _exceeded_time_limit(self) -> type[LimitExceeded] | None:
        has_time = self.expires_at is None or self.now() < self.expires_at + _GRACE_S
        if has_time and self.remaining_budget_s > -_GRACE_S:
            return None
        self.stopped = Reason.TIME
        return TimeLimitExceeded

    def _exceeded_limit(self) -> type[LimitExceeded] | None:
        # `report` lifts the limit and raises it on another thread, so it is read once, and last.
        used_bytes = 0 if self.max_bytes is None else resident_bytes()
        max_bytes = self.max_bytes
        is_over = max_bytes is not None and used_bytes > max_bytes
        return self._exceeded_time_limit() or (
            MemoryLimitExceeded if is_over or is_memory_low() else None
        )
