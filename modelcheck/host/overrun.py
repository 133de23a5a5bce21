"""Detect from outside that a child has overrun its time or memory limit, or ignores Ctrl-C.

A process stops itself at a limit, unless it cannot: CPython runs no signal handler and no other
thread during `sum(range(10**12))`.  So a child announces its limits (`enforced`), and its parent
kills it once they are exceeded by a margin (`OverrunDetector`).  Before that, `faulthandler`, which
needs no GIL, tells the parent what was running.

The functions for the child do nothing in a process, or on a thread, without a supervisor.

The margins are:

- 1.5 s after `--time` or Ctrl-C, not counting, on Linux, the time that the child waits for a core;
- at most a second after a second Ctrl-C, unless the child is writing a checkpoint;
- a quarter of `--memory` plus 128 MiB, where the limit of a sharded search counts as at least 512
  MiB.

The result is inconclusive, and a store can resume from its last checkpoint. With `--time`,
`--memory` or `--keep-going`, `mc check` and `mc sweep` still report the violations that they had
replayed, except for variants, stores and specs with `Monotonic` values. Compiled code replays a
safety violation at the end of its level. `mc bmc --keep-going` and `mc prove` without `--for-all`
also keep their violations.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import dataclass, replace
from enum import Enum
from math import inf
from typing import Final

from modelcheck.host.resources import resident_bytes

MARGIN_S: Final = 1.5
"""How long a child may go on after its deadline, or without noticing Ctrl-C."""
_SECOND_INTERRUPT_MARGIN_S: Final = 0.7
_MEMORY_MARGIN_BYTES: Final = 128 << 20
_MEMORY_MARGIN_DIVISOR: Final = 4
_MAX_TICK_S: Final = 0.25
"""A longer time between two polls means that both processes were suspended."""


class Overrun(Enum):
    """Why a child was killed.  The values are those of the verdicts' reasons."""

    TIME = "time"
    MEMORY = "memory"
    INTERRUPTED = "interrupted"


@dataclass(frozen=True, slots=True)
class Allowance:
    """What a child has announced.  `expires_at` is a reading of `time.monotonic`."""

    expires_at: float = inf
    max_bytes: float = inf
    is_exempt: bool = False
    """Whether the child must be left alone, even after Ctrl-C."""
    is_stopping: bool = False
    """Whether it has stopped at its deadline, and is finishing in a time that it cannot bound."""


# In the child


@dataclass(eq=False)
class Supervision:
    """A child's view of its parent."""

    send: Callable[[str, object], None]
    is_interrupt_noticed: bool = False
    allowance: Allowance = Allowance()

    def announce(self, allowance: Allowance) -> None:
        if allowance != self.allowance:
            self.allowance = allowance
            self.send("allowance", allowance)


SUPERVISION: Final = ContextVar[Supervision | None]("supervision", default=None)


@contextmanager
def _announcing(change: Callable[[Allowance], Allowance]) -> Generator[None]:
    if (supervision := SUPERVISION.get()) is None:
        yield
        return
    previous = supervision.allowance
    try:
        supervision.announce(change(previous))
        yield
    finally:
        supervision.announce(previous)


@contextmanager
def enforced(seconds: float | None, max_bytes: int | None = None) -> Generator[None]:
    """Have this process killed if the block overruns these limits, or an enclosing block's."""

    def narrow(outer: Allowance) -> Allowance:
        expires_at = inf if seconds is None else time.monotonic() + seconds
        # A limit below the present use is left to the process itself, to report with a result.
        limit = inf if max_bytes is None else max(max_bytes, resident_bytes())
        return replace(
            outer,
            expires_at=min(outer.expires_at, expires_at),
            max_bytes=min(outer.max_bytes, limit),
        )

    with _announcing(narrow):
        yield


@contextmanager
def exempt() -> Generator[None]:
    """Keep this process from being killed during the block."""
    with _announcing(lambda outer: replace(outer, is_exempt=True)):
        yield


@contextmanager
def uncounted() -> Generator[None]:
    """Add the time that the block takes to the deadline of the enclosing `enforced` block."""
    start = time.monotonic()
    yield
    if (supervision := SUPERVISION.get()) is not None:
        expires_at = supervision.allowance.expires_at + time.monotonic() - start
        supervision.announce(replace(supervision.allowance, expires_at=expires_at))


@contextmanager
def cooperating(seconds: float) -> Generator[None]:
    """Mark a block that ends by itself within `seconds`.

    Once the enforced deadline has passed, only such blocks are bounded, each by its own: the work
    between them, such as freeing the states, takes time in proportion to the search.
    """
    own = Allowance(time.monotonic() + seconds)
    try:
        with _announcing(lambda x: replace(own, max_bytes=x.max_bytes) if x.is_stopping else x):
            yield
    finally:
        acknowledge_deadline()


def postpone_deadline(seconds: float) -> None:
    """Allow at least this much more time, until the end of the `enforced` block."""
    if (supervision := SUPERVISION.get()) is not None:
        expires_at = max(supervision.allowance.expires_at, time.monotonic() + seconds)
        supervision.announce(replace(supervision.allowance, expires_at=expires_at))


def allow_memory(min_bytes: int) -> None:
    """Allow at least this much memory in all, until the end of the `enforced` block."""
    if (supervision := SUPERVISION.get()) is not None:
        max_bytes = max(supervision.allowance.max_bytes, min_bytes)
        supervision.announce(replace(supervision.allowance, max_bytes=max_bytes))


def acknowledge_deadline() -> None:
    """Notify the parent that this process is stopping, if its enforced deadline has passed."""
    supervision = SUPERVISION.get()
    if supervision is not None and time.monotonic() >= supervision.allowance.expires_at:
        supervision.announce(replace(supervision.allowance, is_stopping=True))


def acknowledge_interrupt() -> None:
    """Notify the parent, once, that Ctrl-C is being acted on.

    A signal handler may call this, unless it has interrupted the sending of another message.
    """
    supervision = SUPERVISION.get()
    if supervision is not None and not supervision.is_interrupt_noticed:
        supervision.is_interrupt_noticed = True
        with suppress(OSError):
            supervision.send("noticed", None)


# In the parent


class OverrunDetector:
    """Decides when a child has to be killed."""

    def __init__(self, pid: int) -> None:
        self.allowance = Allowance()
        self.interrupts = 0
        """How often the child has been sent Ctrl-C."""
        self.is_interrupt_noticed = False
        self._pid = pid
        self._since: tuple[float, float] | None = None
        """During an overrun, the time and the child's processor time at the last poll."""
        self._overrun_s = 0.0

    def poll(self) -> Overrun | None:
        """Return the limit that is exceeded by more than its margin, if any."""
        allowance, now = self.allowance, time.monotonic()
        max_bytes = allowance.max_bytes
        if allowance.is_exempt:
            return None
        if max_bytes < inf:
            margin = max_bytes / _MEMORY_MARGIN_DIVISOR + _MEMORY_MARGIN_BYTES
            if resident_bytes(pid=self._pid) > max_bytes + margin:
                return Overrun.MEMORY
        if self.interrupts > 1:
            overrun, margin_s = Overrun.INTERRUPTED, _SECOND_INTERRUPT_MARGIN_S
        elif now >= allowance.expires_at and not allowance.is_stopping:
            overrun, margin_s = Overrun.TIME, MARGIN_S
        elif self.interrupts and not self.is_interrupt_noticed:
            overrun, margin_s = Overrun.INTERRUPTED, MARGIN_S
        else:
            self._since, self._overrun_s = None, 0.0
            return None
        self._overrun_s += self._time_used(now)
        return overrun if self._overrun_s > margin_s else None

    def _time_used(self, now: float) -> float:
        """Return the time since the last poll, less what the child spent waiting for a core."""
        import psutil  # Slow to import, and rarely needed.

        is_runnable, processor_s = False, 0.0
        with suppress(psutil.Error, OSError):
            process = psutil.Process(self._pid)
            # Other systems also call a blocked process "running".
            is_runnable = sys.platform == "linux" and process.status() == psutil.STATUS_RUNNING
            processor_s = sum(process.cpu_times()[:2])
        last, self._since = self._since or (now, processor_s), (now, processor_s)
        elapsed_s = min(now - last[0], _MAX_TICK_S)
        return min(elapsed_s, processor_s - last[1]) if is_runnable else elapsed_s
