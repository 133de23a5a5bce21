"""What all `EventLoop`s share, such as the audit hook (PEP 578) that refuses blocking calls.

Each spec executes its own copy of `components/event_loop.py`, rewritten and watched like the spec.
This module is executed once, and as it is written.
"""

from __future__ import annotations

import sys
from asyncio import _get_running_loop  # meant for loops
from functools import cache, partial
from typing import Any, Final

from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.marks import Spec, action
from modelcheck.lang.order import is_standard_namespace

_EVENTS: Final = frozenset(
    {"socket.connect", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo"}
    | {"socket.getnameinfo", "socket.gethostbyname", "socket.gethostbyaddr", "time.sleep"}
)
"""`time.sleep` has an event from 3.13."""


class BlockingCall(BaseException):
    """A step has called a method that needs I/O.  A library's `except Exception` lets it pass."""


def is_loop_class(cls: object) -> bool:
    """Return whether a class is an `EventLoop`, from any copy of its module."""
    return hasattr(cls, "raise_unretrieved")


def next_task_name() -> str | None:
    """Return a name from the counter of the current path, if any.  All paths share asyncio's."""
    names = getattr(current_run.get(), "task_names", None)
    return names and next(names)


def is_called_by_spec() -> bool:
    """Return whether the caller's caller, or that of asyncio, is modelcheck or a spec's module."""
    frame: Any = sys._getframe(2)  # noqa: SLF001
    if frame.f_globals.get("__package__") == "modelcheck.components":
        return True
    while is_standard_namespace(frame.f_globals):
        frame = frame.f_back
    package = sys.modules["modelcheck"]
    return any(obj is Spec or obj is action or obj is package for obj in frame.f_globals.values())


def _refuse(events: frozenset[str], event: str, _arguments: object) -> None:
    if event in events and is_loop_class(type(_get_running_loop())):
        message = f"`{event}` would block, or use the network; `patch` the function that calls it"
        raise BlockingCall(message)


@cache
def install_audit_hook() -> None:
    """Add the hook once.  It cannot be removed, so a process that runs no loop goes without it."""
    # The hook keeps its events, since it outlives this module's globals when Python exits.
    sys.addaudithook(partial(_refuse, _EVENTS))
