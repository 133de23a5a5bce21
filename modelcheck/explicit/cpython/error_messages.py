"""Format an exception from spec code as a deterministic message with its source line."""

from __future__ import annotations

from inspect import unwrap
from types import CodeType

from modelcheck.explicit.cpython.value_conversion import PyObject, format_object
from modelcheck.lang import Disabled
from modelcheck.lang.running import Failure


def describe_exception(error: Exception, body: PyObject) -> str:
    """Give what `error`, raised out of the author's function `body`, says, and the line."""
    line = _innermost_spec_line(error, unwrap(body).__code__)
    return f"{_message(error)} (line {line})" if line else _message(error)


def _message(error: Exception) -> str:
    match error:
        case Failure():
            return str(error)
        case KeyError(args=(key,)):
            return f"KeyError: there is no key {format_object(key)}"
        case AssertionError(args=()):
            return "AssertionError: what is asserted is false"
        case Disabled():
            return "Disabled: only steps have guards"
        case _:
            said = ", ".join(
                each if isinstance(each, str) else format_object(each) for each in error.args
            )
            return f"{type(error).__name__}: {said}" if said else type(error).__name__


def _innermost_spec_line(error: Exception, code: CodeType) -> int | None:
    """Give the line of the author's file in which the error arose, as far in as it is there."""
    line, trace = None, error.__traceback__
    while trace is not None:
        if trace.tb_frame.f_code.co_filename == code.co_filename:
            line = trace.tb_lineno
        trace = trace.tb_next
    return line
