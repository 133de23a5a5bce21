"""One worker process, whose time and memory are limited from outside, for each call.

Limits inside the process could not stop a loop in a C function.
"""

from __future__ import annotations

import faulthandler
import os
import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from multiprocessing.connection import wait
from tempfile import TemporaryFile
from typing import Any, Final

from modelcheck.cli.explorer.error_text import located_text, running_actions
from modelcheck.cli.explorer.protocol import Answer, ExploreRequest, Loaded, WorkerCall
from modelcheck.commands.exploration.server_errors import StepOutOfMemory, StepTimeout
from modelcheck.host.resources import available_bytes, resident_bytes
from modelcheck.host.supervisor import Child, ChildCrash, Frame, Service, parse_stack
from modelcheck.limits import Deadline
from modelcheck.report.saved_traces.errors import crash_diagnostic
from modelcheck.semantics.results.verdict import Limits
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.span import SourceFile

POLL_INTERVAL_S: Final = 0.02

_BACKGROUND_NICENESS: Final = 10
_MAX_OUTPUT_BYTES: Final = 1 << 16
"""How much is kept of what the spec prints during one call."""
_ORPHAN_LIMIT_S: Final = 180.0
"""Above all of the server's limits: outside Linux, it ends a stuck worker that has no server."""
_STDERR: Final = 2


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

    def __init__(self, request: ExploreRequest, *, is_background: bool) -> None:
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

    def load(self, limits: Limits, is_abandoned: Callable[[], bool]) -> Loaded:
        """Wait until the spec is loaded.  Raises: `WorkerLost` and `Abandoned`."""
        loaded: Loaded = self._receive(limits, is_abandoned)
        self._sources, self._actions = loaded.sources, loaded.actions
        return loaded

    def call(self, call: WorkerCall, limits: Limits, is_abandoned: Callable[[], bool]) -> Answer:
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
                raise self._stop(StepTimeout(limits.seconds or 0))
            used_bytes = resident_bytes(pid=child.pid)
            if max_bytes is None:
                available = available_bytes()
                max_bytes = used_bytes + min(available, limits.memory_bytes or available)
            if used_bytes > max_bytes:
                raise self._stop(StepOutOfMemory())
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
        places = [(each.path, each.line) for each in stack]
        calls = [(each.path, each.function) for each in stack]
        actions = running_actions(calls, self._sources, self._actions)
        return WorkerLost(located_text(diagnostic, places, self._sources), actions)


def _serve(
    request: ExploreRequest, calls: Iterable[WorkerCall], *, is_background: bool
) -> Iterator[Loaded | Answer]:
    """Run in the worker process."""
    faulthandler.enable(all_threads=False)
    if sys.platform != "win32":
        os.nice(_BACKGROUND_NICENESS if is_background else 0)
    from modelcheck.cli.explorer.worker_main import serve_calls  # The server needs no engine.

    return serve_calls(request, _with_orphan_limit(calls))


def _with_orphan_limit(calls: Iterable[WorkerCall]) -> Iterator[WorkerCall]:
    for call in calls:
        faulthandler.dump_traceback_later(_ORPHAN_LIMIT_S, file=_STDERR, exit=True)
        yield call
        faulthandler.cancel_dump_traceback_later()
