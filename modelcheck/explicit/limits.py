"""Time, memory and interrupt limits of a search, and progress reporting."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, TypeAlias, TypeVar

from modelcheck.host.interrupts import current_latch
from modelcheck.host.resources import available_bytes, resident_bytes
from modelcheck.host.watchdog import LimitExceeded, run_with_watchdog
from modelcheck.semantics.results.verdict import Limits, Reason

RESERVED_BYTES: Final = 128 << 20
"""What a search should leave to others."""


def is_memory_low() -> bool:
    """Tell whether the machine itself is about to run out of memory."""
    return available_bytes() < RESERVED_BYTES // 2


_BETWEEN_S = 0.2
_GRACE_S: Final = 0.3
"""How long a search that looks at the time itself may take to end."""
_REPORT_GRACE_S: Final = 0.6
"""How long it may take in any case to tell what was found."""


@dataclass(frozen=True, slots=True)
class Progress:
    """How far a search is.  `frontier` counts the states that wait to be expanded."""

    distinct: int
    generated: int
    frontier: int
    depth: int
    seconds: float


Observer: TypeAlias = Callable[[Progress], None]

_T = TypeVar("_T")


class TimeLimitExceeded(LimitExceeded):
    """The time of the run is used up."""


class MemoryLimitExceeded(LimitExceeded):
    """The memory that the run may take, or that the machine has, is used up."""


STOP_EXCEPTIONS: Final = (TimeLimitExceeded, MemoryLimitExceeded, KeyboardInterrupt, MemoryError)
"""What may end a run at any moment: none of these is an error, and what is known is told."""


def reason_of(end: BaseException) -> Reason:
    """Give the reason that one of `STOP_EXCEPTIONS` is."""
    match end:
        case TimeLimitExceeded():
            return Reason.TIME
        case KeyboardInterrupt():
            return Reason.INTERRUPTED
        case _:
            return Reason.MEMORY


class LimitMonitor:
    """Looks at time, memory and Ctrl-C after each piece of work; the observer hears every 0.2 s.

    Without a limit it ends the work before the machine itself runs out of memory.  Work that
    does not ask is `bounded`.
    """

    def __init__(self, limits: Limits, observer: Observer | None) -> None:
        """Start the clock."""
        self._limits = limits
        self._observer = observer
        self._start = time.monotonic()
        self._next = self._start + _BETWEEN_S
        seconds = limits.seconds
        self._end = float("inf") if seconds is None else self._start + seconds
        self._interrupts = current_latch()

    def reached(self, progress: Callable[[float], Progress]) -> Reason | None:
        """Tell why to end, if there is a reason; now and then tell the observer how far it is.

        `progress` is called with the seconds since the start, if at all.
        """
        if self._interrupts.noted:
            return Reason.INTERRUPTED
        now = time.monotonic()
        if now >= self._end:
            return Reason.TIME
        most = self._limits.memory_bytes
        if most is not None and resident_bytes() > most:
            return Reason.MEMORY
        if now < self._next:
            return None
        self._next = now + _BETWEEN_S
        if is_memory_low():
            return Reason.MEMORY
        if self._observer is not None:
            self._observer(progress(now - self._start))
        return None

    def bounded(self, work: Callable[[], _T]) -> _T:
        """Give what `work` gives, which need not look at any limit.

        Raises: `TimeLimitExceeded` or `MemoryLimitExceeded`, shortly after the work should have
        ended.
        """
        return run_with_watchdog(work, self._over)

    def telling(self, work: Callable[[], _T]) -> _T:
        """Give what `work` gives, which tells what was found; it has a moment in any case.

        It may take memory after a search that took too much.  Raises: `TimeLimitExceeded`.
        """
        self._end = max(self._end, time.monotonic() + _REPORT_GRACE_S - _GRACE_S)
        return self.in_time(work)

    def in_time(self, work: Callable[[], _T]) -> _T:
        """Give what `work` gives, whatever memory it takes.  Raises: `TimeLimitExceeded`."""
        return run_with_watchdog(work, self._late)

    def _late(self) -> type[LimitExceeded] | None:
        return TimeLimitExceeded if time.monotonic() >= self._end + _GRACE_S else None

    def _over(self) -> type[LimitExceeded] | None:
        most = self._limits.memory_bytes
        is_over = most is not None and resident_bytes() > most
        return self._late() or (MemoryLimitExceeded if is_over or is_memory_low() else None)
