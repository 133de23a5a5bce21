"""Latch SIGINT in a flag, so that a swallowed `KeyboardInterrupt` is not lost.

Python raises `KeyboardInterrupt` wherever it happens to be.  While an object is freed, or in a
callback of an import, the exception is dropped; a library in C may make another one of it.  What
was noted stays, and long work asks for it between its pieces.
"""

from __future__ import annotations

import signal
from collections.abc import Generator
from contextlib import contextmanager
from math import inf
from threading import current_thread, main_thread
from time import monotonic
from types import FrameType


class InterruptLatch:
    """A SIGINT handler that counts the signal and then raises `KeyboardInterrupt`."""

    def __init__(self, debounce_s: float = 0.0) -> None:
        """Ignore signals that come within `debounce_s` of the last one counted."""
        self.noted = False
        self.count = 0
        self._debounce_s = debounce_s
        self._ignore_until = -inf
        self._holders = 0

    def __call__(self, number: int, frame: FrameType | None) -> None:
        """Handle the signal."""
        now = monotonic()
        if now < self._ignore_until:
            return
        self._ignore_until = now + self._debounce_s
        self.noted = True
        self.count += 1
        if not self._holders:
            signal.default_int_handler(number, frame)

    def are_noted(self) -> bool:
        """Tell whether there was one."""
        return self.noted

    def heed(self) -> None:
        """Raise `KeyboardInterrupt` if there was one, though its own exception may be lost."""
        if self.noted:
            raise KeyboardInterrupt

    @contextmanager
    def held(self) -> Generator[None]:
        """Only note them meanwhile: for work that is to be put in order before it ends."""
        self._holders += 1
        try:
            yield
        finally:
            self._holders -= 1


@contextmanager
def latch_interrupts() -> Generator[InterruptLatch]:
    """Note Ctrl-C, if nobody does so already.

    Where it means something else than in Python, or in another thread, nothing is noted.
    """
    before = signal.getsignal(signal.SIGINT)
    if before is not signal.default_int_handler or current_thread() is not main_thread():
        yield current_latch()
        return
    noting = InterruptLatch()
    signal.signal(signal.SIGINT, noting)
    try:
        yield noting
    finally:
        signal.signal(signal.SIGINT, before)


@contextmanager
def sigterm_as_interrupt() -> Generator[None]:
    """Answer a call to end the process as Ctrl-C is answered: what was found is told first."""
    before = signal.getsignal(signal.SIGTERM)
    if before is not signal.SIG_DFL or current_thread() is not main_thread():
        yield
        return
    signal.signal(signal.SIGTERM, _handle_as_interrupt)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, before)


def _handle_as_interrupt(number: int, frame: FrameType | None) -> None:
    """Do what Ctrl-C does; where that is ignored, as in the background of a shell, end as well."""
    answer = signal.getsignal(signal.SIGINT)
    (answer if callable(answer) else signal.default_int_handler)(number, frame)


def current_latch() -> InterruptLatch:
    """Give what notes Ctrl-C at present; where nothing does, one that stays empty."""
    found = signal.getsignal(signal.SIGINT)
    return found if isinstance(found, InterruptLatch) else InterruptLatch()
