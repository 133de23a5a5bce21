"""One worker process, whose time and memory are limited from outside.

Limits inside the process could not stop a loop in a C function.  Before a process is killed,
`faulthandler` prints its stack, which works without the GIL, and gives the line to report.
"""

from __future__ import annotations

import faulthandler
import os
import re
import signal
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from multiprocessing.connection import wait
from tempfile import TemporaryFile
from typing import Any, Final

import psutil

from modelcheck.cli.explorer.error_text import located_text, running_actions
from modelcheck.cli.explorer.protocol import Answer, ExploreRequest, Loaded, WorkerCall
from modelcheck.commands.exploration.server_errors import StepOutOfMemory, StepTimeout
from modelcheck.host.resources import available_bytes
from modelcheck.host.supervisor import Child, ChildCrash, Service
from modelcheck.report.saved_traces.errors import crash_diagnostic
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.span import SourceFile

POLL_INTERVAL_S: Final = 0.02

_BACKGROUND_NICENESS: Final = 10
_MAX_OUTPUT_BYTES: Final = 1 << 16
"""How much is kept of what the spec prints during one call."""
_DUMP_SIGNAL: Final[int | None] = getattr(signal, "SIGUSR1", None)
_DUMP_WAIT_S: Final = 0.2
_ORPHAN_LIMIT_S: Final = 180.0
"""Above all of the server's limits: it ends a stuck worker whose server has been killed."""
_STDERR: Final = 2
_FRAME: Final = re.compile(r'^  File "(.*)", line (\d+) in (.*)$', re.MULTILINE)


class Abandoned(Exception):
    """The answer to a call is no longer wanted."""


class WorkerLost(Exception):
    """The process died or exceeded a limit; the message is the diagnostic as text."""

    def __init__(self, text: str, actions: Sequence[str] = ()) -> None:
        """`actions` are those whose method was running."""
        super().__init__(text)
        self.actions = actions


@dataclass(frozen=True)
class CallLimits:
    """The time that a call may take, and the memory that it may add; by default all there is."""

    seconds: float
    extra_bytes: int | None = None


class WorkerProcess:
    """A process that sends `Loaded`, and then an answer to each call.  Not thread-safe."""

    def __init__(self, request: ExploreRequest, *, is_background: bool) -> None:
        """Start the process; in the background, it has a low priority.  Raises: `OSError`."""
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

    def load(self, limits: CallLimits, is_abandoned: Callable[[], bool]) -> Loaded:
        """Wait until the spec is loaded.  Raises: `WorkerLost` and `Abandoned`."""
        loaded: Loaded = self._receive(limits, is_abandoned)
        self._sources, self._actions = loaded.sources, loaded.actions
        return loaded

    def call(
        self, call: WorkerCall, limits: CallLimits, is_abandoned: Callable[[], bool]
    ) -> Answer:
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

    def _receive(self, limits: CallLimits, is_abandoned: Callable[[], bool]) -> Any:  # noqa: ANN401  # `Loaded`, then answers
        child, deadline = self._child, time.monotonic() + limits.seconds
        max_bytes: int | None = None  # Measured late, since most calls end before the first poll.
        while not wait([child.connection], POLL_INTERVAL_S) and not child.is_ready():
            if is_abandoned():
                raise Abandoned
            if time.monotonic() > deadline:
                raise self._stop(StepTimeout(limits.seconds))
            used_bytes = _resident_bytes(child.pid)
            if max_bytes is None:
                available = available_bytes()
                max_bytes = used_bytes + min(available, limits.extra_bytes or available)
            if used_bytes > max_bytes:
                raise self._stop(StepOutOfMemory())
        try:
            return next(self._messages)
        except ChildCrash as crash:
            if crash.exit_code == ExitCode.REJECTED and not self._sources:
                raise WorkerLost(self.take_output().strip()) from crash  # It has printed MC119.
            raise self._lost(crash_diagnostic(self._spec, crash)) from crash

    def _stop(self, diagnostic: Diagnostic) -> WorkerLost:
        if _DUMP_SIGNAL is not None and self._sources:
            self._child.send_signal(_DUMP_SIGNAL)
            time.sleep(_DUMP_WAIT_S)
        return self._lost(diagnostic)

    def _lost(self, diagnostic: Diagnostic) -> WorkerLost:
        frames = _FRAME.findall(self.take_output())
        places = [(path, int(line)) for path, line, _ in frames]
        calls = [(path, name) for path, _, name in frames]
        actions = running_actions(calls, self._sources, self._actions)
        return WorkerLost(located_text(diagnostic, places, self._sources), actions)


def _resident_bytes(pid: int) -> int:
    with suppress(psutil.Error, OSError):
        return psutil.Process(pid).memory_info().rss
    return 0


def _serve(
    request: ExploreRequest, calls: Iterable[WorkerCall], *, is_background: bool
) -> Iterator[Loaded | Answer]:
    """Run in the worker process."""
    faulthandler.enable(all_threads=False)
    if _DUMP_SIGNAL is not None:  # Not on Windows.
        faulthandler.register(_DUMP_SIGNAL, all_threads=False)
        os.nice(_BACKGROUND_NICENESS if is_background else 0)
    from modelcheck.cli.explorer.worker_main import serve_calls  # The server needs no engine.

    return serve_calls(request, _with_orphan_limit(calls))


def _with_orphan_limit(calls: Iterable[WorkerCall]) -> Iterator[WorkerCall]:
    for call in calls:
        faulthandler.dump_traceback_later(_ORPHAN_LIMIT_S, file=_STDERR, exit=True)
        yield call
        faulthandler.cancel_dump_traceback_later()
