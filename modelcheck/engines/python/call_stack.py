"""Reduce the traceback of an evaluation error to the calls in the user's code and its libraries.

The stack is kept beside the error's message, which saved traces hold and the engines compare.
"""

from __future__ import annotations

from collections.abc import Iterator
from inspect import CO_COROUTINE
from pathlib import PurePath
from types import FrameType, TracebackType
from typing import Final

from modelcheck.semantics.trace import CallStack, StackFrame
from modelcheck.source.span import runs_generated_code
from modelcheck.tier_runtime.module_places import Place, find_place

_MAX_CHAIN: Final = 20
"""The causes of an exception may form a cycle."""


def call_stack(error: BaseException) -> CallStack:
    """Return the calls that have led to `error`, outermost first.

    The result is empty if there is only the method that the engine called, whose line the message
    has.  A lambda or comprehension counts as a part of the function around it.
    """
    # A frame recurs where it raises an exception again, and its last entry has the first `raise`.
    entries = {x.tb_frame: x for x in _traceback_entries(error) if is_user_code(x.tb_frame)}
    stack: list[StackFrame] = []
    for frame, entry in entries.items():
        code, package = frame.f_code, str(frame.f_globals.get("__package__") or "")
        names = (name for name in code.co_qualname.split(".") if not name.startswith("<"))
        function = ".".join(names) or code.co_name
        if stack and runs_generated_code(entry):  # It has no line of its own.
            continue
        if stack and code.co_name.startswith("<") and stack[-1].function == function:
            stack.pop()
        file = PurePath(*package.split("."), PurePath(code.co_filename).name).as_posix()
        stack.append(StackFrame(function, file, entry.tb_lineno))
    has_task = any(frame.f_code.co_flags & CO_COROUTINE for frame in entries)
    return tuple(stack) if len(stack) > 1 or has_task else ()


def is_user_code(frame: FrameType) -> bool:
    """Return whether a frame has a file, which is neither modelcheck's nor a standard module."""
    is_library = frame_place(frame) in {Place.CHECKER, Place.STANDARD}
    return not is_library and not frame.f_code.co_filename.startswith("<")


def frame_place(frame: FrameType) -> Place:
    """Return where the module of a frame lies."""
    return find_place(frame.f_code.co_filename, str(frame.f_globals.get("__name__")))


def _traceback_entries(error: BaseException) -> Iterator[TracebackType]:
    """Yield the traceback, and then that of any exception for which `error` only stands.

    That is the first member of a group, or the cause of an error that modelcheck has raised.
    """
    for _ in range(_MAX_CHAIN):
        entry, is_own = error.__traceback__, False
        while entry is not None:
            yield entry
            entry, is_own = entry.tb_next, frame_place(entry.tb_frame) is Place.CHECKER
        if isinstance(error, BaseExceptionGroup):
            error = error.exceptions[0]
        elif is_own and error.__cause__ is not None:
            error = error.__cause__
        else:
            return
