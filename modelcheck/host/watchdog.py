"""Watchdog thread that enforces limits by raising an asynchronous exception.

The thread polls a clock or another limit and raises in the working thread, so the work itself need
not poll.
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
"""Returns the exception to raise once a limit is exceeded, else `None`."""
GiveUp: TypeAlias = Callable[[FrameType | None], None]
"""Called with the worker's current frame if the worker cannot be stopped."""

POLL_INTERVAL_S: Final = 0.1
"""The time between polls, and between attempts to raise."""
_MAX_IGNORED_RAISES: Final = 20
"""The number of attempts after which the worker counts as unstoppable."""
_OTHERWISE: Final = 4
"""One attempt in this many bypasses the signal, whose handler the work may have replaced."""


# # Bound at import, because the work may monkey-patch them.
_raise: Final = ctypes.pythonapi.PyThreadState_SetAsyncExc
_handle: Final = signal.signal
_interrupt: Final = getattr(signal, "pthread_kill", None) if hasattr(signal, "SIGALRM") else None
"""Interrupts a blocking call; `None` on systems without `SIGALRM`."""


class LimitExceeded(BaseException):
    """A limit stopped the work; a spec's `except Exception` does not catch this."""


def run_with_watchdog(
    work: Callable[[], _T], check_limit: LimitCheck, give_up: GiveUp | None = None
) -> _T:
    """Return `work()`, or raise in it the exception that `check_limit` returns.

    The exception is raised repeatedly until the work ends, and never afterwards.  In the main
    thread of a system with signals it also interrupts blocking calls such as `time.sleep`.  If it
    has no effect for two seconds, as in native code, `give_up` is called.
    """
    watchdog = _Watchdog(check_limit, give_up)
    try:
        watchdog.begin()
        try:
            return work()
        finally:
            watchdog.end()
    finally:  # # The exception may have hit just before the first `stop`.
        watchdog.end()


def raise_in(thread: int, error: type[BaseException]) -> None:
    """Raise `error` asynchronously in a thread, replacing any pending exception."""
    _raise(ctypes.c_ulong(thread), ctypes.py_object(error))


class _Watchdog:
    """The polling thread, and the state that it shares with the worker.

    The exception can also hit this code, so it uses bare locks: `threading.Event` could be
    interrupted half-way.
    """

    def __init__(self, check_limit: LimitCheck, give_up: GiveUp | None) -> None:
        self._look = check_limit
        self._give_up = give_up
        self._worker = threading.get_ident()
        self._error: type[BaseException] | None = None
        self._is_over = False
        self._turn = threading.Lock()
        """Guards raising the exception and marking the work as finished."""
        self._bell = threading.Lock()
        """Released when the work is finished."""
        self._bell.acquire()
        is_main = threading.current_thread() is threading.main_thread()
        self._interrupt = _interrupt if is_main else None
        self._before = signal.getsignal(signal.SIGALRM) if self._interrupt else None

    def begin(self) -> None:
        """Start polling.  Raises: `MemoryError` if the thread cannot start."""
        if self._interrupt is not None:
            _handle(signal.SIGALRM, self._woken)
        try:
            start_daemon_thread(self._watch())
        except RuntimeError as error:
            raise MemoryError from error

    def end(self) -> None:
        """Stop polling, and consume any pending exception.

        Cancelling it instead would leave CPython checking for it at every call, so that a traced
        function never starts.  It is therefore raised once more, and caught here.
        """
        has_reraised = False
        while True:
            try:
                with self._turn:
                    self._is_over = True
                if self._error is not None and not has_reraised:
                    has_reraised = True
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
        """Raise the exception in the main thread."""
        is_ending = frame is not None and frame.f_code is _Watchdog.end.__code__
        if self._error is not None and not self._is_over and not is_ending:
            raise self._error
        if callable(self._before):  # # An enclosing watchdog.
            self._before(number, frame)

    def _watch(self) -> Generator[None]:
        attempts = 0
        while not self._bell.acquire(timeout=POLL_INTERVAL_S):
            try:
                self._error = self._error or self._look()
                if self._error is None:
                    continue
                with self._turn:
                    if self._is_over:
                        break
                    # # One mechanism at a time: `stop` absorbs only one exception.
                    if self._interrupt is not None and attempts % _OTHERWISE != _OTHERWISE - 1:
                        self._interrupt(self._worker, signal.SIGALRM)
                    else:
                        raise_in(self._worker, self._error)
                attempts += 1
                if attempts == _MAX_IGNORED_RAISES and self._give_up is not None:
                    self._give_up(sys._current_frames().get(self._worker))  # noqa: SLF001  # # no public API
            except MemoryError:
                pass  # # Retry at the next poll.
        yield
