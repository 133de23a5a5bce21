"""Abandon uninstrumented Python code after an amount of work, whatever the load of the machine.

A unit of work is a call of a Python function or an iteration of a loop.  `sys.monitoring` counts
these cheaply.  Python 3.11 needs `sys.settrace`, which is slower and counts lines for iterations.
So the count differs between versions, and only a heuristic may depend on it.  Work inside a
function that is written in C is not counted.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from threading import get_ident
from types import CodeType, FrameType
from typing import Any, Final

_TOOL_ID: Final = 4
"""An id of `sys.monitoring` that is not reserved for debuggers, coverage or profilers."""

_ENGINES: Final = f"{Path(__file__).parents[1] / 'engines'}{os.sep}"
"""Most events come from here.  It is enough to count either this code's calls or its loops."""


class _Overdrawn(BaseException):  # The engine takes an `Exception` for an evaluation error.
    """The budget is spent."""


def run_within_budget(function: Callable[[], object], max_work: int) -> None:
    """Call `function`, and abandon it at any point, as Ctrl-C would, after `max_work`."""
    remaining, thread = max_work, get_ident()

    def charge(*_: object) -> None:
        nonlocal remaining
        if get_ident() == thread:  # `sys.monitoring` reports on all threads.
            remaining -= 1
            if remaining < 0:
                remaining = max_work  # for the `finally` blocks
                raise _Overdrawn

    with suppress(_Overdrawn):
        if sys.version_info >= (3, 12) and sys.monitoring.get_tool(_TOOL_ID) is None:
            _run_monitored(function, charge)
        else:
            _run_traced(function, charge)


def _run_monitored(function: Callable[[], object], charge: Callable[..., None]) -> None:
    monitoring: Any = vars(sys)["monitoring"]
    events = monitoring.events

    def on_call(code: CodeType, _offset: int) -> object:
        return monitoring.DISABLE if code.co_filename.startswith(_ENGINES) else charge()

    monitoring.use_tool_id(_TOOL_ID, "modelcheck")
    try:
        monitoring.register_callback(_TOOL_ID, events.PY_START, on_call)
        monitoring.register_callback(_TOOL_ID, events.JUMP, charge)
        monitoring.set_events(_TOOL_ID, events.PY_START | events.JUMP)
        function()
    finally:
        monitoring.set_events(_TOOL_ID, events.NO_EVENTS)
        monitoring.free_tool_id(_TOOL_ID)


def _run_traced(function: Callable[[], object], charge: Callable[..., None]) -> None:
    def trace_call(frame: FrameType, *_: object) -> Callable[..., Any] | None:
        charge()
        return None if frame.f_code.co_filename.startswith(_ENGINES) else charge

    previous = sys.gettrace()
    try:
        sys.settrace(trace_call)
        function()
    finally:
        sys.settrace(previous)
