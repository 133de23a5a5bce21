"""A future: one call on a background thread, with an interruptible wait."""

from __future__ import annotations

from collections.abc import Callable, Generator
from threading import Lock
from typing import Generic, TypeVar, cast

from modelcheck.host.daemon_thread import start_daemon_thread
from modelcheck.host.watchdog import POLL_INTERVAL_S

_T = TypeVar("_T")


class Future(Generic[_T]):
    """A call that is made while others are.

    Whoever asks for its result can be interrupted, the call cannot: it goes on to its end.  Where
    there can be no thread, it is made when the result is asked for.
    """

    def __init__(self, call: Callable[[], _T]) -> None:
        """Begin."""
        self._call: Callable[[], _T] | None = call
        self._result: _T | None = None
        self._error: BaseException | None = None
        self._running = Lock()
        self._running.acquire()
        try:
            start_daemon_thread(self._work())
        except RuntimeError:  # there can be no more
            self._running.release()

    def _work(self) -> Generator[None]:
        self._make()
        self._running.release()
        yield

    def _make(self) -> None:
        if self._call is not None:
            try:
                self._result = self._call()
            except BaseException as error:  # noqa: BLE001  # it is raised where it is waited for
                self._error = error
            self._call = None

    def result(self) -> _T:
        """Give what the call gave.  Raises: what it raised."""
        while not self._running.acquire(timeout=POLL_INTERVAL_S):
            pass
        self._running.release()
        self._make()
        if self._error is not None:
            raise self._error
        return cast("_T", self._result)
