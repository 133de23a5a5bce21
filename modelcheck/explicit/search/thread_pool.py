"""A thread pool for native calls that keeps the main thread interruptible.

Python hears of Ctrl-C, and of a limit, only where it runs Python code.  So the main thread calls
nothing that may take long.  Futures would do the same, and take longer than most calls do.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from threading import Lock
from typing import Any, Final, TypeVar

from modelcheck.explicit.limits import STOP_EXCEPTIONS
from modelcheck.host.daemon_thread import start_daemon_thread
from modelcheck.host.watchdog import POLL_INTERVAL_S

_T = TypeVar("_T")

_JOIN_POLLS: Final = 5
"""How often is looked whether interrupted calls have ended."""


class ThreadPool:
    """As many threads as were asked for, or as could be begun."""

    def __init__(self, threads: int) -> None:
        """Begin the threads."""
        self._hands: list[_Worker] = []
        with suppress(RuntimeError):  # there can be no more
            for _ in range(threads):
                self._hands.append(_Worker())

    @property
    def threads(self) -> int:
        """How many there are."""
        return len(self._hands)

    def call(self, halt: Callable[[], None], *calls: Callable[[], _T]) -> list[_T]:
        """Give what the calls give, which run side by side.

        Where that is interrupted, `halt` is to end them.  They have a moment to do so; what they
        refer to lives as long as they run.  Without threads, they run here.
        """
        if len(calls) > len(self._hands):
            return [call() for call in calls]
        at_work = self._hands[: len(calls)]
        try:
            for hand, call in zip(at_work, calls, strict=True):
                hand.begin(call)
            for hand in at_work:
                while not hand.is_done(POLL_INTERVAL_S):
                    pass
        except STOP_EXCEPTIONS:
            halt()
            for hand in at_work:
                _join_with_timeout(hand)
            raise
        return [hand.result() for hand in at_work]

    def end(self) -> None:
        """End the threads; a call that still runs goes on to its end."""
        for hand in self._hands:
            hand.end()


@contextmanager
def thread_pool(threads: int) -> Generator[ThreadPool]:
    """Give a crew, which is there meanwhile."""
    crew = ThreadPool(threads)
    try:
        yield crew
    finally:
        crew.end()


class _Worker:
    """A thread that makes one call after the other."""

    def __init__(self) -> None:
        self._call: Callable[[], object] | None = None
        self._result: Any = None  # of the type that the call gives
        self._error: BaseException | None = None
        self._is_busy = False
        """Whether there is a call whose end was not seen."""
        self._begun, self._done = Lock(), Lock()
        """Each is released to tell the other thread."""
        self._begun.acquire()
        self._done.acquire()
        start_daemon_thread(self._work())

    def _work(self) -> Generator[None]:
        while True:
            self._begun.acquire()
            call = self._call
            if call is None:
                yield
                return
            try:
                self._result = call()
            except BaseException as error:  # noqa: BLE001  # it is raised where it is waited for
                self._error = error
            self._call = call = None
            self._done.release()

    def begin(self, call: Callable[[], object]) -> None:
        """Make a call."""
        self._error = None
        self._call = call
        self._is_busy = True
        self._begun.release()

    def is_done(self, seconds: float) -> bool:
        """Wait for the end of the call, and tell whether it came."""
        if self._is_busy and self._done.acquire(timeout=seconds):
            self._is_busy = False
        return not self._is_busy

    def result(self) -> Any:  # noqa: ANN401  # as the call gives it
        """Give what the call gave.  Raises: what it raised."""
        if self._error is not None:
            raise self._error
        result, self._result = self._result, None
        return result

    def end(self) -> None:
        """End the thread, once its call has ended."""
        with suppress(RuntimeError):  # it is about to begin
            self._begun.release()


def _join_with_timeout(hand: _Worker) -> None:
    """Wait for a call that is to end, however often that is interrupted, but not for ever."""
    for _ in range(_JOIN_POLLS):
        with suppress(*STOP_EXCEPTIONS):
            if hand.is_done(POLL_INTERVAL_S):
                return
