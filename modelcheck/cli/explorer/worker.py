"""A queue of calls for a worker process, which is replaced when it is stale, stuck or dead."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from threading import Lock
from typing import Final

from modelcheck.cli.explorer.error_text import located_text
from modelcheck.cli.explorer.protocol import (
    Answer,
    ExploreRequest,
    Loaded,
    WorkerCall,
    error_answer,
)
from modelcheck.cli.explorer.worker_process import (
    POLL_INTERVAL_S,
    Abandoned,
    WorkerLost,
    WorkerProcess,
)
from modelcheck.report.saved_traces.errors import crash_diagnostic
from modelcheck.semantics.results.verdict import Limits

_LOAD_LIMITS: Final = Limits(seconds=120.0)


class Worker:
    """Runs one call at a time, in a process that has loaded the current version of the spec."""

    def __init__(
        self,
        request: ExploreRequest,
        version: Callable[[], int],
        limits: Limits,
        on_output: Callable[[str], None] | None = None,
    ) -> None:
        """Start no process yet.  `on_output` gets what the spec prints.

        A worker without it is in the background.
        """
        self._request, self._current_version, self._on_output = request, version, on_output
        self._limits = limits
        self._lock = Lock()
        self._starter = ThreadPoolExecutor(1)
        """Starts the processes, which would otherwise end with the thread of an HTTP request."""
        self._is_closed = False
        self._process: WorkerProcess | None = None
        self._loaded: Loaded | None = None
        """The result of loading `_version`; an error is kept until the next version."""
        self._version = 0

    def load(self) -> Loaded:
        """Load the spec unless that is done.  Raises: `Abandoned` if it is saved meanwhile."""
        with self._lock:
            return self._load(self._is_stale)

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
        while not is_superseded():
            if self._lock.acquire(timeout=POLL_INTERVAL_S):
                break
        else:
            raise Abandoned
        try:
            answer = self._call(
                call, lambda: self._is_stale() or (may_interrupt and is_superseded())
            )
            return answer | {"version": self._version}
        finally:
            self._lock.release()

    def close(self) -> None:
        """Kill the process; running and later calls are abandoned."""
        self._is_closed = True
        with self._lock:
            self._kill()

    def _is_stale(self) -> bool:
        return self._is_closed or self._version != self._current_version()

    def _call(self, call: WorkerCall, is_abandoned: Callable[[], bool]) -> Answer:
        error = self._load(is_abandoned).error
        if self._process is None:
            return error_answer("spec", error or "")
        try:
            answer = self._process.call(call, self._limits, is_abandoned)
            self._forward_output(self._process)
        except WorkerLost as lost:
            answer = error_answer("step", str(lost)) | {"actions": lost.actions}
        except Abandoned:
            self._kill()
            raise
        if answer.get("kind") == "step":  # Interrupted code may have left its caches inconsistent.
            self._kill()
        return answer

    def _load(self, is_abandoned: Callable[[], bool]) -> Loaded:
        """Return the result of loading the current version; only success leaves a process."""
        if self._is_stale() or (self._process is not None and self._process.has_died):
            self._kill()
        if self._is_closed:
            raise Abandoned
        if self._loaded is not None:
            return self._loaded
        self._version = self._current_version()
        try:
            start = partial(WorkerProcess, self._request, is_background=self._on_output is None)
            self._process = self._starter.submit(start).result()
            loaded = self._process.load(_LOAD_LIMITS, is_abandoned)
            self._forward_output(self._process)
        except WorkerLost as lost:
            loaded = Loaded(error=str(lost))
        except OSError as error:
            loaded = Loaded(error=located_text(crash_diagnostic(self._request.spec, error), (), ()))
        except Abandoned:
            self._kill()
            raise
        if loaded.error is not None:
            self._kill()
        self._loaded = loaded
        return loaded

    def _forward_output(self, process: WorkerProcess) -> None:
        if (text := process.take_output()) and self._on_output is not None:
            self._on_output(text.removesuffix("\n"))

    def _kill(self) -> None:
        if self._process is not None:
            self._process.kill()
        self._process = self._loaded = None
