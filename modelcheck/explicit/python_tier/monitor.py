"""Watch spec code while it runs: limit its output, and find the line at which it misbehaves."""

from __future__ import annotations

import io
import sys
from collections.abc import Callable, Mapping
from types import FrameType
from typing import Final, TextIO

from modelcheck.explicit.cpython.error_messages import format_exception
from modelcheck.explicit.python_tier.choices import MAX_CHOICES, ChoiceLimit
from modelcheck.explicit.python_tier.errors import DictOrderDependence, EndlessStep
from modelcheck.explicit.python_tier.instances import StateWasRead
from modelcheck.explicit.python_tier.unfreezable import Unfreezable
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.lang.order import is_a
from modelcheck.runtime.control import IterationLimit, SkippedError
from modelcheck.runtime.limits import MAX_ITERATIONS
from modelcheck.runtime.structure import PyObject
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import SourceFile, Span

REJECTING_EXCEPTIONS: Final = (IterationLimit, ChoiceLimit, RecursionError, SkippedError)
STOPPING_EXCEPTIONS: Final = (KeyboardInterrupt, LimitExceeded, MemoryError, SpecError)
CHECKER_EXCEPTIONS: Final = (*REJECTING_EXCEPTIONS, *STOPPING_EXCEPTIONS, StateWasRead, Unfreezable)
"""Every other exception from spec code is an evaluation error."""

_MAX_OUTPUT_LINES: Final = 20
_PACKAGE: Final = "modelcheck/"
_HISTORIES: Final = "modelcheck/guarantees/"


class OutputLimiter(io.TextIOBase):
    """A context that sends the first lines that spec code prints to standard error."""

    def __init__(self) -> None:
        self.is_muted = False
        self._lines = 0
        self._saved: list[tuple[TextIO, TextIO]] = []

    def __enter__(self) -> OutputLimiter:  # noqa: PYI034  # not meant for subclasses
        self._saved.append((sys.stdout, sys.stderr))
        sys.stdout = sys.stderr = self
        return self

    def __exit__(self, *_: object, **__: object) -> None:
        sys.stdout, sys.stderr = self._saved.pop()

    def write(self, text: str, /) -> int:
        if self._saved and not self.is_muted and self._lines < _MAX_OUTPUT_LINES:
            self._lines += text.count("\n")
            is_last = self._lines >= _MAX_OUTPUT_LINES
            note = "note: further output of the spec is not shown\n" if is_last else ""
            self._saved[0][1].write(text + note)
        return len(text)


class Locator:
    """Maps frames to lines of the user's files."""

    def __init__(self, sources: Mapping[str, SourceFile], spec_path: str) -> None:
        self._spec_path = spec_path
        # What goes wrong in a history is caused by its caller.
        self._sources = {
            name: each for name, each in sources.items() if not each.path.startswith(_HISTORIES)
        }

    def _span(self, frame: FrameType, line: int) -> Span | None:
        source = self._sources.get(frame.f_code.co_filename)
        return None if source is None or line < 1 else source.line_span(line)

    def raised_at(self, error: BaseException, path: str | None = None) -> Span | None:
        """Return the innermost line of an exception's traceback, in the file `path` or in any."""
        span, traceback = None, error.__traceback__
        while traceback is not None:
            here = self._span(traceback.tb_frame, traceback.tb_lineno)
            span = here if here is not None and path in {None, here.path} else span
            traceback = traceback.tb_next
        return span

    def describe(self, error: BaseException, path: str) -> str:
        """Format an evaluation error, with its line in the file `path`.

        For a method of the package, it is the line of the callback in the spec's file.
        """
        span = self.raised_at(error, self._spec_path if path.startswith(_PACKAGE) else path)
        text = format_exception(error)
        if (
            isinstance(error, KeyError)
            and len(error.args) == 1
            and is_a(error.args[0], (float, bytes))
        ):
            text = f"KeyError: there is no key {error.args[0]!r}"
        return f"{text} (line {span.line})" if span else text

    def rejection(self, error: BaseException, step: str, default: Span) -> SpecError:
        """Return the rejection for one of `REJECTING_EXCEPTIONS`."""
        if isinstance(error, SkippedError) and (cause := error.__cause__) is not None:
            span = self.raised_at(cause) or default
            text = format_exception(cause)
            return SpecError(DictOrderDependence(error.args[0], step, text, span=span))
        limit = f"{MAX_ITERATIONS:,} loop iterations"
        if isinstance(error, ChoiceLimit):
            limit = f"{MAX_CHOICES} choices"
        elif isinstance(error, RecursionError):
            limit = "Python's recursion limit"
        return SpecError(EndlessStep(step, limit, span=self.raised_at(error) or default))

    def first_line(
        self, run: Callable[[], object], has_happened: Callable[[], object]
    ) -> Span | None:
        """Call `run` under a tracer, and return the line that makes `has_happened` true."""
        lines: dict[FrameType, Span | None] = {}
        found: list[Span | None] = []
        last: Span | None = None

        def trace(frame: FrameType, event: str, _: object) -> PyObject:
            nonlocal last
            if found or frame.f_code.co_filename not in self._sources:
                return None
            if last is not None and has_happened():
                found.append(last)
            if event == "return":
                last = lines.get(frame.f_back or frame, last)
            elif event == "line":
                last = lines[frame] = self._span(frame, frame.f_lineno)
            return trace

        previous = sys.gettrace()
        sys.settrace(trace)
        try:
            run()
        except (KeyboardInterrupt, LimitExceeded):
            raise
        except BaseException:  # noqa: BLE001, S110  # only the line is of interest
            pass
        finally:
            sys.settrace(previous)
        return found[0] if found else None
