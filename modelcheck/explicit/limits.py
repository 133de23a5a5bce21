"""Time, memory and interrupt limits of a search, and progress reporting."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final, TypeAlias, TypeVar

from modelcheck.host.interrupts import InterruptLatch, current_latch
from modelcheck.host.overrun import acknowledge_deadline, cooperating, postpone_deadline
from modelcheck.host.resources import available_bytes, resident_bytes
from modelcheck.host.watchdog import LimitExceeded, run_with_watchdog
from modelcheck.semantics.results.verdict import Limits, PropertyResult, Reason, Sharding

RESERVED_BYTES: Final = 128 << 20
"""The memory that a search leaves to the rest of the machine."""


def is_memory_low() -> bool:
    """Return whether the machine is about to run out of memory."""
    return available_bytes() < RESERVED_BYTES // 2


_PROGRESS_INTERVAL_S = 0.2
_GRACE_S: Final = 0.3
"""How long after the deadline the watchdog waits for a search to stop by itself."""
_REPORT_GRACE_S: Final = 0.6
"""The minimum time allowed for building the result."""
_MEMORY_MARGIN_DIVISOR: Final = 8
"""Work after a limit may exceed the memory limit by one part in this many."""


@dataclass(frozen=True, slots=True)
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


@dataclass(frozen=True, slots=True)
class Prefix:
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


STOP_EXCEPTIONS: Final = (TimeLimitExceeded, MemoryLimitExceeded, KeyboardInterrupt, MemoryError)
"""The exceptions that may stop a search at any point.  They yield a partial result, not an error.
"""


def stop_reason(error: BaseException) -> Reason:
    """Return the stop reason for one of `STOP_EXCEPTIONS`."""
    match error:
        case TimeLimitExceeded():
            return Reason.TIME
        case KeyboardInterrupt():
            return Reason.INTERRUPTED
        case _:
            return Reason.MEMORY


class LimitMonitor:
    """Enforces the time and memory limits and Ctrl-C, and reports progress every 0.2 s.

    Even without a memory limit it stops before the machine runs out.  Loops call `poll`; code that
    cannot runs under `run_with_limits`.
    """

    def __init__(
        self,
        limits: Limits,
        observer: ProgressObserver | None,
        interrupts: InterruptLatch | None = None,
    ) -> None:
        """Start the clock."""
        self._limits = limits
        self._observer = observer
        self._start = time.monotonic()
        self._next_report = self._start + _PROGRESS_INTERVAL_S
        seconds = limits.seconds
        self._deadline = float("inf") if seconds is None else self._start + seconds
        self._interrupts = interrupts or current_latch()

    def for_subtask(self, max_s: float) -> LimitMonitor:
        """Return a monitor without an observer, which also stops after `max_s` seconds."""
        seconds = min(max_s, self._deadline - time.monotonic())
        return LimitMonitor(replace(self._limits, seconds=seconds), None)

    def after_limit(self, min_s: float, max_s: float) -> LimitMonitor:
        """Return a monitor for the work that follows a limit or Ctrl-C.

        It allows the remaining time, within these bounds, and a little more memory.  Only another
        Ctrl-C interrupts it.
        """
        seconds = max(min_s, min(max_s, self._deadline - time.monotonic()))
        postpone_deadline(seconds)
        max_bytes = self._limits.memory_bytes
        if max_bytes is not None:
            max_bytes += max_bytes // _MEMORY_MARGIN_DIVISOR
        return LimitMonitor(Limits(seconds=seconds, memory_bytes=max_bytes), None, InterruptLatch())

    def poll(
        self, progress: Callable[[float], Progress], *, checks_memory: bool = True
    ) -> Reason | None:
        """Return the reason to stop, if any, and report progress when that is due.

        `progress` is called with the elapsed seconds.  A search that keeps to the memory limit by
        itself turns `checks_memory` off.
        """
        if self._interrupts.is_set:
            return Reason.INTERRUPTED
        now = time.monotonic()
        if now >= self._deadline:
            acknowledge_deadline()
            return Reason.TIME
        max_bytes = self._limits.memory_bytes
        if checks_memory and max_bytes is not None and resident_bytes() > max_bytes:
            return Reason.MEMORY
        if now < self._next_report:
            return None
        self._next_report = now + _PROGRESS_INTERVAL_S
        if checks_memory and is_memory_low():
            return Reason.MEMORY
        self.report(progress)
        return None

    def report(self, progress: Callable[[float], Progress]) -> None:
        """Report progress now, whether or not it is due."""
        if self._observer is not None:
            self._observer(progress(time.monotonic() - self._start))

    def run_with_limits(self, work: Callable[[], _T]) -> _T:
        """Call `work` under a watchdog.

        Raises: `TimeLimitExceeded` or `MemoryLimitExceeded`, shortly after a limit is reached.
        """
        with cooperating(self._deadline):
            return run_with_watchdog(work, self._exceeded_limit)

    def run_with_grace_period(self, work: Callable[[], _T]) -> _T:
        """Call `work`, which builds the result, with no memory limit and at least a grace period.

        Raises: `TimeLimitExceeded`.
        """
        self._deadline = max(self._deadline, time.monotonic() + _REPORT_GRACE_S - _GRACE_S)
        return self.run_with_time_limit(work)

    def run_with_time_limit(self, work: Callable[[], _T]) -> _T:
        """Call `work` under the time limit alone.

        Raises: `TimeLimitExceeded`.
        """
        with cooperating(self._deadline):
            return run_with_watchdog(work, self._exceeded_time_limit)

    def _exceeded_time_limit(self) -> type[LimitExceeded] | None:
        return TimeLimitExceeded if time.monotonic() >= self._deadline + _GRACE_S else None

    def _exceeded_limit(self) -> type[LimitExceeded] | None:
        max_bytes = self._limits.memory_bytes
        is_over = max_bytes is not None and resident_bytes() > max_bytes
        return self._exceeded_time_limit() or (
            MemoryLimitExceeded if is_over or is_memory_low() else None
        )
