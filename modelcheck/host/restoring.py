"""What a spec does to the process is undone: the next one finds it as the first one did."""

from __future__ import annotations

import builtins
import gc
import locale
import os
import random
import signal
import sys
import threading
import warnings
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import cache
from typing import Any, Final, TextIO, TypeAlias

from modelcheck.host.names import ModuleNames
from modelcheck.host.watchdog import LimitExceeded, raise_in

_PRINTING: Final = ("stdout", "stderr", "__stdout__", "__stderr__")
_DESCRIPTORS: Final = (0, 1, 2)
_WARNING: Final = 30
"""The level of Python's logging where nobody has set one."""

_NAMES: Final = ModuleNames()
"""As in `sys.modules`, what they stand for is known to the whole process."""

_Undo: TypeAlias = Callable[[], None]


class ReplacedBuiltin(Exception):  # a fact about a spec, no error of it
    """Some code has replaced the builtin of this name."""


def with_builtins(work: Callable[[], None]) -> None:
    """Do `work`; after it, the builtins are those that were there before.

    Raises: whatever the work raises, and otherwise `ReplacedBuiltin` if it has replaced one.
    """
    now, before = builtins.__dict__, dict(builtins.__dict__)
    try:
        work()
    finally:  # by methods only, until the builtins are back
        after = now.copy()
        now.update(before)
        for name in after.keys() - before.keys():
            del now[name]
    for name, thing in before.items():
        if after.get(name) is not thing and callable(thing):
            raise ReplacedBuiltin(name)


@contextmanager
def restored() -> Generator[None]:
    """Undo whatever is done meanwhile to what all code of the process shares.

    Threads that were started meanwhile are ended.  What is printed goes to standard error.
    """
    with ExitStack() as stack:
        for remember in _SHARED:
            stack.callback(surely, remember())
        yield


def surely(undo: Callable[[], None]) -> None:
    """Undo something to the end, whatever interrupts it; that is raised afterwards.

    Requires: it can be begun again at any point.
    """
    interrupted: BaseException | None = None
    while True:
        try:
            undo()
        except (KeyboardInterrupt, LimitExceeded) as error:
            interrupted = error
        else:
            break
    if interrupted is not None:
        raise interrupted


def _functions() -> _Undo:
    """Remember the functions and classes of all modules that are loaded."""
    _NAMES.remember()
    return _NAMES.put_back


class _Lent:
    """A stream of ours that a spec may write to, and cannot close."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def __getattr__(self, name: str) -> Any:  # noqa: ANN401  # whatever the stream has
        return getattr(self._stream, name)

    def close(self) -> None:
        """Write what was printed."""
        self._stream.flush()

    def detach(self) -> None:
        """Refuse to be taken apart."""
        message = "this stream belongs to the process"
        raise OSError(message)


def _streams() -> _Undo:
    """Remember the streams, and their descriptors as far as there are any left to do so."""
    before = {name: getattr(sys, name) for name in _PRINTING}
    kept: dict[int, int] = {}
    for each in _DESCRIPTORS:
        with suppress(OSError):
            kept[each] = os.dup(each)
    for name in _PRINTING:
        setattr(sys, name, _Lent(sys.stderr))

    def undo() -> None:
        for name, stream in before.items():
            setattr(sys, name, stream)
        while kept:  # each is closed once, however often this is begun
            each, copy = kept.popitem()
            with suppress(OSError):
                os.dup2(copy, each)
                os.close(copy)

    return undo


def _folder() -> _Undo:
    """Remember the working folder, if there still is one."""
    try:
        before = os.getcwd()  # noqa: PTH109  # a text is enough
    except OSError:
        return lambda: None

    def undo() -> None:
        with suppress(OSError):
            os.chdir(before)

    return undo


def _environment() -> _Undo:
    before, variables = dict(os.environ), os.environ

    def undo() -> None:
        os.environ = variables  # noqa: B003  # the very same object
        if variables != before:
            variables.clear()
            variables.update(before)

    return undo


def _signals() -> _Undo:
    """Remember who handles signals; alarms that are set meanwhile do not go off."""
    if threading.current_thread() is not threading.main_thread():
        return lambda: None
    before = {each: signal.getsignal(each) for each in _signal_numbers()}

    def undo() -> None:
        if hasattr(signal, "alarm"):
            signal.alarm(0)
        for each, handler in before.items():
            if handler is not None and signal.getsignal(each) is not handler:
                signal.signal(each, handler)

    return undo


@cache
def _signal_numbers() -> tuple[int, ...]:
    """Give the signals of this system."""
    return tuple(map(int, signal.valid_signals()))


def _locale() -> _Undo:
    before = locale.setlocale(locale.LC_ALL)

    def undo() -> None:
        if locale.setlocale(locale.LC_ALL) != before:
            locale.setlocale(locale.LC_ALL, before)

    return undo


def _warnings() -> _Undo:
    caught = warnings.catch_warnings()
    caught.__enter__()
    return lambda: caught.__exit__(None, None, None)


def _logging() -> _Undo:
    """Remember what is logged, and where; the module is slow to load, and may not be there yet."""
    logging = sys.modules.get("logging")
    level, disabled = _WARNING, 0
    handlers: list[object] = []
    if logging is not None:
        root = logging.getLogger()
        level, handlers, disabled = root.level, [*root.handlers], root.manager.disable

    def undo() -> None:
        logging = sys.modules.get("logging")
        if logging is not None:
            root = logging.getLogger()
            root.setLevel(level)
            root.handlers[:] = handlers
            logging.disable(disabled)

    return undo


def _interpreter() -> _Undo:
    """Remember what Python can be told about itself, and where random numbers are."""
    numbers, depth, digits = (
        random.getstate(),
        sys.getrecursionlimit(),
        sys.get_int_max_str_digits(),
    )
    collects, thresholds = gc.isenabled(), gc.get_threshold()

    def undo() -> None:
        random.setstate(numbers)
        sys.setrecursionlimit(depth)
        sys.set_int_max_str_digits(digits)
        gc.set_threshold(*thresholds)
        (gc.enable if collects else gc.disable)()

    return undo


def _threads() -> _Undo:
    """Remember which threads there are, and end the others."""
    before = {each.ident for each in threading.enumerate()}

    def undo() -> None:
        for each in threading.enumerate():
            if each.ident is not None and each.ident not in before:
                raise_in(each.ident, SystemExit)

    return undo


_SHARED: Final[Sequence[Callable[[], _Undo]]] = (
    _folder,
    _environment,
    _signals,
    _locale,
    _warnings,
    _logging,
    _interpreter,
    _streams,
    _functions,
    _threads,
)
