"""An asyncio event loop without I/O or a real clock, which a spec advances one callback at a time.

It schedules as `asyncio.BaseEventLoop` does, so that a trace is a schedule of the real loop.  The
ready queue is first in, first out.  An *iteration* runs the callbacks that are ready at its start,
and timers that are due join the queue between two iterations, in the order of their deadlines.
"""

from __future__ import annotations

import asyncio
import math
import sys
from collections import deque
from collections.abc import AsyncGenerator, Callable, Coroutine
from contextvars import Context
from functools import cache, partial
from itertools import count
from typing import TYPE_CHECKING, Any, NoReturn, Self, TypeVar

from modelcheck.lang import Disabled
from modelcheck.lang.intrinsics import handle_observer

if TYPE_CHECKING:
    # The stubs call the other's methods abstract, so mypy would reject `EventLoop()` in a spec.
    from asyncio import BaseEventLoop as _Loop
else:
    from asyncio import AbstractEventLoop as _Loop

_T = TypeVar("_T")

_BLOCKING_EVENTS = frozenset(
    {"socket.connect", "socket.sendto", "socket.sendmsg", "socket.getaddrinfo"}
    | {"socket.getnameinfo", "socket.gethostbyname", "socket.gethostbyaddr", "time.sleep"}
)
"""The audit events (PEP 578) of calls that bypass the loop.  `time.sleep` has one from 3.13."""


class BlockingCall(BaseException):
    """A step has called a method that needs I/O.  A library's `except Exception` lets it pass."""


class _Future(asyncio.Future[_T]):
    def __hash__(self) -> int:
        return 0  # An address would give a set another order in each run of a path.


class _Task(asyncio.Task[_T]):
    number: int
    """The least number that no other unfinished task of its loop had at its creation."""
    is_watched: bool = False
    """Whether any exception of the task is an error of the step."""

    def __init__(self, number: int, coroutine: Coroutine[Any, Any, _T], **options: Any) -> None:  # noqa: ANN401  # they vary by version
        self.number = number  # The base class hashes the task.
        super().__init__(coroutine, **options)

    def __hash__(self) -> int:
        return self.number


def _refused(name: str, instead: str) -> Callable[..., NoReturn]:
    def refuse(*_arguments: object, **_options: object) -> NoReturn:
        message = f"`loop.{name}` would block, or use the network or a thread; {instead}"
        raise BlockingCall(message)

    return refuse


def _refuse_blocking_event(refused: frozenset[str], event: str, _arguments: object) -> None:
    if event in refused and isinstance(asyncio._get_running_loop(), EventLoop):  # noqa: SLF001
        message = f"`{event}` would block, or use the network; `patch` the function that calls it"
        raise BlockingCall(message)


@cache
def _install_audit_hook() -> None:
    """Add the hook once.  It cannot be removed, so a process that runs no loop goes without it."""
    # The hook keeps its events, since it outlives this module's globals when Python exits.
    sys.addaudithook(partial(_refuse_blocking_event, _BLOCKING_EVENTS))


class EventLoop(_Loop):
    """An event loop for a field of a spec. Within `with loop:`, it is the running loop.

    Use `with loop:` for a constructor that asks for the running loop. Callbacks and timers run in
    asyncio's own order. An exception in a callback, which asyncio would only log, is an evaluation
    error. So is one in a task from `start`, but a task from `create_task` keeps its exception. An
    action may cancel a task, or complete a future from `create_future`.

    A method that needs the network or a thread, such as `create_connection` or `run_in_executor`,
    is an evaluation error: override it in a subclass. So is a plain socket that connects, a name
    lookup, and from Python 3.13 `time.sleep`. Other blocking calls, such as a read from an open
    socket or a file, really run, once for each path. Patch them, and any clock or randomness.

    A state that holds a task, a coroutine, a generator or a context is rebuilt by running its
    steps. Such a check finds violations of invariants, deadlocks, exceptions and covers of single
    states, but never says `holds`. A manifest can therefore expect only violations. A `timeout`
    action is taken only if no ordinary action is enabled.

    A trace names the task of each step, with the lines from and to which it ran. `--show loop`
    lists the loop's own `tasks`, `ready` callbacks and `timers`.

    Install a large library in the environment. In the spec's folder it is rewritten and analysed
    like the spec, which takes longer.
    """

    def __init__(self) -> None:
        """Begin at time 0, with nothing to run."""
        self.tasks: dict[int, _Task[Any]] = {}
        """The unfinished tasks, by number."""
        self.ready: deque[asyncio.Handle] = deque()
        """The callbacks that can run, in order."""
        self.timers: list[asyncio.TimerHandle] = []
        """The callbacks that wait for a time, earliest first."""
        self.now = 0.0
        self._left_in_iteration = 0
        self._outer: list[tuple[asyncio.AbstractEventLoop | None, tuple[Any, Any]]] = []
        """The running loop and the hooks of asynchronous generators, before each `with`."""

    # What a spec calls

    def __enter__(self) -> Self:
        """Become the running loop."""
        _install_audit_hook()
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
        task = self.create_task(coroutine)
        task.is_watched = True
        return task

    def step(self) -> None:
        """Run the first ready callback, such as a task up to its next suspension.

        Raises: `Disabled` if there is none; what the callback, or a task from `start`, raises.
        """
        if not self.ready:
            raise Disabled
        self._left_in_iteration = (self._left_in_iteration or len(self.ready)) - 1
        handle = self.ready.popleft()
        if not handle.cancelled():
            with self, handle_observer.get()(handle):
                handle._run()  # noqa: SLF001  # as every loop does
        self._release_due_timers()
        for task in [task for task in self.tasks.values() if task.done()]:
            del self.tasks[task.number]
            error = None if task.cancelled() else task.exception()
            # Besides a library's errors, a task catches a false `require` and the checker's limits.
            is_signal = isinstance(error, Disabled) or not isinstance(error, Exception)
            if error is not None and (task.is_watched or is_signal):
                raise error

    def settle(self) -> None:
        """Call `step` until no callback is ready."""
        while self.ready:
            self.step()

    def advance(self) -> None:
        """Move the clock to the earliest deadline.  Raises: `Disabled` if none is finite."""
        if not self.timers or self.timers[0].when() == math.inf:
            raise Disabled
        self.now = max(self.now, self.timers[0].when())
        self._release_due_timers()

    def _release_due_timers(self) -> None:
        while not self._left_in_iteration and self.timers and self.timers[0].when() <= self.now:
            self.ready.append(self.timers.pop(0))

    # What asyncio calls

    def call_soon(
        self, callback: Callable[..., object], *args: object, context: Context | None = None
    ) -> asyncio.Handle:
        """Append a callback to the ready queue."""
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
    def create_task(self, coro: Coroutine[Any, Any, _T], **options: Any) -> _Task[_T]:  # noqa: ANN401  # they vary by version
        """Schedule a coroutine.  As in asyncio, the task keeps its exception for who awaits it."""
        number = next(number for number in count() if number not in self.tasks)
        options["name"] = options.get("name") or "task"  # The default has a global counter.
        task = self.tasks[number] = _Task(number, coro, loop=self, **options)
        return task

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Raise the exception of a callback, which asyncio would log.  Ignore other reports."""
        if "handle" in context:
            raise context["exception"]

    def time(self) -> float:
        """Return `now`, which only `advance` changes."""
        return self.now

    def get_task_factory(self) -> None:
        """Return `None`: there is no factory."""

    def get_debug(self) -> bool:
        """Return `False`."""
        return False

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
