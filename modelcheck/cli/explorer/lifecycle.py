"""Start the explorer and its HTTP server, and stop them again."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path
from threading import Thread
from typing import Final

from modelcheck.cli.explorer.explorer import Explorer
from modelcheck.cli.explorer.http_server import PageServer
from modelcheck.cli.explorer.protocol import ExploreRequest, Start
from modelcheck.commands.exploration.server_errors import CannotListen
from modelcheck.report.explorer.render import explorer_document
from modelcheck.source.diagnostic import ConfigError

_SHUTDOWN_POLL_S: Final = 0.05


class UsageError(Exception):
    """The command line does not fit the spec; the argument is the diagnostic as text."""


@contextmanager
def serving(request: ExploreRequest, report: Callable[[str], None]) -> Generator[str]:
    """Serve the page in other threads, and yield its URL; pass `report` lines for the terminal.

    An error in the spec is reported and served, since the next save may fix it.
    Raises: `UsageError`; `ConfigError` for a folder (MC311) or if there is no socket (MC903).
    """
    explorer = Explorer(request, report)
    html, policy = explorer_document(Path(request.spec).name)
    try:
        server = PageServer(html, policy, explorer.endpoints())
    except OSError as error:
        raise ConfigError(CannotListen(error.strerror or str(error))) from error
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
    start = explorer.answer(Start())
    if start.get("kind") == "request":
        raise UsageError(start["error"])
    if start.get("dropped"):
        report(f"note: only a part of the trace is possible: {start['dropped']}")
