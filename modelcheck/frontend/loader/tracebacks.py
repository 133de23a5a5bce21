"""Convert an import-time exception to a diagnostic at the user's source line."""

from __future__ import annotations

import traceback
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from modelcheck.frontend.errors.loading import (
    ExecutedOnce,
    FailedExecution,
    FailedImport,
    ImportTimeout,
    InvalidSortSize,
)
from modelcheck.frontend.loader.import_hooks import ModuleTimeout, ReimportError
from modelcheck.frontend.syntax.api_names import check_api_names
from modelcheck.frontend.syntax.parser import parse, syntax_diagnostic
from modelcheck.lang.sorts import MAX_SIZE, SizeError
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import NO_SPAN, SourceFile, Span, char_column

if TYPE_CHECKING:
    from traceback import FrameSummary

_LONGEST = 200

SourceOf = Callable[[str], SourceFile | None]
"""Gives the author's source under a real path, or `None` for the files of others."""


def diagnose_exception(
    error: BaseException, source_of: SourceOf, limit_s: float
) -> list[Diagnostic]:
    """Give what to say about `error`, which came out of the execution of a module.

    The place is the innermost one in a file that `source_of` knows; of what took too long,
    it is the outermost statement, which does not depend on the moment.
    """
    source, span = _place(error, source_of)
    match error:
        case ModuleTimeout():
            return [ImportTimeout(f"{limit_s:g}", span=top_level_span(_frames(error), source_of))]
        case ReimportError():
            return [ExecutedOnce(error.module, _described(error.error), span=span)]
        case SizeError(args=(str() as name, size)):
            return [InvalidSortSize(name, _truncate(str(size)), MAX_SIZE, span=span)]
        case SyntaxError(filename=str() as filename) if (broken := source_of(filename)) is not None:
            return _syntax_diagnostic(error, broken)
        case ImportError():
            words = _unknown_api_names(source) if source is not None else []
            return words or [FailedImport(_truncate(_text(error)), _advice(error), span=span)]
        case SystemExit():
            return [FailedExecution("ends the program", span=span)]
        case _:
            return [FailedExecution(f"raises {_described(error)}", span=span)]


def top_level_span(frames: Iterable[FrameSummary], source_of: SourceOf) -> Span:
    """Give the place of the top-level statement that is being executed, in these frames."""
    for frame in frames:
        source = source_of(frame.filename)
        if source is None or frame.lineno is None:
            continue
        for statement in parse(source).body:
            if frame.lineno <= (statement.end_lineno or statement.lineno):
                return source.span(statement)
    return NO_SPAN


def innermost_line(error: BaseException, filename: str) -> int | None:
    """Give the innermost line of the file `filename` that `error` passed, if it did."""
    lines = [each.lineno for each in _frames(error) if each.filename == filename]
    return lines[-1] if lines else None


def _place(error: BaseException, source_of: SourceOf) -> tuple[SourceFile | None, Span]:
    for frame in reversed(_frames(error)):
        source = source_of(frame.filename)
        if source is not None and frame.lineno is not None:
            return source, _span(frame, frame.lineno, source)
    return None, NO_SPAN


def _frames(error: BaseException) -> traceback.StackSummary:
    return traceback.extract_tb(error.__traceback__)


def _span(frame: FrameSummary, number: int, source: SourceFile) -> Span:
    line = source.line(number)
    if frame.colno is None or frame.end_colno is None:
        indent = len(line) - len(line.lstrip())
        return Span(source.path, number, indent + 1, number, len(line) + 1)
    end_line = frame.end_lineno or number
    return Span(
        source.path,
        number,
        char_column(line, frame.colno),
        end_line,
        char_column(source.line(end_line), frame.end_colno),
    )


def _syntax_diagnostic(error: SyntaxError, source: SourceFile) -> list[Diagnostic]:
    """Parse again: what the parser accepts, the compiler has refused."""
    try:
        parse(source)
    except SpecError as found:
        return list(found.diagnostics)
    return [syntax_diagnostic(error, source, in_bytes=True)]


def _advice(error: ImportError) -> str:
    if isinstance(error, ModuleNotFoundError):
        return "install the package where `mc` runs, or put the module into the spec's own folder"
    if "relative import" in error.msg:
        return "leave the dots out: modules are looked for in the spec's own folder"
    return "look the name up in the module that it is imported from"


def _unknown_api_names(source: SourceFile) -> list[Diagnostic]:
    """Find the unknown words of a local module: they are why its import of the language failed."""
    try:
        return check_api_names(parse(source), source)
    except SpecError:
        return []


def _described(error: BaseException) -> str:
    text = _text(error)
    return f"{type(error).__name__}: {_truncate(text)}" if text else type(error).__name__


def _text(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:  # noqa: BLE001  # the author's exception may not even have a text
        return ""


def _truncate(text: str) -> str:
    first = text.strip().partition("\n")[0]
    return first if len(first) <= _LONGEST else f"{first[:_LONGEST]}..."
