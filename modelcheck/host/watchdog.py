"""Watchdog thread that enforces limits by raising an asynchronous exception.

    watched(work, look)

A second thread looks at a clock, or at what else there is to look at, and raises an exception in
the thread that works.  No loop of the work has to ask.
"""

from __future__ import annotations

import ctypes
import signal
import sys
import threading
from collections.abc import Callable, Generator
from types import FrameType
from typing import Final, TypeAlias, TypeVar

from modelcheck.host.daemon_thread import start_daemon_thread

_T = TypeVar("_T")

LimitCheck: TypeAlias = Callable[[], type[BaseException] | None]
"""Gives the exception that is to end the work, once it is to end."""
GiveUp: TypeAlias = Callable[[FrameType | None], None]
"""Is called where the work cannot be ended, with what it is doing."""

POLL_INTERVAL_S: Final = 0.1
"""How long it is between two looks; and until an exception that was caught is raised again."""
_MAX_IGNORED_RAISES: Final = 20
"""After so many exceptions that had no effect the work cannot be ended."""
_OTHERWISE: Final = 4
"""One in so many is raised without a signal, which the work may have turned off."""


# Taken now: the work may put functions of its own in their places.
_raise: Final = ctypes.pythonapi.PyThreadState_SetAsyncExc
_handle: Final = signal.signal
_interrupt: Final = getattr(signal, "pthread_kill", None) if hasattr(signal, "SIGALRM") else None
"""How a call that waits is interrupted, where the system has signals."""


class LimitExceeded(BaseException):
    """A limit of the whole run ends the work; no code of a spec's may take it for its own."""


def run_with_watchdog(
    work: Callable[[], _T], look: LimitCheck, give_up: GiveUp | None = None
) -> _T:
    """Give what `work` gives, unless `look` gives an exception first, which is then raised.

    It is raised again and again until the work ends, and never after that.  In the main thread
    of a system that has signals, it also ends a call that waits, as `time.sleep` does.
    Otherwise, and while compiled code runs that asks for no signals, nothing can be raised:
    `give_up` is called after two seconds.
    """
    watcher = _Watchdog(look, give_up)
    try:
        watcher.begin()
        try:
            return work()
        finally:
            watcher.end()
    finally:  # again: the exception may have come between the two
        watcher.end()


def raise_in(thread: int, error: type[BaseException]) -> None:
    """Have a thread raise `error` once it runs Python code, instead of any other that waits."""
    _raise(ctypes.c_ulong(thread), ctypes.py_object(error))


class _Watchdog:
    """The thread that looks, and how it reaches the one that works.

    The exception may come anywhere in here as well, so locks are only taken in ways that it
    cannot interrupt half-way: those of `threading.Event` can be.
    """

    def __init__(self, look: LimitCheck, give_up: GiveUp | None) -> None:
        self._look = look
        self._give_up = give_up
        self._worker = threading.get_ident()
        self._error: type[BaseException] | None = None
        self._is_over = False
        self._turn = threading.Lock()
        """Held to raise the exception, and to say that the work is over."""
        self._bell = threading.Lock()
        """Released when the work is over."""
        self._bell.acquire()
        is_main = threading.current_thread() is threading.main_thread()
        self._interrupt = _interrupt if is_main else None
        self._before = signal.getsignal(signal.SIGALRM) if self._interrupt else None

    def begin(self) -> None:
        """Look from now on.  Raises: `MemoryError` where there is none for a thread."""
        if self._interrupt is not None:
            _handle(signal.SIGALRM, self._woken)
        try:
            start_daemon_thread(self._watch())
        except RuntimeError as error:
            raise MemoryError from error

    def end(self) -> None:
        """Raise nothing more, nor what was about to be raised.

        That cannot be taken back: Python would go on looking for it, at every call, and a
        function that is traced would never begin.  So it is raised here, once more.
        """
        is_last = False
        while True:
            try:
                with self._turn:
                    self._is_over = True
                if self._error is not None and not is_last:
                    is_last = True
                    raise_in(self._worker, self._error)
                if self._bell.locked():
                    self._bell.release()
                if self._interrupt is not None:
                    _handle(signal.SIGALRM, self._before or signal.SIG_DFL)
            except BaseException as error:
                if type(error) is not self._error:
                    raise
            else:
                return

    def _woken(self, number: int, frame: FrameType | None) -> None:
        """Raise the exception in the main thread, which this signal interrupts."""
        is_ending = frame is not None and frame.f_code is _Watchdog.end.__code__
        if self._error is not None and not self._is_over and not is_ending:
            raise self._error
        if callable(self._before):  # of a watcher around this one
            self._before(number, frame)

    def _watch(self) -> Generator[None]:
        """Look, in the second thread."""
        raised = 0
        while not self._bell.acquire(timeout=POLL_INTERVAL_S):
            try:
                self._error = self._error or self._look()
                if self._error is None:
                    continue
                with self._turn:
                    if self._is_over:
                        break
                    # One at a time: two at once could be one too many for `end`.
                    if self._interrupt is not None and raised % _OTHERWISE != _OTHERWISE - 1:
                        self._interrupt(self._worker, signal.SIGALRM)
                    else:
                        raise_in(self._worker, self._error)
                raised += 1
                if raised == _MAX_IGNORED_RAISES and self._give_up is not None:
                    self._give_up(sys._current_frames().get(self._worker))  # noqa: SLF001  # no other way
            except MemoryError:
                pass  # there may be some at the next look
        yield
