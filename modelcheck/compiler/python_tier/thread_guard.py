"""Refuse a step that needs a second thread (MC414), and notice code that is written for threads.

A check runs each step to its end on one thread, and has no scheduler for others.  So:

- A step that waits for a lock waits forever.  Locks are written in C, and neither an audit event
  nor a profile function tells whether one blocks.  So the watchdog interrupts a step while the
  process is idle, and `_Call.on_idle` looks at the instruction at which it stands.
- A thread that outlives its step works on a state that the search has left, which may then look
  like a deadlock.  A profile function sees each `Thread.start` and `submit`.  The step must wait
  for that work afterwards: whether it would have ended in time anyway is a race.
- Code with a lock expects other threads to run within its calls, which the search never tries.
  `StepControl.thread_use` says so, for the `untested` row of the report.

Profiling is slow.  It is on only if the user's code names a way to start a thread, or once a thread
has been seen.  So a library may start one thread for its housekeeping, while one that belongs to a
step is refused when that step runs again, as it does before a deadlock is reported.

Tests: `tests/verdicts/test_threads.py`.
"""

from __future__ import annotations

import ast
import dis
import gc
import operator
import queue
import threading
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import takewhile
from traceback import walk_stack
from types import FrameType, FunctionType, ModuleType
from typing import Final

from modelcheck.compiler.python_tier.effects import last_name
from modelcheck.compiler.python_tier.frame_inspection import SourceIndex, value_of, variables
from modelcheck.compiler.python_tier.input_reads import package_of
from modelcheck.compiler.python_tier.installed_sources import imported_packages
from modelcheck.host.watchdog import IDLE_OBSERVERS, POLL_INTERVAL_S
from modelcheck.lang.order import is_a
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax.traversal import of_type, walk
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.tier_runtime.control import NeedsThread, StepControl
from modelcheck.tier_runtime.description import OUTPUT_PACKAGES
from modelcheck.tier_runtime.profilers import profiling
from modelcheck.tier_runtime.structure import PyObject

MAX_WAIT_S: Final = 3.0
"""How long the waits of one step may take together.  A shorter timeout just expires."""
_EXIT_WAIT_S: Final = 1.0
"""How long a thread may take to end, after it has given its result."""
_FIRST_SAMPLES: Final = 16
"""The state is searched for locks after this many calls, and then after each power of two."""

_PACKAGES: Final = frozenset({"threading", "queue", "concurrent"})
_LOCKS: Final = (type(threading.Lock()), type(threading.RLock()), queue.SimpleQueue)
"""All other means of synchronisation contain one of these."""
_LOCK_MAKERS: Final = {
    name: getattr(module, name)
    for module, names in (
        (threading, ("Lock", "RLock", "Condition", "Event", "Semaphore", "BoundedSemaphore")),
        (queue, ("Queue", "LifoQueue", "PriorityQueue", "SimpleQueue")),
    )
    for name in names
}
_STARTERS: Final = frozenset({"Thread", "Timer", "ThreadPoolExecutor", "to_thread"})
_BLOCKING_METHODS: Final = {
    **dict.fromkeys(("acquire", "__enter__"), "Lock.acquire"),
    "get": "SimpleQueue.get",
}
"""The methods in C that wait for a thread."""
_WAITS: Final = frozenset({"join", "wait", "result", "exception", "is_alive", "done", "cancel"})
"""The functions of `_PACKAGES` by which a step awaits or ends its own work."""
_WAITS_IN_C: Final = frozenset({"sleep", "lock.acquire", "SimpleQueue.get"})
_NOT_STATE: Final = (type, ModuleType, FunctionType, FrameType)
_NOT_CHECKED: Final = frozenset({*OUTPUT_PACKAGES, "modelcheck", "unittest", "importlib"})

_WAIT_HINT: Final = (
    "`require` in the action what lets this call return at once, or model the wait in a `@process`"
    " with the `Lock`, `Condition` or `Queue` of `modelcheck.components`"
)
_START_HINT: Final = (
    "wait for the thread within the step, or `patch` the call with a function that stores the"
    " work, and do that work in an action of its own"
)


def guard_threads(modules: Sequence[UserModule], control: StepControl, *, by_paths: bool) -> None:
    """Put a guard around `control.call`, unless the user's `modules` cannot reach a thread.

    Requires: the guard for inputs is installed, as it is whenever they import unknown code.
    """
    nodes = walk(*(module.tree for module in modules))
    imports_threads = not _PACKAGES.isdisjoint(imported_packages(nodes).values())
    if by_paths or imports_threads or control.call is not operator.call:
        # A search by paths accepts any input, since it replays its traces.
        inner = operator.call if by_paths else control.call
        control.call = partial(ThreadGuard(modules, control).call, inner)


class ThreadGuard:
    """Watches all code that a spec runs.  `modules` are the user's, which errors point into."""

    def __init__(self, modules: Sequence[UserModule], control: StepControl) -> None:
        self._modules, self._control = modules, control
        self._files = {module.namespace.get("__file__"): module.source for module in modules}
        self.index = SourceIndex()
        self._call_count = 0
        self._is_profiling = False
        for module in modules:
            for call in of_type(walk(module.tree), ast.Call):
                self._is_profiling |= last_name(call) in _STARTERS
                # The source also shows a lock that is made late, or lives only within a call.
                maker = _LOCK_MAKERS.get(last_name(call))
                if maker is not None and value_of(call.func, module.namespace) is maker:
                    self.note_use(f"uses `{ast.unparse(call.func)}`", module.source.span(call))

    def note_use(self, what: str, span: Span) -> None:
        """Record the first evidence that the code is written for threads."""
        self._control.thread_use = self._control.thread_use or (what, span)

    def call(
        self, inner: Callable[..., PyObject], function: PyObject, /, *arguments: PyObject
    ) -> PyObject:
        """Return `inner(function, *arguments)`.  Raises: what it raises; `NeedsThread`."""
        running, thread_count = _Call(self), threading.active_count()
        outer_count = len(IDLE_OBSERVERS)
        try:
            IDLE_OBSERVERS.append(running.on_idle)
            if self._is_profiling or thread_count > 1:
                with profiling(running.profiler()):
                    result = inner(function, *arguments)
            else:
                result = inner(function, *arguments)
        finally:
            del IDLE_OBSERVERS[outer_count:]  # The exception of a limit may come at any call.
            if running.refusal is not None:  # even if the code has caught it
                raise running.refusal
        running.check_work()
        if threading.active_count() > thread_count:
            self._is_profiling = True
            self.note_use("starts a thread", NO_SPAN)
        if arguments and self._control.thread_use is None:
            self._look_for_locks(arguments)
        return result

    def _look_for_locks(self, roots: Sequence[object]) -> None:
        """Notice the lock of a library's object, in a sample of the states or in a global."""
        self._call_count += 1
        if self._call_count == 1:
            roots = [*roots, *(obj for module in self._modules for obj in _globals(module))]
        is_sampled = self._call_count <= _FIRST_SAMPLES or self._call_count.bit_count() == 1
        if is_sampled and _reaches_lock(roots):
            self.note_use("uses a `threading` lock", NO_SPAN)

    def user_line(self, frame: FrameType) -> Span | None:
        """Return the innermost line of the user's code on a stack."""
        for caller, line in walk_stack(frame):
            if source := self._files.get(caller.f_code.co_filename):
                return source.line_span(line)
        return None


class _Call:
    """What one step or claim has done with threads."""

    def __init__(self, guard: ThreadGuard) -> None:
        self._guard = guard
        self._waited_s = 0.0
        self._work: list[tuple[Callable[[], bool], NeedsThread]] = []
        """For each thread or job, a function that says whether it has ended, and the error."""
        self._has_waited = False
        """Whether the step has waited since it last started work."""
        self.refusal: NeedsThread | None = None

    def on_idle(self, frame: FrameType) -> None:
        """Count a poll of the watchdog if `frame` waits for a thread.  Raises: `NeedsThread`."""
        if (name := _blocked_call(frame, self._guard.index)) is None:
            return
        self._waited_s += POLL_INTERVAL_S
        if self._waited_s > MAX_WAIT_S:
            problem = f"waits in `{name}` for another thread, but none runs during a step"
            span = self._guard.user_line(frame)
            self.refusal = self.refusal or NeedsThread(problem, _WAIT_HINT, span)
            raise self.refusal

    def profiler(self) -> Callable[[FrameType, str, PyObject], None]:
        """Return a profile function.  Only a plain function stays active beside another one."""

        def profile(frame: FrameType, event: str, value: PyObject) -> None:
            if event == "return" and frame.f_code.co_name in {"start", "submit"}:
                self._note_work(frame, value)
            elif self._work and event == "c_call":
                self._has_waited |= value.__qualname__ in _WAITS_IN_C
            elif self._work and package_of(frame) in _PACKAGES:
                self._has_waited |= frame.f_code.co_name in _WAITS or package_of(frame) == "queue"

        return profile

    def _note_work(self, frame: FrameType, result: PyObject) -> None:
        """Record a call of `Thread.start` or `Executor.submit` that is returning."""
        is_job = result is not None  # `start` returns nothing, and nor does a `submit` that raises.
        if package_of(frame) != ("concurrent" if is_job else "threading"):
            return
        stack = (caller for caller, _ in walk_stack(frame.f_back))
        callers = [*takewhile(lambda caller: caller.f_code is not ThreadGuard.call.__code__, stack)]
        is_import = any(caller.f_code.co_name == "<module>" for caller in callers)
        # A pool's own threads may stay, since they are idle once its futures are done.
        if is_import or (not is_job and package_of(callers[0]) == "concurrent"):
            return
        span = self._guard.user_line(frame)
        self._guard.note_use("starts a thread", span or NO_SPAN)
        if is_job:
            problem, has_ended = "hands work to a thread pool", result.done
        else:
            problem, has_ended = "starts a thread", partial(_has_ended, frame.f_locals["self"])
        error = NeedsThread(f"{problem}, and ends without waiting for it", _START_HINT, span)
        self._work.append((has_ended, error))
        self._has_waited = False

    def check_work(self) -> None:
        """Raise `NeedsThread` unless the step has seen all its work to the end."""
        for has_ended, error in reversed(self._work):
            if not (self._has_waited and has_ended()):
                raise error


def _has_ended(thread: threading.Thread) -> bool:
    if thread.is_alive():  # It cannot be joined if it has failed to start.
        thread.join(_EXIT_WAIT_S)
    return not thread.is_alive()


def _blocked_call(frame: FrameType, index: SourceIndex) -> str | None:
    """Return the name of the call in which an idle frame waits for a thread, if it does."""
    name = None
    for caller, _ in walk_stack(frame):
        if package_of(caller) not in _PACKAGES:
            break
        name = caller.f_code.co_qualname
    if name is not None:
        return name
    # No `__enter__` in C blocks but that of a lock.  From 3.14, an ordinary instruction calls it.
    done = [op.opname for op in dis.get_instructions(frame.f_code) if op.offset <= frame.f_lasti]
    if done[-1:] == ["BEFORE_WITH"] or done[-2:-1] == ["LOAD_SPECIAL"]:
        return _BLOCKING_METHODS["__enter__"]
    if (call := index.running_call(frame)) is None:
        return None
    callee = value_of(call.func, variables(frame))
    return _BLOCKING_METHODS.get(getattr(callee, "__name__", last_name(call)))


def _globals(module: UserModule) -> list[object]:
    return [obj for name, obj in module.namespace.items() if not name.startswith("__")]


def _reaches_lock(roots: Iterable[object]) -> bool:
    """Return whether objects hold a lock, other than through code, a logger or the checker."""
    pending, seen = [*roots], set[int]()
    for obj in pending:  # grows during iteration
        if is_a(obj, _LOCKS):
            return True
        package = str(type(obj).__module__).partition(".")[0]
        if not (id(obj) in seen or is_a(obj, _NOT_STATE) or package in _NOT_CHECKED):
            seen.add(id(obj))
            pending += gc.get_referents(obj)
    return False
