"""Let the `Disabled` of a failed guard pass every handler that does not name it.

Cleanup still runs, since it may restore a global, but cannot end or replace the exception.
An error that is marked as `fatal` passes every handler in the same way.
`loader/syntax/exception_handlers.py` inserts the calls.
"""

from __future__ import annotations

import sys
import weakref
from contextlib import suppress
from contextvars import ContextVar
from types import AsyncGeneratorType, CoroutineType, FrameType, GeneratorType
from typing import Any, Final, NamedTuple, Protocol, TypeAlias, TypeGuard

from modelcheck.lang.intrinsics import Disabled, current_run
from modelcheck.lang.processes import Cancelled

_Any: TypeAlias = Any  # an object of the user's program, known only at run time

_LAZY_RESULTS: Final = frozenset({GeneratorType, CoroutineType, AsyncGeneratorType})
"""The results of the calls that run none of their function's body."""

_NAMED: Final = "is_named"
"""The attribute of a `Disabled` that has reached a handler which names it."""

_FATAL: Final = "__modelcheck_fatal__"

current_exception: Final = sys.exception

CodeLine: TypeAlias = tuple[str, int]
"""A path and a line.  The path is "" for the file of the running code."""


class RaiseNote(NamedTuple):
    """An exception of the class `name` that a process takes as a jump to the innermost `try`.

    That `try` holds it in `variable`, and has a `handler` for it or passes it on with another note.
    `source` is the `variable` that held it before, if any.  `place` is the `raise`, or `None` if it
    is only passed on.  For a `throw`, `victim` is the process and `place` is its `yield`.
    """

    name: str
    place: CodeLine | None
    handler: CodeLine | None
    variable: str
    source: str
    victim: str


class ExceptionObserver(Protocol):
    """Is told of the exceptions in the running `frame`, while a trace is explained."""

    def catch(
        self, error: BaseException, frame: FrameType, handler: CodeLine | None, variable: str = ""
    ) -> None: ...
    def jump(self, note: RaiseNote, frame: FrameType) -> None: ...


exception_observer: Final = ContextVar[ExceptionObserver | None]("exception_observer", default=None)


def fatal(error: BaseException) -> BaseException:
    """Return `error`, marked so that no handler of the spec can keep it from being reported."""
    vars(error)[_FATAL] = True
    return error


def _is_fatal(error: object) -> bool:
    return isinstance(error, BaseException) and _FATAL in vars(error)


def _passes_handlers(error: object) -> TypeGuard[BaseException]:
    return isinstance(error, Disabled) or _is_fatal(error)


def caught(
    classes: _Any = BaseException,
    *,
    is_named: bool = False,
    handler: CodeLine | None,
    variable: str = "",
) -> object:
    """Return the classes of an `except` clause, or none if it must let a failed guard pass.

    `handler` and `variable` are for the observer, as in a `RaiseNote`.
    """
    if isinstance(error := sys.exception(), Disabled):
        if not (is_named or _lists_disabled(classes)):
            return ()
        setattr(error, _NAMED, True)
    elif _is_fatal(error):
        return ()
    elif (observer := exception_observer.get()) and isinstance(error, classes):
        frame = sys._getframe(1)  # noqa: SLF001  # the documented name
        observer.catch(error, frame, handler, variable)  # pyright: ignore[reportArgumentType]
    return classes


def note_raise(*note: _Any) -> None:
    """Notify the observer of a jump, given the fields of its `RaiseNote`."""
    if observer := exception_observer.get():
        observer.jump(RaiseNote(*note), sys._getframe(1))  # noqa: SLF001  # as in `caught`


def enter_handler(module: str, line: int, column: int) -> None:
    """Notify the engine that the generated `try` at this position has caught an exception."""
    if observer := getattr(current_run.get(), "enter_handler", None):
        observer((module, line, column), sys.exception())


def discard(result: _Any, callee: str) -> None:
    """Raise a fatal `TypeError` if a call statement drops a generator that has never run."""
    if type(result) not in _LAZY_RESULTS:
        return
    if isinstance(result, GeneratorType):
        has_run = result.gi_suspended or result.gi_frame is None
        if has_run or result.__name__ == "<genexpr>":
            return
    reference = weakref.ref(result)
    del result  # It is not dropped if the callee has also stored it, as a scheduler does.
    if reference() is None:
        problem = "it returns a generator or a coroutine, which is dropped"
        raise fatal(TypeError(f"calling `{callee}` does nothing: {problem}"))


def _lists_disabled(classes: _Any) -> bool:
    if isinstance(classes, type):
        return issubclass(classes, Disabled)
    return type(classes) is tuple and any(map(_lists_disabled, classes))


class _Block:
    def __enter__(self) -> None:
        pass


class Cleanup(_Block):
    """Surrounds a `finally` block.  `outer` was the current exception before its `try`."""

    def __init__(self, outer: BaseException | None) -> None:
        self._pending = None if sys.exception() is outer else sys.exception()

    def __exit__(self, _cls: object, error: object, _traceback: object) -> None:
        if _passes_handlers(self._pending) and isinstance(error, Exception | Cancelled | None):
            raise self._pending


class Throw(_Block):
    """Surrounds a `throw`.  What leaves the process has skipped its cleanup, so it is fatal."""

    def __exit__(self, _cls: object, error: BaseException | None, _traceback: object) -> None:
        if error is not None and not isinstance(error, Disabled):
            fatal(error)


class SingleBase(_Block):
    """Surrounds a statement whose exception a process will represent by one of these `classes`.

    That is wrong for an exception with two unrelated bases among them, once it is raised again.
    """

    def __init__(self, classes: tuple[str, ...]) -> None:
        self._classes = classes

    def __exit__(self, cls: type[BaseException] | None, _error: object, _traceback: object) -> None:
        bases = [base for base in cls.__mro__ if base.__name__ in self._classes] if cls else []
        if cls and not all(issubclass(bases[0], base) for base in bases):
            message = f"`{cls.__name__}` matches two handlers: name it in an `except` clause"
            raise fatal(TypeError(message))


def managed(manager: object) -> object:
    """Wrap a context manager, unless it names `Disabled`; `with` rejects any other object."""
    cls: _Any = type(manager)
    if not (hasattr(cls, "__enter__") and hasattr(cls, "__exit__")):
        return manager
    names = getattr(getattr(cls.__exit__, "__code__", None), "co_names", ())
    is_listed = cls is suppress and _lists_disabled((*vars(manager).values(),))
    return manager if is_listed or Disabled.__name__ in names else _Manager(manager)


class _Manager:
    def __init__(self, manager: _Any) -> None:
        self._manager = manager

    def __enter__(self) -> object:
        return self._manager.__enter__()

    def __exit__(self, cls: object, error: BaseException | None, traceback: object) -> object:
        if not _passes_handlers(error):
            result = self._manager.__exit__(cls, error, traceback)
            observer = exception_observer.get()
            # A `@contextmanager` suppresses with an `except` clause, which has been reported.
            if observer and error is not None and result and not hasattr(self._manager, "gen"):
                frame = sys._getframe(1)  # noqa: SLF001  # as in `caught`
                observer.catch(error, frame, ("", frame.f_lineno))
            return result
        vars(error)[_NAMED] = False  # The handler of a `@contextmanager` may name it.
        try:
            return self._manager.__exit__(cls, error, traceback) and getattr(error, _NAMED)
        except (Exception, Cancelled):
            if getattr(error, _NAMED):
                raise
            return False
