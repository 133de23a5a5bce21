"""Watchdog thread that enforces limits by raising an asynchronous exception.

The thread polls a clock or another limit and raises in the working thread, so the work itself need
not poll.
"""

from __future__ import annotations

import ctypes
import signal
import sys
import threading
from _thread import start_new_thread
from collections.abc import Callable, Generator
from time import process_time
from types import FrameType
from typing import Final, TypeAlias, TypeVar

_T = TypeVar("_T")

LimitCheck: TypeAlias = Callable[[], type[BaseException] | None]
"""Returns the exception to raise once a limit is exceeded, else `None`."""
GiveUpCallback: TypeAlias = Callable[[FrameType | None], None]
"""Called with the worker's current frame if the worker cannot be stopped."""

POLL_INTERVAL_S: Final = 0.1
"""The time between polls, and between attempts to raise."""
_MAX_IGNORED_RAISES: Final = 20
"""The number of attempts after which the worker counts as unstoppable."""
_ASYNC_RAISE_PERIOD: Final = 4
"""One attempt in this many bypasses the signal, whose handler the work may have replaced."""
_IDLE_SHARE: Final = 0.1
"""A process that uses less than this share of a processor is idle."""

IDLE_OBSERVERS: Final[list[Callable[[FrameType], None]]] = []
"""At each poll that finds the process idle, the main thread calls the last with its current frame.

It runs in a signal handler, so it can end a blocking call by raising.  Like signal handlers, the
observers belong to the process.
"""

# Bound at import, because the work may monkey-patch them.
_set_async_exception: Final = ctypes.pythonapi.PyThreadState_SetAsyncExc
_set_signal_handler: Final = signal.signal
_pthread_kill: Final = getattr(signal, "pthread_kill", None) if hasattr(signal, "SIGALRM") else None
"""Interrupts a blocking call; `None` on systems without `SIGALRM`."""


class LimitExceeded(BaseException):
    """A limit stopped the work; a spec's `except Exception` does not catch this."""


def run_with_watchdog(
    work: Callable[[], _T], check_limit: LimitCheck, give_up: GiveUpCallback | None = None
) -> _T:
    """Return `work()`, or raise in it the exception that `check_limit` returns.

    The exception is raised repeatedly until the work ends, and never afterwards.  In the main
    thread of a system with signals it also interrupts blocking calls such as `time.sleep`.  If it
    has no effect for two seconds, as in native code, `give_up` is called.
    """
    watchdog = _Watchdog(check_limit, give_up)
    try:
        watchdog.start()
        try:
            return work()
        finally:
            watchdog.stop()
    finally:  # The exception may have hit just before the first `stop`.
        watchdog.stop()


def raise_in_thread(thread: int, error: type[BaseException]) -> None:
    """Raise `error` asynchronously in a thread, replacing any pending exception."""
    _set_async_exception(ctypes.c_ulong(thread), ctypes.py_object(error))


class _Watchdog:
    """The polling thread, and the state that it shares with the worker.

    The exception can also hit this code, so it uses bare locks: `threading.Event` could be
    interrupted half-way.
    """

    def __init__(self, check_limit: LimitCheck, give_up: GiveUpCallback | None) -> None:
        self._check_limit = check_limit
        self._give_up = give_up
        self._worker = threading.get_ident()
        self._error: type[BaseException] | None = None
        self._is_finished = False
        self._is_probing = False
        """Whether the next signal is for `IDLE_OBSERVERS`."""
        self._processor_s = process_time()
        self._lock = threading.Lock()
        """Guards raising the exception and marking the work as finished."""
        self._finished = threading.Lock()
        """Released when the work is finished."""
        self._finished.acquire()
        is_main = threading.current_thread() is threading.main_thread()
        self._send_signal = _pthread_kill if is_main else None
        self._previous_handler = signal.getsignal(signal.SIGALRM) if self._send_signal else None
        self._previous_hook = sys.unraisablehook

    def start(self) -> None:
        """Start polling.  Raises: `MemoryError` if the thread cannot start."""
        if self._send_signal is not None:
            _set_signal_handler(signal.SIGALRM, self._handle_alarm)
        try:
            start_daemon_thread(self._poll_limits())
        except RuntimeError as error:
            raise MemoryError from error

    def stop(self) -> None:
        """Stop polling, and consume any pending exception.

        Cancelling it instead would leave CPython checking for it at every call, so that a traced
        function never starts.  It is therefore raised once more, and caught here.
        """
        has_reraised = False
        while True:
            try:
                with self._lock:
                    self._is_finished = True
                if self._error is not None and not has_reraised:
                    has_reraised = True
                    raise_in_thread(self._worker, self._error)
                if self._finished.locked():
                    self._finished.release()
                if self._send_signal is not None:
                    _set_signal_handler(signal.SIGALRM, self._previous_handler or signal.SIG_DFL)
                if sys.unraisablehook == self._drop_unraisable:
                    sys.unraisablehook = self._previous_hook
            except BaseException as error:
                if type(error) is not self._error:
                    raise
            else:
                return

    def _handle_alarm(self, number: int, frame: FrameType | None) -> None:
        """Raise the exception in the main thread."""
        is_ending = frame is not None and frame.f_code is _Watchdog.stop.__code__
        if self._error is not None and not self._is_finished and not is_ending:
            raise self._error
        if self._is_probing and frame is not None:
            self._is_probing = False
            for observe in IDLE_OBSERVERS[-1:]:
                observe(frame)
        elif callable(self._previous_handler):  # An enclosing watchdog.
            self._previous_handler(number, frame)

    def _drop_unraisable(self, unraisable: sys.UnraisableHookArgs) -> None:
        """Keep Python from printing an exception that hit a finalizer; it will be raised again.

        The type is no guide, since ctypes wraps the exception, as in z3's finalizers.
        """
        if self._is_finished:  # Another thread's watchdog has restored this hook.
            self._previous_hook(unraisable)

    def _probe_if_idle(self) -> None:
        before, self._processor_s = self._processor_s, process_time()
        is_idle = self._processor_s - before < _IDLE_SHARE * POLL_INTERVAL_S
        if IDLE_OBSERVERS and is_idle and self._send_signal is not None:
            with self._lock:
                # An inner watchdog, or the work itself, may have taken over the signal.
                if not self._is_finished and signal.getsignal(signal.SIGALRM) == self._handle_alarm:
                    self._is_probing = True
                    self._send_signal(self._worker, signal.SIGALRM)

    def _poll_limits(self) -> Generator[None]:
        attempts = 0
        while not self._finished.acquire(timeout=POLL_INTERVAL_S):
            try:
                self._error = self._error or self._check_limit()
                if self._error is None:
                    self._probe_if_idle()
                    continue
                with self._lock:
                    if self._is_finished:
                        break
                    sys.unraisablehook = self._drop_unraisable
                    # One mechanism at a time: `stop` absorbs only one exception.
                    if (
                        self._send_signal is not None
                        and attempts % _ASYNC_RAISE_PERIOD != _ASYNC_RAISE_PERIOD - 1
                    ):
                        self._send_signal(self._worker, signal.SIGALRM)
                    else:
                        raise_in_thread(self._worker, self._error)
                attempts += 1
                if attempts == _MAX_IGNORED_RAISES and self._give_up is not None:
                    self._give_up(sys._current_frames().get(self._worker))  # noqa: SLF001  # no public API
            except MemoryError:
                pass  # Retry at the next poll.
        yield


def start_daemon_thread(work: Generator[None]) -> None:
    """Run a generator, whose only `yield` is at its end, on a daemon thread.

    A new thread must allocate the frame of an ordinary function.  If that fails, the function
    cannot handle it: Python prints an error and `Thread.start` waits forever.  A generator's frame
    already exists, so it can catch the `MemoryError` of whatever it calls.
    Raises: `RuntimeError` if no thread can be started.
    """
    thread = _ignore_stray_exception(work)
    next(thread)
    start_new_thread(next, (thread, None))


def _ignore_stray_exception(work: Generator[None]) -> Generator[None]:
    """Run `work` from the second `next` on, discarding an exception meant for the parent thread.

    Until a thread runs, Python 3.11 gives it the id of the thread that started it, so an
    asynchronous exception can hit the wrong one.  It arrives when this generator resumes.
    """
    try:
        yield
    except GeneratorExit:  # The thread never started.
        raise
    except BaseException:  # noqa: BLE001, S110  # `suppress` needs memory.
        pass
    # Both generators run to their end: closing one would allocate, and so might collect garbage.
    for _ in work:
        pass
