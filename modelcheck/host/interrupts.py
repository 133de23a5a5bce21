"""Latch SIGINT in a flag, so that a swallowed `KeyboardInterrupt` is not lost.

Python raises `KeyboardInterrupt` at an arbitrary point.  In a finaliser or an import callback it is
dropped, and a C library may convert it to another exception.  The flag stays set, and long-running
code polls it.

Code that carries a result is *shielded*: the first Ctrl-C waits for the next block that is not, and
whose caller knows what to report without it.  A second Ctrl-C raises anywhere.
"""

from __future__ import annotations

import signal
from collections.abc import Generator
from contextlib import contextmanager
from math import inf
from threading import current_thread, main_thread
from time import monotonic
from types import FrameType
from typing import Final

from modelcheck.host.overrun import acknowledge_interrupt

DUPLICATE_SIGNAL_S: Final = 0.5
"""A terminal signals the child and also the parent, which forwards the signal: that counts once."""


class InterruptLatch:
    """A SIGINT handler that counts the signal and then raises `KeyboardInterrupt`."""

    def __init__(self, debounce_s: float = 0.0) -> None:
        """Ignore signals that come within `debounce_s` of the last one counted."""
        self.count = 0
        self.first_at = inf
        """The reading of `time.monotonic` at the first signal."""
        self._debounce_s = debounce_s
        self._ignore_until = -inf
        self._defer_depth = 0
        self._is_shielded = self._is_pending = False

    def __call__(self, number: int, frame: FrameType | None) -> None:
        now = monotonic()
        if now < self._ignore_until:
            return
        self._ignore_until = now + self._debounce_s
        self.count += 1
        self.first_at = min(self.first_at, now)
        self._deliver()

    def _deliver(self) -> None:
        if self._defer_depth:
            return
        acknowledge_interrupt()
        self._is_pending = self._is_shielded and self.count == 1
        if not self._is_pending:
            raise KeyboardInterrupt

    @contextmanager
    def shield(self, *, is_on: bool = True) -> Generator[None]:
        """Shield the block, or with `is_on=False` expose it, also to a Ctrl-C that has waited."""
        if current_thread() is not main_thread():
            yield
            return
        was_shielded = self._is_shielded
        try:
            self._is_shielded = is_on
            if self._is_pending:
                self._deliver()
            yield
        finally:
            self._is_shielded = was_shielded

    @property
    def is_set(self) -> bool:
        """Whether SIGINT has arrived.  A supervisor kills a process that is slow to ask."""
        if self.count:
            acknowledge_interrupt()
        return self.count > 0

    def was_interrupted(self) -> bool:
        """Return whether SIGINT has arrived."""
        return self.is_set

    def raise_if_interrupted(self, allowed: int = 0) -> None:
        """Raise `KeyboardInterrupt` after more than `allowed` signals, in case it was swallowed."""
        if self.is_set and self.count > allowed:
            raise KeyboardInterrupt

    @contextmanager
    def deferred(self) -> Generator[None]:
        """Record SIGINT without raising, for code that must clean up before it stops."""
        self._defer_depth += 1
        try:
            yield
        finally:
            self._defer_depth -= 1

    @contextmanager
    def critical_section(self) -> Generator[None]:
        """Postpone the `KeyboardInterrupt` of a SIGINT until the block has finished."""
        count = self.count
        with self.deferred():
            yield
        if self.count > count:
            self._deliver()


@contextmanager
def latch_interrupts(debounce_s: float = 0.0) -> Generator[InterruptLatch]:
    """Install a latch as the SIGINT handler, unless one is installed already.

    With a custom handler, or outside the main thread, the yielded latch is never set.
    """
    previous = signal.getsignal(signal.SIGINT)
    if previous is not signal.default_int_handler or current_thread() is not main_thread():
        yield current_latch()
        return
    latch = InterruptLatch(debounce_s)
    signal.signal(signal.SIGINT, latch)
    try:
        yield latch
    finally:
        signal.signal(signal.SIGINT, previous)


@contextmanager
def sigterm_as_interrupt() -> Generator[None]:
    """Treat SIGTERM like Ctrl-C, so that partial results are reported."""
    previous = signal.getsignal(signal.SIGTERM)
    if previous is not signal.SIG_DFL or current_thread() is not main_thread():
        yield
        return
    # A background job ignores SIGINT, so it has no latch yet.
    handler = InterruptLatch(DUPLICATE_SIGNAL_S) if is_sigint_ignored() else _handle_as_interrupt
    signal.signal(signal.SIGTERM, handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, previous)


def _handle_as_interrupt(number: int, frame: FrameType | None) -> None:
    """Call the SIGINT handler; raise even if there is none."""
    handler = signal.getsignal(signal.SIGINT)
    (handler if callable(handler) else signal.default_int_handler)(number, frame)


def is_sigint_ignored() -> bool:
    """Return whether this process ignores SIGINT, as its children then do."""
    return signal.getsignal(signal.SIGINT) is signal.SIG_IGN


def current_latch() -> InterruptLatch:
    """Return the installed latch, or else one that is never set."""
    handler = signal.getsignal(signal.SIGTERM if is_sigint_ignored() else signal.SIGINT)
    return handler if isinstance(handler, InterruptLatch) else InterruptLatch()
