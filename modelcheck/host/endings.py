"""How the process ends: with the exit code of a result, or of there being none.

A spec is a program that runs in this process.  Whatever it calls to end it, in its module, in a
thread, or in a handler that it leaves behind, must not end a run that has no result yet.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from functools import wraps
from importlib import import_module
from typing import Any, Final, NoReturn

_end: Final = os._exit  # the system's own, before anything stands in its place

_ALWAYS: Final = ("_exit", "abort", "execv", "execve")
"""What ends this process, or makes another program of it, whatever it is given."""
_AIMED: Final = ("kill", "killpg")
"""What may end this process, or another one."""


class Ended(SystemExit):
    """Some code would have ended this process."""


@contextmanager
def outliving() -> Generator[None]:
    """Let no Python code end this process meanwhile: whatever would do so raises `Ended`.

    A process that the code forks may end as it likes.
    """
    system = import_module(os.name)  # where `os` has its functions from
    before = {
        (module, name): getattr(module, name)
        for name in (*_ALWAYS, *_AIMED)
        for module in (os, system)
        if hasattr(module, name)
    }
    for (module, name), function in before.items():
        setattr(module, name, _refusing(function, is_aimed=name in _AIMED))
    try:
        yield
    finally:
        for (module, name), function in before.items():
            setattr(module, name, function)


def _refusing(function: Callable[..., Any], *, is_aimed: bool) -> Callable[..., Any]:
    """Give a function that does what `function` does, but for ending the present process.

    Any: it takes and gives what the function does.
    """
    own = os.getpid()

    @wraps(function)
    def instead(*arguments: Any, **named: Any) -> Any:  # noqa: ANN401
        is_meant = not is_aimed or arguments[:1] in {(own,), (0,), (-1,), (-own,)}
        if is_meant and os.getpid() == own:
            raise Ended(function.__name__)
        return function(*arguments, **named)

    return instead


def flush_and_exit(code: int) -> NoReturn:
    """End the process with `code`, once what was printed is written.

    Handlers, threads and objects that a spec has left behind have no say in it.
    """
    for stream in (sys.stdout, sys.stderr):
        with suppress(OSError, ValueError, AttributeError):  # closed, gone, full, or none
            stream.flush()
    _end(code)


def vanish() -> NoReturn:
    """End a process that was forked from the one that has the result: it has none to show.

    Nothing is flushed: another thread may have been printing at the fork, and its lock stays shut.
    """
    _end(0)
