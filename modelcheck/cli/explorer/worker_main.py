"""The main loop of a worker process: load the spec, then answer calls, whatever its code raises."""

from __future__ import annotations

import traceback
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from modelcheck.cli.explorer.error_text import TEXT_WIDTH, located_text, running_actions
from modelcheck.cli.explorer.protocol import (
    Answer,
    BadRequest,
    ExploreRequest,
    Loaded,
    WorkerCall,
    error_answer,
)
from modelcheck.cli.explorer.session import Session
from modelcheck.commands.common.loader import read_diagnostic_sources
from modelcheck.commands.exploration.server_errors import StepOutOfMemory
from modelcheck.frontend.loader.import_hooks import observe_imports
from modelcheck.host.runtime_tuning import tune_runtime
from modelcheck.report.saved_traces.errors import NoResult
from modelcheck.source.diagnostic import ConfigError, ModelcheckError
from modelcheck.source.quoting import escape_controls_multiline
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import SourceFile


def serve_calls(request: ExploreRequest, calls: Iterable[WorkerCall]) -> Iterator[Loaded | Answer]:
    """Yield `Loaded`, and if that has no error, the answer to each call."""
    imports: list[Path] = []
    try:
        with observe_imports(imports.append):
            session = Session(request)
    except BaseException as error:  # noqa: BLE001  # A spec may raise anything.
        yield Loaded(tuple(imports), (), _error_text(error, ()), isinstance(error, ConfigError))
        return
    sources = tuple(session.stepper.spec.loaded.sources.values())
    tune_runtime()  # A collection that scanned the loaded spec would delay a step.
    actions = tuple(session.stepper.action_indexes)
    yield Loaded(tuple(imports), sources, actions=actions)
    for call in calls:
        try:
            answer = session.answer(call)
        except BaseException as error:  # noqa: BLE001  # A spec may raise anything.
            kind = "request" if isinstance(error, BadRequest | ConfigError) else "step"
            answer = error_answer(kind, _error_text(error, sources))
            stack = traceback.extract_tb((error.__context__ or error).__traceback__)
            frames = [(each.filename, each.name) for each in stack]
            answer["actions"] = running_actions(frames, sources, actions)
        yield answer


def _error_text(error: BaseException, sources: Sequence[SourceFile]) -> str:
    stack = reversed(traceback.extract_tb(error.__traceback__))
    frames = [(each.filename, each.lineno) for each in stack if each.lineno]
    match error:
        case BadRequest():
            return str(error)
        case ModelcheckError(diagnostics=diagnostics):
            return render_diagnostics(diagnostics, read_diagnostic_sources(diagnostics), TEXT_WIDTH)
        case MemoryError():
            return located_text(StepOutOfMemory(), frames, sources)
        case Exception():
            why = f"internal error, {type(error).__name__}"
            text = located_text(NoResult(why, "report it, with the spec and these lines"), (), ())
            return escape_controls_multiline(
                f"{text}\n\n{''.join(traceback.format_exception(error))}"
            )
        case _:
            why = f"the spec's code raised {type(error).__name__}"
            advice = "make sure that the spec does not end the process"
            return located_text(NoResult(why, advice), frames, sources)
