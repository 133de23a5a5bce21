"""Serve the explorer: route the page's calls to three workers, and reload a saved spec.

Stepping, searching and marking each have their own process, so that a click never waits for a
search.  Each save starts a new version of the spec, which a new process loads.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from threading import Condition, Thread
from typing import Final, Self

from modelcheck.explorer.render import explorer_document
from modelcheck.explorer.server import protocol
from modelcheck.explorer.server.http_server import Endpoint, PageServer
from modelcheck.explorer.server.worker import Abandoned, Worker
from modelcheck.host.file_watcher import FileWatcher
from modelcheck.loader.user_modules import input_files
from modelcheck.results.verdict import Limits
from modelcheck.runner.spec_loading import resolve_single_target
from modelcheck.source.diagnostic import ConfigError

_LONG_POLL_S: Final = 20.0
# Searches stop themselves much earlier, unless the spec's code cannot be interrupted.
_SEARCH_LIMIT_S: Final = 120.0
_MARK_LIMIT_S: Final = 20.0
_SHUTTING_DOWN: Final = protocol.error_answer("request", "The server is shutting down.")
_SHUTDOWN_POLL_S: Final = 0.05


class Explorer:
    """The state of `mc explore`.  Leaving the `with` block ends its threads and processes."""

    def __init__(self, request: protocol.ExploreRequest, report: Callable[[str], None]) -> None:
        """Take a snapshot of the spec's files; `report` gets lines for the terminal.

        Raises: `ConfigError` (MC311) for a folder.
        """
        path = resolve_single_target(request.spec).path
        self._watcher = FileWatcher(partial(input_files, path))
        self._spec, self._report = request.spec, report
        self._version = 1
        self._is_closed = False
        self._changed = Condition()
        worker = partial(Worker, request, lambda: self._version)
        self._stepper = worker(
            Limits(seconds=request.step_limit_s, memory_bytes=request.step_limit_bytes), report
        )
        self._searcher = worker(Limits(seconds=_SEARCH_LIMIT_S))
        self._marker = worker(Limits(seconds=_MARK_LIMIT_S, memory_bytes=request.step_limit_bytes))
        self._latest: dict[Worker, object] = {}
        """The call that each background worker should answer; earlier ones are superseded."""
        self._watching = Thread(target=self._watch, daemon=True)

    def __enter__(self) -> Self:
        self._watching.start()
        return self

    def __exit__(self, *_: object) -> None:
        """Stop watching, and kill the workers."""
        with self._changed:
            self._is_closed = True
            self._changed.notify_all()
        for worker in (self._searcher, self._marker, self._stepper):
            worker.close()
        self._watching.join()

    def load(self) -> protocol.Loaded | None:
        """Load the current version for stepping; `None` if a later one supersedes it."""
        with suppress(Abandoned):
            loaded = self._stepper.load()
            for path in loaded.imports:
                self._watcher.add(path)
            return loaded
        return None

    def endpoints(self) -> Mapping[str, Endpoint]:
        """Return the function that answers each call."""
        return {name: partial(self._respond, kind) for name, kind in protocol.CALLS.items()}

    def _respond(self, kind: type[protocol.Call], body: Mapping[str, object]) -> protocol.Answer:
        try:
            answer = self.answer(protocol.parse_call(kind, body))
        except protocol.BadRequest as error:
            answer = protocol.error_answer("request", str(error))
        except KeyboardInterrupt:  # After Ctrl-C, no worker can start.
            answer = _SHUTTING_DOWN
        return {"version": self._version} | answer

    def answer(self, call: protocol.Call) -> protocol.Answer:
        """Return the answer to a call.  Any thread may call this."""
        match call:
            case protocol.Wait(version=version):
                with self._changed:
                    self._changed.wait_for(
                        lambda: self._is_closed or self._version != version, _LONG_POLL_S
                    )
                return {}
            case protocol.Cancel():
                self._latest.pop(self._searcher, None)
                return {}
            case protocol.Search():
                return self._answer_latest(self._searcher, call, may_interrupt=True)
            case protocol.Marks():
                # They take seconds at most, and a new process would cost as much.
                return self._answer_latest(self._marker, call, may_interrupt=False)
            case _:
                while not self._is_closed:
                    with suppress(Abandoned):  # The spec was saved: ask its new version.
                        return self._stepper.call(call)
                return _SHUTTING_DOWN

    def _answer_latest(
        self, worker: Worker, call: protocol.Search | protocol.Marks, *, may_interrupt: bool
    ) -> protocol.Answer:
        self._latest[worker] = call
        try:
            return worker.call(
                call, lambda: self._latest.get(worker) is not call, may_interrupt=may_interrupt
            )
        except Abandoned:
            return {"cancelled": True}

    def _watch(self) -> None:
        while self._watcher.wait(until=lambda: self._is_closed):
            with self._changed:
                self._version += 1
                self._changed.notify_all()
            # In another thread, so that a further save can interrupt an import that is stuck.
            Thread(target=self._reload, daemon=True).start()

    def _reload(self) -> None:
        with suppress(KeyboardInterrupt):  # as in `_respond`
            if (loaded := self.load()) is not None:
                self._report(loaded.error or f"reloaded {self._spec}")


class UsageError(Exception):
    """The command line does not fit the spec; the argument is the diagnostic as text."""


@contextmanager
def serving(request: protocol.ExploreRequest, report: Callable[[str], None]) -> Generator[str]:
    """Serve the page in other threads, and yield its URL; pass `report` lines for the terminal.

    An error in the spec is reported and served, since the next save may fix it.
    Raises: `UsageError`; `ConfigError` for a folder (MC311) or if there is no socket (MC903).
    """
    explorer = Explorer(request, report)
    html, policy = explorer_document(Path(request.spec).name)
    try:
        server = PageServer(html, policy, explorer.endpoints())
    except OSError as error:
        raise ConfigError(protocol.CannotListen(error.strerror or str(error))) from error
    with server, explorer:
        _load_at_start(explorer, report)
        Thread(target=server.serve_forever, args=(_SHUTDOWN_POLL_S,), daemon=True).start()
        try:
            yield server.url
        finally:
            server.shutdown()


def _load_at_start(explorer: Explorer, report: Callable[[str], None]) -> None:
    loaded = explorer.load()
    if loaded is not None and loaded.error is not None:
        if loaded.is_usage_error:
            raise UsageError(loaded.error)
        report(loaded.error)
        return
    start = explorer.answer(protocol.Start())
    if start.get("kind") == "request":
        raise UsageError(start["error"])
    if start.get("dropped"):
        report(f"note: only a part of the trace is possible: {start['dropped']}")
