"""The server's handle on a worker process, which is replaced when it is stale, stuck or dead.

A worker enforces its own limits, because it can name the line that exceeds them.  Code that
cannot be interrupted, such as a loop inside a C function, meets the wider limits that are set here.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import suppress
from functools import partial
from multiprocessing.connection import wait
from threading import Lock
from typing import Any, Final

import psutil

from modelcheck.cli.explorer.protocol import (
    Answer,
    ExploreRequest,
    Loaded,
    WorkerCall,
    error_answer,
)
from modelcheck.commands.exploration.server_errors import StepOutOfMemory, StepTimeout
from modelcheck.host.resources import available_bytes
from modelcheck.host.supervisor import Child, ChildCrash, Service
from modelcheck.report.saved_traces.errors import crash_diagnostic
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.render import render_diagnostics

_POLL_INTERVAL_S: Final = 0.02
_LOAD_LIMIT_S: Final = 120.0
_SEARCH_LIMIT_S: Final = 120.0
"""A search stops itself much earlier, unless the spec's code cannot be interrupted."""
_GRACE_S: Final = 2.0
"""How long after its own time limit a worker may take to answer."""
_STDERR: Final = 2
_TEXT_WIDTH: Final = 80


class Abandoned(Exception):
    """The answer to a call is no longer wanted."""


class _WorkerLost(Exception):
    """The process died or exceeded a limit; the argument is the diagnostic as text."""

    def __init__(self, diagnostic: Diagnostic) -> None:
        super().__init__(render_diagnostics([diagnostic], {}, _TEXT_WIDTH))


class Worker:
    """Runs one call at a time, in a process that has loaded the current version of the spec."""

    def __init__(
        self, request: ExploreRequest, version: Callable[[], int], *, is_background: bool
    ) -> None:
        """Start no process yet.  A background worker has a low priority, and prints nothing."""
        self._request, self._current_version = request, version
        self._is_background = is_background
        self._lock = Lock()
        self._is_closed = False
        self._process: tuple[Child[Any], Generator[Any]] | None = None
        self._loaded: Loaded | None = None
        """The result of loading `_version`; an error is kept until the next version."""
        self._version = 0

    def load(self) -> Loaded:
        """Load the spec unless that is done.  Raises: `Abandoned` if it is saved meanwhile."""
        with self._lock:
            return self._load(_never)

    def call(
        self,
        call: WorkerCall,
        is_superseded: Callable[[], bool] = lambda: False,
        *,
        may_interrupt: bool = True,
    ) -> Answer:
        """Return the answer to `call`, or an error if the spec or the process fails.

        Raises: `Abandoned` if the spec is saved meanwhile, or once `is_superseded()`.  Without
        `may_interrupt`, the latter does not affect a call that has started.
        """
        while not self._lock.acquire(timeout=_POLL_INTERVAL_S):
            if is_superseded():
                raise Abandoned
        try:
            if is_superseded():
                raise Abandoned
            return self._call(call, is_superseded if may_interrupt else _never)
        finally:
            self._lock.release()

    def close(self) -> None:
        """Kill the process; running and later calls are abandoned."""
        self._is_closed = True
        with self._lock:
            self._kill()

    def _call(self, call: WorkerCall, is_superseded: Callable[[], bool]) -> Answer:
        error = self._load(is_superseded).error
        if error is not None or self._process is None:
            return error_answer("spec", error or "") | {"version": self._version}
        self._process[0].send(call)
        limit_s = _SEARCH_LIMIT_S if self._is_background else self._request.step_limit_s
        try:
            answer: Answer = self._receive(limit_s, is_superseded)
        except _WorkerLost as lost:
            answer = error_answer("step", str(lost))
        if answer.get("kind") == "step":  # Interrupted code may have left its caches inconsistent.
            self._kill()
        return answer | {"version": self._version}

    def _load(self, is_superseded: Callable[[], bool]) -> Loaded:
        if self._is_closed:
            raise Abandoned
        has_died = self._process is not None and self._process[0].is_ready()
        if has_died or self._version != self._current_version():
            self._kill()
        if self._loaded is not None:
            return self._loaded
        self._version = self._current_version()
        try:
            self._spawn()
            loaded: Loaded = self._receive(_LOAD_LIMIT_S, is_superseded)
        except _WorkerLost as lost:
            loaded = Loaded(error=str(lost))
        if loaded.error is not None:
            self._kill()
        self._loaded = loaded
        return loaded

    def _spawn(self) -> None:
        service = Service(partial(_serve, self._request, is_background=self._is_background))
        target = os.devnull if self._is_background else _STDERR
        try:
            with open(target, "wb", closefd=self._is_background) as output:  # may be a descriptor
                child = Child(service, is_interruptible=False, output=output)
        except OSError as error:
            raise _WorkerLost(crash_diagnostic(self._request.spec, error)) from error
        self._process = child, child.results()

    def _receive(self, limit_s: float, is_superseded: Callable[[], bool]) -> Any:  # noqa: ANN401  # `Loaded`, then answers
        assert self._process is not None  # noqa: S101  # for the type checker
        child, messages = self._process
        deadline = time.monotonic() + limit_s + _GRACE_S
        max_bytes: int | None = None
        while not wait([child.connection], _POLL_INTERVAL_S) and not child.is_ready():
            if self._is_closed or is_superseded() or self._version != self._current_version():
                self._kill()
                raise Abandoned
            if time.monotonic() > deadline:
                raise _WorkerLost(StepTimeout(limit_s))
            used_bytes = _resident_bytes(child.pid)
            max_bytes = max_bytes or used_bytes + self._spare_bytes()
            if used_bytes > max_bytes:
                raise _WorkerLost(StepOutOfMemory())
        try:
            return next(messages)
        except ChildCrash as crash:
            raise _WorkerLost(crash_diagnostic(self._request.spec, crash)) from crash

    def _spare_bytes(self) -> int:
        """Return how much the process may grow during one call."""
        available = available_bytes()
        if self._is_background or self._loaded is None:
            return available
        return min(available, self._request.step_limit_bytes * 3 // 2)

    def _kill(self) -> None:
        if self._process is not None:
            self._process[0].kill()
        self._process = self._loaded = None


def _never() -> bool:
    return False


def _resident_bytes(pid: int) -> int:
    with suppress(psutil.Error, OSError):
        return psutil.Process(pid).memory_info().rss
    return 0


def _serve(
    request: ExploreRequest, calls: Iterable[WorkerCall], *, is_background: bool
) -> Iterator[Loaded | Answer]:
    from modelcheck.cli.explorer.worker_main import serve_calls  # The server needs no engine.

    return serve_calls(request, calls, is_background=is_background)
