"""The main loop of a worker process: load the spec, then answer calls, whatever its code does."""

from __future__ import annotations

import os
import traceback
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from modelcheck.cli.explorer.protocol import (
    Answer,
    BadRequest,
    ExploreRequest,
    Loaded,
    Marks,
    Search,
    WorkerCall,
    error_answer,
)
from modelcheck.cli.explorer.session import Session
from modelcheck.commands.common.loader import read_diagnostic_sources
from modelcheck.commands.exploration.server_errors import StepOutOfMemory, StepTimeout
from modelcheck.explicit.limits import LimitMonitor, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.frontend.loader.import_hooks import observe_imports
from modelcheck.frontend.loader.tracebacks import innermost_user_location
from modelcheck.host.resources import resident_bytes
from modelcheck.report.saved_traces.errors import NoResult
from modelcheck.semantics.results.verdict import Limits
from modelcheck.source.diagnostic import ConfigError, Diagnostic, ModelcheckError, SpecError
from modelcheck.source.quoting import escape_controls_multiline
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import Span

_BACKGROUND_NICENESS: Final = 10
_TEXT_WIDTH: Final = 80


def serve_calls(
    request: ExploreRequest, calls: Iterable[WorkerCall], *, is_background: bool
) -> Iterator[Loaded | Answer]:
    """Yield `Loaded`, and if that has no error, the answer to each call."""
    if is_background:
        with suppress(AttributeError, OSError):  # Not on Windows.
            os.nice(_BACKGROUND_NICENESS)
    imports: list[Path] = []
    try:
        with observe_imports(imports.append):
            session = Session(request)
    except ModelcheckError as error:
        yield Loaded(tuple(imports), _render(*error.diagnostics), isinstance(error, ConfigError))
        return
    except BaseException as error:  # noqa: BLE001  # The server must survive anything.
        yield Loaded(tuple(imports), _unexpected_text(error))
        return
    yield Loaded(tuple(imports))
    for call in calls:
        yield _answer(session, call, request)


def _answer(session: Session, call: WorkerCall, request: ExploreRequest) -> Answer:
    try:
        if isinstance(call, Search | Marks):  # A search has its own limits.
            return session.answer(call)
        max_bytes = resident_bytes() + request.step_limit_bytes
        monitor = LimitMonitor(Limits(seconds=request.step_limit_s, memory_bytes=max_bytes), None)
        return monitor.run_with_limits(lambda: session.answer(call))
    except BadRequest as error:
        return error_answer("request", str(error))
    except ConfigError as error:
        return error_answer("request", _render(*error.diagnostics))
    except SpecError as error:  # The Python tier rejects some specs only when it runs them.
        return error_answer("step", _render(*error.diagnostics))
    except TimeLimitExceeded as error:
        diagnostic = StepTimeout(request.step_limit_s, span=_location(session, error))
        return error_answer("step", _render(diagnostic))
    except (MemoryLimitExceeded, MemoryError) as error:
        return error_answer("step", _render(StepOutOfMemory(span=_location(session, error))))
    except BaseException as error:  # noqa: BLE001  # The server must survive anything.
        return error_answer("step", _unexpected_text(error, _location(session, error)))


def _location(session: Session, error: BaseException) -> Span:
    """Return the place in the spec's code at which `error` was raised."""
    sources = session.stepper.spec.loaded.sources
    by_file = {str(Path(path).resolve()): source for path, source in sources.items()}
    return innermost_user_location(error, by_file.get)[1]


def _unexpected_text(error: BaseException, span: Span | None = None) -> str:
    if span is not None and span.line and not isinstance(error, Exception):
        why = f"the spec's code raised {type(error).__name__}"
        return _render(NoResult(why, "make sure that the spec does not end the process", span=span))
    why = f"internal error, {type(error).__name__}"
    lines = escape_controls_multiline("".join(traceback.format_exception(error)))
    return f"{_render(NoResult(why, 'report it, with the spec and the lines below'))}\n\n{lines}"


def _render(*diagnostics: Diagnostic) -> str:
    return render_diagnostics(diagnostics, read_diagnostic_sources(diagnostics), _TEXT_WIDTH)
