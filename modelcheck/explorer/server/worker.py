"""A queue of calls for a worker process, which is replaced when it is stale, stuck or dead."""

from __future__ import annotations

import faulthandler
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from multiprocessing.connection import wait
from tempfile import TemporaryFile
from threading import Lock
from typing import Any, Final

from modelcheck.explorer.server import protocol
from modelcheck.host.resources import available_bytes, resident_bytes
from modelcheck.host.supervisor import Child, ChildCrash, Frame, Service, parse_stack
from modelcheck.limits import Deadline
from modelcheck.report.errors import crash_diagnostic
from modelcheck.results.verdict import Limits
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.span import SourceFile

_LOAD_LIMITS: Final = Limits(seconds=120.0)
POLL_INTERVAL_S: Final = 0.02
_BACKGROUND_NICENESS: Final = 10
_MAX_OUTPUT_BYTES: Final = 1 << 16
"""How much is kept of what the spec prints during one call."""
_ORPHAN_LIMIT_S: Final = 180.0
"""Above all of the server's limits: outside Linux, it ends a stuck worker that has no server."""
_STDERR: Final = 2


class Worker:
    """Runs one call at a time, in a process that has loaded the current version of the spec."""

    def __init__(
        self,
        request: protocol.ExploreRequest,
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
        self._loaded: protocol.Loaded | None = None
        """The result of loading `_version`; an error is kept until the next version."""
        self._version = 0

    def load(self) -> protocol.Loaded:
        """Load the spec unless that is done.  Raises: `Abandoned` if it is saved meanwhile."""
        with self._lock:
            return self._load(self._is_stale)

    def call(
        self,
        call: protocol.WorkerCall,
        is_superseded: Callable[[], bool] = lambda: False,
        *,
        may_interrupt: bool = True,
    ) -> protocol.Answer:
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

    def _call(self, call: protocol.WorkerCall, is_abandoned: Callable[[], bool]) -> protocol.Answer:
        error = self._load(is_abandoned).error
        if self._process is None:
            return protocol.error_answer("spec", error or "")
        try:
            answer = self._process.call(call, self._limits, is_abandoned)
            self._forward_output(self._process)
        except WorkerLost as lost:
            answer = protocol.error_answer("step", str(lost)) | {"actions": lost.actions}
        except Abandoned:
            self._kill()
            raise
        if answer.get("kind") == "step":  # Interrupted code may have left its caches inconsistent.
            self._kill()
        return answer

    def _load(self, is_abandoned: Callable[[], bool]) -> protocol.Loaded:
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
            loaded = protocol.Loaded(error=str(lost))
        except OSError as error:
            crash = crash_diagnostic(self._request.spec, error)
            loaded = protocol.Loaded(error=protocol.located_text(crash, (), ()))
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


# --- One worker process, whose time and memory are limited from outside, for each call.
#
# Limits inside the process could not stop a loop in a C function.


class Abandoned(Exception):
    """The answer to a call is no longer wanted."""


class WorkerLost(Exception):
    """The process died or exceeded a limit; the message is the diagnostic as text."""

    def __init__(self, text: str, actions: Sequence[str] = ()) -> None:
        """`actions` are those whose method was running."""
        super().__init__(text)
        self.actions = actions


class WorkerProcess:
    """A process that sends `Loaded`, and then an answer to each call.  Not thread-safe.

    The memory limit of a call is what it may add; by default, all there is.
    """

    def __init__(self, request: protocol.ExploreRequest, *, is_background: bool) -> None:
        """Start the process; in the background, it has a low priority.

        It ends with the calling thread.  Raises: `OSError`.
        """
        self._spec = request.spec
        self._output = TemporaryFile()  # noqa: SIM115  # closed by `kill`
        service = Service(partial(_serve, request, is_background=is_background))
        self._child: Child[Any] = Child(service, is_interruptible=False, output=self._output)
        self._messages = self._child.results()
        self._sources: Sequence[SourceFile] = ()
        self._actions: Sequence[str] = ()

    @property
    def has_died(self) -> bool:
        """Whether the process has exited.  Requires: no call is running."""
        return self._child.is_ready()

    def load(self, limits: Limits, is_abandoned: Callable[[], bool]) -> protocol.Loaded:
        """Wait until the spec is loaded.  Raises: `WorkerLost` and `Abandoned`."""
        loaded: protocol.Loaded = self._receive(limits, is_abandoned)
        self._sources, self._actions = loaded.sources, loaded.actions
        return loaded

    def call(
        self, call: protocol.WorkerCall, limits: Limits, is_abandoned: Callable[[], bool]
    ) -> protocol.Answer:
        """Return the answer.  After `WorkerLost` or `Abandoned`, only `kill` may follow."""
        self._child.send(call)
        return self._receive(limits, is_abandoned)

    def take_output(self) -> str:
        """Return the end of what the process has printed since this was last called."""
        self._output.seek(max(0, self._output.seek(0, os.SEEK_END) - _MAX_OUTPUT_BYTES))
        text = self._output.read().decode(errors="replace")
        self._output.seek(0)
        self._output.truncate()
        return text

    def kill(self) -> None:
        """Kill the process, and wait for it."""
        self._child.kill()
        self._output.close()

    def _receive(self, limits: Limits, is_abandoned: Callable[[], bool]) -> Any:  # noqa: ANN401  # `Loaded`, then answers
        child, deadline = self._child, Deadline.after(limits.seconds)
        max_bytes: int | None = None  # Measured late, since most calls end before the first poll.
        while not child.is_ready():
            if wait([child.connection], POLL_INTERVAL_S):
                continue
            if is_abandoned():
                raise Abandoned
            if deadline.has_expired:
                raise self._stop(protocol.StepTimeout(limits.seconds or 0))
            used_bytes = resident_bytes(pid=child.pid)
            if max_bytes is None:
                available = available_bytes()
                max_bytes = used_bytes + min(available, limits.memory_bytes or available)
            if used_bytes > max_bytes:
                raise self._stop(protocol.StepOutOfMemory())
        try:
            return next(self._messages)
        except ChildCrash as crash:
            if crash.exit_code == ExitCode.REJECTED and not self._sources:
                raise WorkerLost(self.take_output().strip()) from crash  # It has printed MC119.
            stack = parse_stack(self.take_output())
            raise self._lost(crash_diagnostic(self._spec, crash), stack) from crash

    def _stop(self, diagnostic: Diagnostic) -> WorkerLost:
        return self._lost(diagnostic, self._child.stack() if self._sources else [])

    def _lost(self, diagnostic: Diagnostic, stack: Sequence[Frame]) -> WorkerLost:
        places = [(frame.path, frame.line) for frame in stack]
        calls = [(frame.path, frame.function) for frame in stack]
        actions = protocol.running_actions(calls, self._sources, self._actions)
        return WorkerLost(protocol.located_text(diagnostic, places, self._sources), actions)


def _serve(
    request: protocol.ExploreRequest, calls: Iterable[protocol.WorkerCall], *, is_background: bool
) -> Iterator[protocol.Loaded | protocol.Answer]:
    """Run in the worker process."""
    faulthandler.enable(all_threads=False)
    if sys.platform != "win32" and is_background:
        with suppress(OSError):  # Only a hint, which a sandbox may refuse.
            os.nice(_BACKGROUND_NICENESS)
    from modelcheck.explorer.server.session import serve_calls  # The server needs no engine.

    return serve_calls(request, _with_orphan_limit(calls))


def _with_orphan_limit(calls: Iterable[protocol.WorkerCall]) -> Iterator[protocol.WorkerCall]:
    for call in calls:
        faulthandler.dump_traceback_later(_ORPHAN_LIMIT_S, file=_STDERR, exit=True)
        yield call
        faulthandler.cancel_dump_traceback_later()
