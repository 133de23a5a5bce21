"""Convert an import-time exception to a diagnostic at the user's source line."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from modelcheck.frontend.errors.loading import (
    FailedExecution,
    FailedImport,
    ImportTimeout,
    InvalidSortSize,
    ReimportFailed,
)
from modelcheck.frontend.loader.import_hooks import ModuleTimeout, ReimportError
from modelcheck.frontend.syntax.language_imports import check_api_names, import_hint
from modelcheck.frontend.syntax.parser import parse, syntax_diagnostic
from modelcheck.lang.sorts import SizeError, size_limit
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import NO_SPAN, SourceFile, Span, char_column

if TYPE_CHECKING:
    from traceback import FrameSummary

_MAX_MESSAGE_LENGTH = 200

SourceLookup = Callable[[str], SourceFile | None]
"""Returns the user's source for a real path, or `None` for other files."""


def diagnose_exception(
    error: BaseException, find_source: SourceLookup, limit_s: float
) -> list[Diagnostic]:
    """Return the diagnostics for an exception raised by executing a module.

    They point at the innermost frame in user source.  A timeout points at the top-level statement
    instead, which does not depend on timing.
    """
    source, span = _innermost_user_location(error, find_source)
    match error:
        case ModuleTimeout():
            return [
                ImportTimeout(
                    f"{limit_s:g}", span=top_level_span(_traceback_frames(error), find_source)
                )
            ]
        case ReimportError():
            return [ReimportFailed(error.module, _describe_exception(error.error), span=span)]
        case SizeError(args=(str() as name, size)):
            return [
                InvalidSortSize(name, _truncate_to_line(str(size)), size_limit.get(), span=span)
            ]
        case SyntaxError(filename=str() as filename) if (
            invalid_source := find_source(filename)
        ) is not None:
            return _syntax_diagnostic(error, invalid_source)
        case ImportError():
            unknown_names = _unknown_api_names(source) if source is not None else []
            return unknown_names or [
                FailedImport(
                    _truncate_to_line(_safe_str(error)), _import_error_hint(error), span=span
                )
            ]
        case NameError(name=str(name)):
            hint = import_hint(name) or f"define or import `{name}` above this line"
            return [FailedExecution(f"raises {_describe_exception(error)}", hint, span=span)]
        case SystemExit():
            return [FailedExecution("exits the interpreter", span=span)]
        case _:
            return [FailedExecution(f"raises {_describe_exception(error)}", span=span)]


def top_level_span(frames: Iterable[FrameSummary], find_source: SourceLookup) -> Span:
    """Return the span of the top-level statement that `frames` are executing."""
    for frame in frames:
        source = find_source(frame.filename)
        if source is None or frame.lineno is None:
            continue
        for statement in parse(source).body:
            if frame.lineno <= (statement.end_lineno or statement.lineno):
                return source.span(statement)
    return NO_SPAN


def innermost_line(error: BaseException, filename: str) -> int | None:
    """Return the innermost line of `filename` in the traceback of `error`, if any."""
    lines = [each.lineno for each in _traceback_frames(error) if each.filename == filename]
    return lines[-1] if lines else None


def _innermost_user_location(
    error: BaseException, find_source: SourceLookup
) -> tuple[SourceFile | None, Span]:
    for frame in reversed(_traceback_frames(error)):
        source = find_source(frame.filename)
        if source is not None and frame.lineno is not None:
            return source, _frame_span(frame, frame.lineno, source)
    return None, NO_SPAN


def _traceback_frames(error: BaseException) -> traceback.StackSummary:
    return traceback.extract_tb(error.__traceback__)


def _frame_span(frame: FrameSummary, line_number: int, source: SourceFile) -> Span:
    line = source.line(line_number)
    if frame.colno is None or frame.end_colno is None:
        indent = len(line) - len(line.lstrip())
        return Span(source.path, line_number, indent + 1, line_number, len(line) + 1)
    end_line = frame.end_lineno or line_number
    return Span(
        source.path,
        line_number,
        char_column(line, frame.colno),
        end_line,
        char_column(source.line(end_line), frame.end_colno),
    )


def _syntax_diagnostic(error: SyntaxError, source: SourceFile) -> list[Diagnostic]:
    """Parse again; if the parser accepts the source, the error came from the compiler."""
    try:
        parse(source)
    except SpecError as parse_error:
        return list(parse_error.diagnostics)
    return [syntax_diagnostic(error, source, in_bytes=True)]


def _import_error_hint(error: ImportError) -> str:
    if isinstance(error, ModuleNotFoundError):
        return "install the package where `mc` runs, or put the module into the spec's own folder"
    if "relative import" in error.msg:
        return "use an absolute import; the spec's folder is on the module search path"
    return "check that the module defines this name"


def _unknown_api_names(source: SourceFile) -> list[Diagnostic]:
    """Diagnose unknown API names in a local module, which explain its `ImportError`."""
    try:
        return check_api_names(parse(source), source)
    except SpecError:
        return []


def _describe_exception(error: BaseException) -> str:
    text = _safe_str(error)
    return f"{type(error).__name__}: {_truncate_to_line(text)}" if text else type(error).__name__


def _safe_str(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:  # noqa: BLE001  # A user's `__str__` can raise.
        return ""


def _truncate_to_line(text: str) -> str:
    first = text.strip().partition("\n")[0]
    return first if len(first) <= _MAX_MESSAGE_LENGTH else f"{first[:_MAX_MESSAGE_LENGTH]}..."
