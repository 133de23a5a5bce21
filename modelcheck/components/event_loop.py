"""An asyncio event loop without I/O or a real clock, which a spec advances one callback at a time.

It schedules as `asyncio.BaseEventLoop` does, so that a trace is a schedule of the real loop.  The
ready queue is first in, first out.  An *iteration* runs the callbacks that are ready at its start,
and timers that are due join the queue between two iterations, in the order of their deadlines.
"""

from __future__ import annotations

import asyncio
import gc
import math
import sys
import weakref
from collections import deque
from collections.abc import AsyncGenerator, Callable, Collection, Coroutine, Generator
from contextlib import contextmanager
from contextvars import Context
from itertools import count
from types import BuiltinMethodType
from typing import TYPE_CHECKING, Any, NoReturn, Self, TypeVar, cast

from modelcheck.lang import Disabled
from modelcheck.lang.event_loops import (
    BlockingCall,
    install_audit_hook,
    is_called_by_spec,
    next_task_name,
)
from modelcheck.lang.intrinsics import handle_observer

if TYPE_CHECKING:
    # The stubs call the other's methods abstract, so mypy would reject `EventLoop()` in a spec.
    from asyncio import BaseEventLoop as _Loop
else:
    from asyncio import AbstractEventLoop as _Loop

_T = TypeVar("_T")

_NEVER_RETRIEVED = "Future exception was never retrieved"


class _Future(asyncio.Future[_T]):
    def __hash__(self) -> int:
        return 0  # An address would give a set another order in each run of a path.

    def cancel(self, msg: object = None) -> bool:
        loop: Any = self.get_loop()
        if not (self.done() or loop._is_stepping or loop._cancelling_tasks):  # noqa: SLF001
            loop._expects_cancellations = True  # noqa: SLF001
        return super().cancel(msg)

    def set_exception(self, exception: type | BaseException) -> None:
        super().set_exception(exception)
        loop: Any = self.get_loop()
        loop._failures.append(weakref.ref(self))  # noqa: SLF001


class _Task(asyncio.Task[_T]):
    number: int
    """The least number that no other unfinished task of its loop had at its creation."""
    is_watched: bool = False
    """Whether any exception of the task is an error of the step."""
    is_specs_own: bool = False
    """Whether the spec has created it with `create_task`, and so may keep it to look at."""
    _is_stray: bool = False
    """Whether a cancellation that was not meant for it has ended it, and nobody has noticed."""

    def __hash__(self) -> int:
        return self.number

    def cancel(self, msg: object = None) -> bool:
        loop: Any = self.get_loop()
        loop._cancelling_tasks += 1  # noqa: SLF001
        try:
            return super().cancel(msg)
        finally:
            loop._cancelling_tasks -= 1  # noqa: SLF001

    def cancelled(self) -> bool:
        # `gather` asks this, and then makes an exception of its own.  A trace asks it too.
        if self._is_stray and asyncio._get_running_loop() is self.get_loop():  # noqa: SLF001
            self._is_stray = False
        return super().cancelled()

    def __del__(self) -> None:
        if self._is_stray and (error := _unretrieved(self)):
            self.get_loop().call_exception_handler({"message": str(error), "exception": error})
        super().__del__()


def _stray_cancellation(task: Any) -> RuntimeError:  # noqa: ANN401  # it has private methods
    """Return the error for a cancelled task.  Its cause has a traceback only the first time."""
    name = getattr(task.get_coro(), "__qualname__", "a task").rpartition("<locals>.")[2]
    error = RuntimeError(
        f"`{name}` ends with CancelledError, but nobody has cancelled it; `shield` what it shares"
        " with other tasks, or catch the exception"
    )
    error.__cause__ = task._make_cancelled_error()  # noqa: SLF001
    return error


def _unretrieved(future: Any) -> BaseException | None:  # noqa: ANN401  # it has private attributes
    """Return the exception that has ended a future, if nobody has asked for it."""
    if getattr(future, "_is_stray", False):
        error = _stray_cancellation(future)
        return error if getattr(error.__cause__, "__traceback__", None) else None
    return future._exception if future._log_traceback else None  # noqa: SLF001


def _awaits_retrieval(future: object) -> bool:
    """Return whether the program's future may still give an error, as `_unretrieved` decides."""
    keeps_error = getattr(future, "_log_traceback", False) or getattr(future, "_is_stray", False)
    return keeps_error and not getattr(future, "is_specs_own", False)


def _is_signal(error: BaseException) -> bool:
    """Return whether an exception is a false `require`, a refusal or a limit of the checker."""
    is_ordinary = isinstance(error, (Exception, asyncio.CancelledError))
    return isinstance(error, Disabled) or not is_ordinary


def _only_forgets(callback: object) -> bool:
    """Return whether a callback is like `tasks.discard`, which does not look at its task."""
    return isinstance(callback, BuiltinMethodType) and isinstance(callback.__self__, Collection)


def _remove_nothing(*_arguments: object) -> bool:
    return False


def _refused(
    name: str, instead: str, effect: str = "block, or use the network or a thread"
) -> Callable[..., NoReturn]:
    def refuse(*_arguments: object, **_options: object) -> NoReturn:
        message = f"`loop.{name}` would {effect}; {instead}"
        raise BlockingCall(message)

    return refuse


class EventLoop(_Loop):
    """An event loop for a field of a spec. Within `with loop:`, it is the running loop.

    Use `with loop:` for a constructor that asks for the running loop. Callbacks and timers run in
    asyncio's own order. An action may cancel a task, or complete a future from `create_future`.

    An exception that asyncio would only log is an evaluation error: one in a callback, or in a task
    or future that nobody asks for it. So is a `CancelledError` that ends a task which nobody has
    cancelled, unless an action has cancelled a future. A handler from `set_exception_handler` gets
    these exceptions instead. An exception in a task from `start` is always an error.

    A method that needs the network or a thread, such as `create_connection` or `run_in_executor`,
    is an evaluation error: override it in a subclass. So is a plain socket that connects, a name
    lookup, and from Python 3.13 `time.sleep`. Other blocking calls, such as a read from an open
    socket or a file, really run, once for each path. Patch them, and any clock or randomness.

    A state that holds a task, a coroutine, a generator or a context is rebuilt by running its
    steps. Such a check finds violations of invariants, deadlocks, exceptions and covers of single
    states, but never says `holds`. A `timeout` action is taken only if no ordinary action is
    enabled.

    A trace names the task of each step, with the lines from and to which it ran. `--show loop`
    lists the loop's own `tasks`, `ready` callbacks and `timers`.

    Install a large library in the environment. In the spec's folder it is rewritten and analysed
    like the spec, which takes longer.
    """

    slow_callback_duration = 0.1
    _IGNORED_BY_KEYS = ("_failures",)
    """The key of a path omits `_IGNORED_BY_KEYS`.  A state that is copied has all attributes, so
    none may count steps or tasks."""
    _OMITTED_BY_TRACES = frozenset(
        {"_patience", "_defers_input", "_horizon", "_holds_back_input", "_is_input", "_is_stepping"}
        | {"_cancelling_tasks", "_expects_cancellations", "_logged", "_failures"}
        | {"_task_factory", "_exception_handler", "_debug"}
    )
    """Saved traces of copied states lack `_OMITTED_BY_TRACES`, and a replay compares states."""

    def __init__(
        self, *, now: float = 0.0, patience: float = math.inf, defers_input: bool = False
    ) -> None:
        """Begin with nothing to run.

        `now` is the first time of the clock. A real clock is far from 0.

        `advance()` stops `patience` seconds after the last action that did anything but run the
        loop. So a periodic timer ends, and a caller that hangs beside it is a deadlock.

        With `defers_input`, only actions that run the loop are enabled within an iteration. The
        others wait for a point at which asyncio delivers I/O.

        The last two need the loop to be a field or an attribute, and not an item of a collection.
        """
        self.tasks: dict[int, asyncio.Task[Any]] = {}
        """The unfinished tasks, by number."""
        self.ready: deque[asyncio.Handle] = deque()
        """The callbacks that can run, in order."""
        self.timers: list[asyncio.TimerHandle] = []
        """The callbacks that wait for a time, earliest first."""
        self.now = float(now)
        self._patience, self._defers_input = patience, defers_input
        self._horizon = self.now + patience
        """The latest deadline to which `advance()` moves."""
        self._left_in_iteration = 0
        self._holds_back_input = False
        self._is_stepping = False
        self._cancelling_tasks = 0
        """The number of running calls of `Task.cancel`, which also cancel what a task awaits."""
        self._expects_cancellations = False
        """Whether an action has cancelled a future, which may end any task."""
        self._logged: list[BaseException] = []
        """What asyncio would have logged.  A report may come from `__del__`, which cannot raise."""
        self._failures: list[weakref.ref[Any]] = []
        """The tasks and futures that have ended with an error, which nobody had asked for."""
        self._is_input = False
        """Whether the action within `_around_action` has not run the loop so far."""
        self._task_factory: Any = None
        self._exception_handler: Any = None
        self._debug = False
        self._outer: list[tuple[asyncio.AbstractEventLoop | None, tuple[Any, Any]]] = []
        """The running loop and the hooks of asynchronous generators, before each `with`."""

    # What a spec calls

    def __enter__(self) -> Self:
        """Become the running loop."""
        install_audit_hook()
        self._outer.append((asyncio._get_running_loop(), sys.get_asyncgen_hooks()))  # noqa: SLF001  # meant for loops
        asyncio._set_running_loop(self)  # noqa: SLF001
        sys.set_asyncgen_hooks(None, self._close_later)
        return self

    def __exit__(self, *_: object) -> None:
        """Restore the loop that was running before."""
        loop, hooks = self._outer.pop()
        asyncio._set_running_loop(loop)  # noqa: SLF001
        sys.set_asyncgen_hooks(*hooks)

    def _close_later(self, abandoned: AsyncGenerator[Any, Any]) -> None:
        """Run a generator's `finally` in a task of its own, as asyncio does, since it may await."""
        self.call_soon(self.create_task, abandoned.aclose())

    def start(self, coroutine: Coroutine[Any, Any, _T]) -> asyncio.Task[_T]:
        """Like `create_task`, but if the task raises, so does the `step` that runs it."""
        # A factory's tasks would have an address for a hash, or run at once.
        task: Any = (self._new_task if self._task_factory else self.create_task)(coroutine)
        task.is_watched = True
        return task

    def step(self) -> None:
        """Run the first ready callback, such as a task up to its next suspension.

        Raises: `Disabled` if there is none; what a task from `start` raises, or asyncio would log.
        """
        if not self.ready:
            raise Disabled
        self._is_input = False
        self._left_in_iteration = (self._left_in_iteration or len(self.ready)) - 1
        was_timer = isinstance(self.ready[0], asyncio.TimerHandle)
        self._run_first_callback()
        self._release_due_timers()
        # asyncio delivers I/O after the callbacks that were ready, and before the due timers.
        self._holds_back_input = (
            self._defers_input
            and self._left_in_iteration > 0
            and (was_timer or not isinstance(self.ready[0], asyncio.TimerHandle))
        )
        for number in [number for number, task in self.tasks.items() if task.done()]:
            self._check_outcome(self.tasks.pop(number))
        if self._failures:
            self._count_unretrieved()  # It also forgets the others.
        if self._logged:
            raise self._logged.pop(0)

    def _run_first_callback(self) -> None:
        handle = self.ready.popleft()
        if not handle.cancelled():
            self._is_stepping = True
            try:
                with self, handle_observer.get()(handle):
                    handle._run()  # noqa: SLF001  # as every loop does
            finally:
                self._is_stepping = False

    def _check_outcome(self, task: Any) -> None:  # noqa: ANN401  # a factory may make any class
        """Raise what a finished task cannot keep for whoever awaits it."""
        is_watched = getattr(task, "is_watched", False)
        if not task.cancelled():
            error = task._exception  # noqa: SLF001  # `exception()` would count as asking for it.
            if error is not None and (is_watched or _is_signal(error)):
                raise task.exception()
        elif not (task.cancelling() or self._expects_cancellations):
            if is_watched:
                raise _stray_cancellation(task)
            handles = cast("deque[Any]", self.ready)
            told = (each._callback for each in handles if task in (each._args or ()))  # noqa: SLF001
            task._is_stray = all(map(_only_forgets, told))  # noqa: SLF001
        if _awaits_retrieval(task):
            self._failures.append(weakref.ref(task))

    def settle(self) -> None:
        """Call `step` until no callback is ready."""
        while self.ready:
            self.step()

    def advance(self, seconds: float | None = None) -> None:
        """Let `seconds` pass; by default, move the clock to the earliest deadline.

        Raises: `Disabled` if there is no finite deadline within the loop's `patience`.
        """
        if seconds is None:
            deadline = self.timers[0].when() if self.timers else math.inf
            if deadline == math.inf or deadline > self._horizon:
                raise Disabled
            self.now = max(self.now, deadline)
        elif 0 <= seconds < math.inf:
            self.now += seconds
            self._renew_patience()
        else:
            message = f"`advance` takes a finite time that is not negative, but got {seconds}"
            raise ValueError(message)
        self._is_input = False
        self._release_due_timers()

    def raise_unretrieved(self) -> None:
        """Raise an exception that a task or future still keeps, and that nobody has asked for.

        asyncio logs it when the program ends. So a check calls this where no action is enabled.
        """
        # A future may be anywhere, even in a cycle of garbage.  A check keeps the collector off,
        # so that all its objects are in the youngest generation.
        objects = gc.get_objects(None if gc.isenabled() else 0)
        futures = [each for each in objects if issubclass(type(each), asyncio.Future)]
        errors = (
            _unretrieved(future)
            for future in futures
            if future._loop is self and _awaits_retrieval(future)  # noqa: SLF001
        )
        for error in [*errors]:
            if error is not None:
                self.call_exception_handler({"message": _NEVER_RETRIEVED, "exception": error})
        if self._logged:
            raise self._logged.pop(0)

    def _count_unretrieved(self) -> int:
        """Count the exceptions that await retrieval.  A key misses those in a cycle of garbage."""
        self._failures = [each for each in self._failures if _awaits_retrieval(each())]
        return len(self._failures)

    @contextmanager
    def _around_action(self) -> Generator[None]:
        """Apply the options to an action that is input: one that does not run the loop."""
        self._is_input, is_held_back = True, self._holds_back_input
        try:
            yield
        finally:
            is_input, self._is_input = self._is_input, False
            if is_held_back and is_input:
                raise Disabled
        if is_input:
            self._renew_patience()

    def _renew_patience(self) -> None:
        if not self._is_stepping:
            self._horizon = self.now + self._patience

    def _release_due_timers(self) -> None:
        while not self._left_in_iteration and self.timers and self.timers[0].when() <= self.now:
            self.ready.append(self.timers.pop(0))

    # What asyncio calls

    def call_soon(
        self, callback: Callable[..., object], *args: object, context: Context | None = None
    ) -> asyncio.Handle:
        """Append a callback to the ready queue."""
        if not (self._is_stepping or self._cancelling_tasks) and args:
            # A plain future does not tell its loop of a cancellation, but wakes those who wait.
            self._expects_cancellations |= type(args[0]) is asyncio.Future and args[0].cancelled()
        self._renew_patience()
        handle = asyncio.Handle(callback, args, self, context)
        self.ready.append(handle)
        return handle

    call_soon_threadsafe = call_soon

    def call_at(
        self,
        when: float,
        callback: Callable[..., object],
        *args: object,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        """Add a timer for the time `when`."""
        timer = asyncio.TimerHandle(when, callback, args, self, context)
        self.timers = sorted([*self.timers, timer], key=asyncio.TimerHandle.when)
        return timer

    def call_later(
        self,
        delay: float,
        callback: Callable[..., object],
        *args: object,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        """Add a timer for `delay` seconds from now."""
        return self.call_at(self.now + delay, callback, *args, context=context)

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        """Drop a timer.  `TimerHandle.cancel` calls the `_timer_handle_cancelled` of its loop."""
        self.timers = [timer for timer in self.timers if timer is not handle]

    def create_future(self) -> asyncio.Future[Any]:
        """Return a pending future, which an action may complete."""
        return _Future(loop=self)

    # pyrefly: ignore[bad-override]  # The options vary by version.
    def create_task(self, coro: Coroutine[Any, Any, _T], **options: Any) -> asyncio.Task[_T]:  # noqa: ANN401  # they vary by version
        """Schedule a coroutine.  As in asyncio, the task keeps its exception for who awaits it."""
        is_eager = self._task_factory is getattr(asyncio, "eager_task_factory", NotImplemented)
        if self._task_factory is not None and not is_eager:
            task = asyncio.BaseEventLoop.create_task(self, coro, **options)
            self.tasks[self._free_number()] = task
            return task
        is_running = asyncio._get_running_loop() is self  # noqa: SLF001
        if is_eager and is_running and options.get("eager_start") is None:
            options["eager_start"] = True
        task = self._new_task(coro, **options)
        if not is_running and is_called_by_spec():
            task.is_specs_own = True
        return task

    def _new_task(self, coroutine: Coroutine[Any, Any, _T], **options: Any) -> _Task[_T]:  # noqa: ANN401  # they vary by version
        if not asyncio.iscoroutine(coroutine):
            message = f"a coroutine was expected, got {coroutine!r}"
            raise TypeError(message)
        if options.get("name") is None:
            options["name"] = next_task_name()
        # The constructor hashes the task, and an eager one may already create others.
        task = _Task.__new__(_Task)
        task.number = self._free_number()
        self.tasks[task.number] = task
        task.__init__(coroutine, loop=self, **options)
        return task

    def _free_number(self) -> int:
        return next(number for number in count() if number not in self.tasks)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Pass a report to the handler from `set_exception_handler`, or to the default one."""
        if "exception" in context and _is_signal(context["exception"]):
            self.default_exception_handler(context)
        else:
            asyncio.BaseEventLoop.call_exception_handler(self, context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """Have `step` raise the exception of a report, which asyncio would log."""
        if isinstance(context.get("exception"), BaseException):
            self._logged.append(context["exception"])

    get_exception_handler = asyncio.BaseEventLoop.get_exception_handler
    set_exception_handler = asyncio.BaseEventLoop.set_exception_handler
    get_task_factory = asyncio.BaseEventLoop.get_task_factory
    set_task_factory = asyncio.BaseEventLoop.set_task_factory
    get_debug = asyncio.BaseEventLoop.get_debug

    def set_debug(self, enabled: bool) -> None:
        """Switch asyncio's debug mode, which slows a check."""
        self._debug = enabled

    def set_default_executor(self, executor: object) -> None:
        """Do nothing, since `run_in_executor` is refused."""

    def _check_closed(self) -> None:
        """Do nothing.  `BaseEventLoop.create_task` calls the `_check_closed` of its loop."""

    def time(self) -> float:
        """Return `now`, which only `advance` changes."""
        return self.now

    def is_running(self) -> bool:
        """Return `True`."""
        return True

    def is_closed(self) -> bool:
        """Return `False`."""
        return False

    run_forever = _refused("run_forever", "call `step` in an action")
    run_until_complete = _refused("run_until_complete", "call `start`, and `step` in an action")


_IO_METHODS = (
    *("run_in_executor", "getaddrinfo", "getnameinfo", "sendfile", "start_tls"),
    *("create_connection", "create_server", "create_unix_connection", "create_unix_server"),
    *("create_datagram_endpoint", "connect_accepted_socket", "connect_read_pipe"),
    *("connect_write_pipe", "subprocess_exec", "subprocess_shell", "add_signal_handler"),
    *("add_reader", "add_writer", "sock_accept", "sock_connect", "sock_recv", "sock_recv_into"),
    *("sock_recvfrom", "sock_recvfrom_into", "sock_sendall", "sock_sendfile", "sock_sendto"),
)
_IO_HINT = "override it in a subclass of `EventLoop`, with a future that an action completes"
for _name in _IO_METHODS:
    setattr(EventLoop, _name, _refused(_name, _IO_HINT))
for _name in ("stop", "close", "shutdown_asyncgens", "shutdown_default_executor"):
    setattr(EventLoop, _name, _refused(_name, "override it in a subclass", "end the loop"))
for _name in ("remove_reader", "remove_writer", "remove_signal_handler"):
    setattr(EventLoop, _name, _remove_nothing)
