"""Record what an event loop runs in each step of a trace, and which objects the step changes.

The loop runs each handle within `Recorder._observe`.  What is done to a task is found by comparing
the tasks before and after each handle: one that is new has been started, one with more requests for
cancellation has been cancelled, and one whose future is now done has been woken.

The run may be the one that confirms a violation, so recording must not change it.  It retrieves no
task's exception, and keeps no object alive unless it is told to.
"""

from __future__ import annotations

import asyncio
import inspect
import os
import weakref
from collections import Counter
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from types import FrameType
from typing import TYPE_CHECKING, Final

from modelcheck.engines.python.call_stack import call_stack, frame_place, is_user_code
from modelcheck.engines.python.paths.display import (
    Display,
    TrackedDisplay,
    all_frames,
    short_name,
)
from modelcheck.engines.python.value_conversion import format_exception
from modelcheck.ir.values import format_value
from modelcheck.lang.intrinsics import handle_observer
from modelcheck.lang.order import class_of, is_a
from modelcheck.semantics.loop_activity import Effect, LoopActivity, Turn, Wait
from modelcheck.semantics.trace import State, TrackedStates
from modelcheck.source.explanation_faults import optional_explanation
from modelcheck.tier_runtime.module_places import Place
from modelcheck.tier_runtime.structure import PyObject

if TYPE_CHECKING:
    from modelcheck.engines.python.paths.runs import Run

_RESUMING_METHODS: Final = frozenset({"", "task_wakeup", "__step", "__wakeup"})
"""The names of a task's methods that run it, unlike `cancel`.  The first step in C has no name."""
_SUBJECT: Final = "what the tasks do"


class Recorder:
    """Watches one run.  Call `begin` before each step, and `finish` after it."""

    def __init__(self, run: Run, *, keeps_alive: bool) -> None:
        """Begin to watch.  For `keeps_alive`, see `_Identities`."""
        self._run, self._keeps_alive = run, keeps_alive
        self._names = weakref.WeakKeyDictionary[PyObject, str]()
        self._name_counts = Counter[str]()
        self._status = weakref.WeakKeyDictionary[PyObject, tuple[int, bool]]()
        """How often each task was cancelled, and whether it was blocked, when it was last seen."""
        self._loops: dict[int, PyObject] = {}
        self._turns: list[Turn] = []
        self._before: tuple[_Identities, State, State] | None = None
        run.context.run(handle_observer.set, self._observe)

    def begin(self, *, tracks_objects: bool) -> None:
        """Prepare for a step.  Tracking its objects costs four more displays of the state."""
        if tracks_objects:
            with optional_explanation("the identities of objects"):
                display, identities = self._run.display(), _Identities(self._keeps_alive)
                self._before = identities, *self._tracked_states(display, identities)

    def finish(self) -> tuple[LoopActivity | None, TrackedStates | None]:
        """Return the record of the step, which may have failed."""
        activity = tracked = None
        with optional_explanation(_SUBJECT):
            display = self._run.display()
            self._loops |= {id(loop): loop for loop in display.loops()}
            self._record_action()
            if self._loops:
                unfinished = ((self._name(task), self._wait(task)) for task in self._tasks())
                activity = LoopActivity(tuple(self._turns), tuple(unfinished))
            if self._before is not None:
                identities, before, own_before = self._before
                after, own_after = self._tracked_states(display, identities)
                tracked = TrackedStates((before, after), (own_before, own_after))
        self._loops.clear()
        self._turns.clear()
        self._before = None
        return activity, tracked

    def _tracked_states(self, display: Display, identities: _Identities) -> tuple[State, State]:
        tracked = partial(TrackedDisplay, display, identities.number)
        return tracked(None).state(), tracked(self._name).state()

    # Turns

    @contextmanager
    def _observe(self, handle: PyObject) -> Generator[None]:
        turn = task = None
        with optional_explanation(_SUBJECT):
            self._loops[id(handle._loop)] = handle._loop  # noqa: SLF001  # There is no accessor.
            self._record_action()
            task = _resumed_task(handle)
            turn = _callback_turn(handle) if task is None else self._task_turn(task)
        try:
            yield
        finally:
            if turn is not None:  # pyright: ignore[reportUnnecessaryComparison]
                with optional_explanation(_SUBJECT):
                    turn = replace(turn, effects=self._effects())
                    self._turns.append(turn if task is None else self._with_end(turn, task))

    def _record_action(self) -> None:
        if effects := self._effects():
            self._turns.append(Turn("action", effects=effects))

    def _task_turn(self, task: PyObject) -> Turn:
        waiter, thrown = task._fut_waiter, None  # noqa: SLF001
        if task._must_cancel or (waiter is not None and waiter.cancelled()):  # noqa: SLF001
            thrown = "CancelledError"
        elif waiter is not None:
            thrown = _exception_text(waiter)
        return Turn("task", self._name(task), start=self._wait(task), thrown=thrown)

    def _with_end(self, turn: Turn, task: PyObject) -> Turn:
        if not task.done():
            return replace(turn, end=self._wait(task))
        if task.cancelled():
            return replace(turn, outcome="cancelled")
        exception = _exception_text(task)
        if exception and (stack := call_stack(task._exception)):  # noqa: SLF001
            exception += f" in {stack[-1]}"
        return replace(turn, outcome="raised" if exception else "returned", exception=exception)

    def _effects(self) -> tuple[Effect, ...]:
        """Return what has been done to the tasks since the last call."""
        effects: list[Effect] = []
        for task in self._tasks():
            name, waiter = self._name(task), task._fut_waiter  # noqa: SLF001
            if task not in self._status:
                effects.append(Effect("starts", name, _call_text(task.get_coro())))
            cancels, was_blocked = self._status.get(task, (0, False))
            is_blocked = waiter is not None and not waiter.done()
            if task.cancelling() > cancels:
                effects.append(Effect("cancels", name))
            elif was_blocked and not is_blocked:
                effects.append(Effect("wakes", name))
            self._status[task] = task.cancelling(), is_blocked
        return tuple(effects)

    # Tasks

    def _tasks(self) -> list[PyObject]:
        tasks = (task for loop in self._loops.values() for task in loop.tasks.values())
        return [task for task in tasks if not task.done()]

    def _name(self, task: PyObject) -> str:
        """Return the task's own name, or else that of its coroutine with a serial number."""
        if task not in self._names:
            name = task.get_name()
            is_default = name.startswith("Task-")
            if is_default:
                name = getattr(task.get_coro(), "__name__", "task")
            self._name_counts[name] += 1
            number = self._name_counts[name]
            self._names[task] = f"{name}#{number}" if is_default or number > 1 else name
        return self._names[task]

    def _wait(self, task: PyObject) -> Wait | None:
        """Return where a task is suspended; `None` if it has not begun."""
        coroutine, waiter = task.get_coro(), task._fut_waiter  # noqa: SLF001
        if not getattr(coroutine, "cr_suspended", True):
            return None
        frames = [
            frame for frame in all_frames(coroutine) if frame_place(frame) is not Place.CHECKER
        ]
        own = [*filter(is_user_code, frames)]
        called = frames[frames.index(own[-1]) + 1 :] if own else frames
        shown = [frame for frame in own if frame is own[-1] or frame_place(frame).is_users]
        lines = tuple((_path(frame), frame.f_lineno) for frame in shown)
        within = called[0].f_code.co_qualname if called else None
        if is_a(waiter, asyncio.Task):
            return Wait(lines, within, self._name(waiter))
        return Wait(lines, within, None if called else self._run.display().place(waiter))


def _resumed_task(handle: PyObject) -> PyObject:
    callback = handle._callback  # noqa: SLF001
    owner = getattr(callback, "__self__", None)
    is_task = is_a(owner, asyncio.Task)
    return owner if is_task and getattr(callback, "__name__", "") in _RESUMING_METHODS else None


def _callback_turn(handle: PyObject) -> Turn:
    callback = handle._callback  # noqa: SLF001
    name = short_name(callback.func if is_a(callback, partial) else callback)
    return Turn("timer" if is_a(handle, asyncio.TimerHandle) else "callback", name)


def _exception_text(future: PyObject) -> str | None:
    error = future._exception  # noqa: SLF001  # `exception()` would mark it as retrieved.
    return None if error is None else format_exception(error)


def _call_text(coroutine: PyObject) -> str:
    """Return `Cache.get(key="a")`, with those arguments that are numbers or strings."""
    variables = inspect.getcoroutinelocals(coroutine) if inspect.iscoroutine(coroutine) else {}
    closure = getattr(getattr(coroutine, "cr_code", None), "co_freevars", ())
    arguments = [
        f"{name}={value if type(value) is float else format_value(value)}"
        for name, value in variables.items()
        if type(value) in (bool, int, float, str) and name not in closure
    ]
    if type(variables) is dict:  # Before Python 3.13, the frame keeps this copy of its locals.
        variables.clear()
    name = getattr(coroutine, "__qualname__", class_of(coroutine).__name__)
    return f"{name.rpartition('<locals>.')[2]}({', '.join(arguments)})"


def _path(frame: FrameType) -> str:
    """Return the file of a frame, relative to the current folder if it lies within."""
    return frame.f_code.co_filename.removeprefix(f"{Path.cwd()}{os.sep}")


class _Identities:
    """Numbers the objects of the states before and after a step, so that one object has one number.

    A new object often has the address of a dead one, which a weak reference detects.  A list or a
    dict has none.  It gets a number only with `keeps_alive`, which the code may notice: a task's
    exception, for example, is logged when the list that holds the task is dropped.
    """

    def __init__(self, keeps_alive: bool) -> None:
        self._keeps_alive = keeps_alive
        self._known: dict[int, tuple[int, Callable[[], object]]] = {}
        self._numbers = count()

    def number(self, obj: PyObject) -> int | None:
        known = self._known.get(id(obj))
        if known is None or known[1]() is not obj:
            is_weak = class_of(obj).__weakrefoffset__ != 0
            if not (is_weak or self._keeps_alive):
                return None
            reference = weakref.ref(obj) if is_weak else lambda: obj
            known = self._known[id(obj)] = next(self._numbers), reference
        return known[0]
