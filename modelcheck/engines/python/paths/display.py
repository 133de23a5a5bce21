"""Show the fields of a live instance as values, and a task by where it waits.

As with object graphs (`tier/graph/places.py`), an object is written out at its *place*, the first
path to it that a breadth-first search from the fields finds, and is `<place>` elsewhere.  Frames
are not entered, so unequal states may look the same.  Nothing that is shown depends on an address.

Saved traces hold the values of `Display`, and a replay compares them, so they must not change.
Reports show the changes between those of `TrackedDisplay` instead.
"""

from __future__ import annotations

import asyncio
import gc
import logging
import re
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from dataclasses import MISSING
from functools import partial
from pathlib import PurePath
from types import (
    AsyncGeneratorType,
    CoroutineType,
    FrameType,
    FunctionType,
    GeneratorType,
    MethodType,
    ModuleType,
)
from typing import Final

from modelcheck.engines.python.paths.identity_hashes import hashes_identity
from modelcheck.engines.python.paths.keys import read_slot, slots_of
from modelcheck.engines.python.value_conversion import format_exception, to_value
from modelcheck.ir import values as val
from modelcheck.ir.values import Value, format_value
from modelcheck.lang.event_loops import is_loop_class
from modelcheck.lang.order import class_of, is_a, is_standard_namespace
from modelcheck.lang.sorts import Sort
from modelcheck.tier_runtime.structure import PyObject

_MAX_DEPTH: Final = 8
"""Objects that are further from a field are shown only by their class."""
_SUSPENDED: Final[Mapping[type, tuple[str, str]]] = {
    CoroutineType: ("cr_frame", "cr_await"),
    GeneratorType: ("gi_frame", "gi_yieldfrom"),
    AsyncGeneratorType: ("ag_frame", "ag_await"),
}
"""The attributes that have the frame, and the object to which it delegates."""
_NOT_ENTERED: Final = (
    *(asyncio.Future, asyncio.Handle, BaseException, logging.Logger),
    *(type, ModuleType, partial, FunctionType, MethodType),
)
_MEMBER: Final = re.compile(r"<member \d+>")
_SEQUENCES: Final = (list, tuple, deque)
_COLLECTIONS: Final = (*_SEQUENCES, dict, set, frozenset)
_AWAIT_WRAPPERS: Final = frozenset(
    {"coroutine_wrapper", "async_generator_asend", "async_generator_athrow"}
)
"""The classes that stand between a frame and the one to which it delegates."""
_BOOKKEEPING: Final[Mapping[type, frozenset[str]]] = {
    cls: frozenset({"_loop", *vars(cls())}) - {*kept}
    for cls, kept in {
        asyncio.Lock: ["_locked"],
        asyncio.Semaphore: ["_value"],
        asyncio.Event: ["_value"],
        asyncio.Condition: ["_lock"],
        asyncio.Queue: ["_queue", "_unfinished_tasks", "_is_shutdown"],
        asyncio.TaskGroup: ["_tasks", "_errors"],
    }.items()
}
"""The attributes that are only bookkeeping, by class.  Those that a subclass adds are not."""


class Display:
    """The places of the objects that `instance` holds in `fields`, which have dotted names."""

    def __init__(self, instance: object, fields: Mapping[str, object]) -> None:
        self.instance, self.fields = instance, fields
        self._places = {id(instance): "self"}
        level = [(f"self.{name}", obj) for name, obj in fields.items()]
        self._kept_alive = [*level]
        for _ in range(_MAX_DEPTH):
            deeper: list[tuple[str, PyObject]] = []
            for place, obj in level:
                if id(obj) not in self._places:
                    self._places[id(obj)] = place
                    deeper += ((place + step, part) for step, part in self._parts(obj).items())
            level = deeper
            self._kept_alive += level

    def objects(self) -> list[PyObject]:
        """Return the objects that are shown, some of them more than once."""
        return [obj for _, obj in self._kept_alive]

    def loops(self) -> list[PyObject]:
        """Return the `EventLoop`s that are shown."""
        return [*{id(obj): obj for obj in self.objects() if is_loop_class(type(obj))}.values()]

    def place(self, obj: PyObject) -> str | None:
        """Return the place of an object without `self.`, if it is shown and is not `None`."""
        place = None if obj is None else self._places.get(id(obj))
        return place and _MEMBER.sub("<member>", place).removeprefix("self.")

    def has_event_loop(self) -> bool:
        """Return whether an event loop is among the objects that are shown."""
        return any(is_a(obj, asyncio.AbstractEventLoop) for obj in self.objects())

    def state(self) -> tuple[Value, ...]:
        """Return the value of each field."""
        return tuple(self.value(obj, f"self.{name}") for name, obj in self.fields.items())

    def value(self, obj: PyObject, place: str = "") -> Value:
        """Return an object as it is shown at `place`; by default, as an argument or a choice."""
        has_own_hash = class_of(obj).__hash__ is not None and not hashes_identity(class_of(obj))
        if has_own_hash or obj is None or is_a(obj, Sort):  # It may be an immutable value.
            with suppress(TypeError, RecursionError):
                return to_value(obj)
        if is_a(obj, (float, bytes)):
            return _atom(repr(obj))
        own_place = self._places.get(id(obj))
        if own_place is not None and own_place != place and class_of(obj) is not tuple:
            return self._identified(obj, _atom(_reference(own_place)), is_reference=True)
        parts = self._parts(obj) if own_place is not None or not place else {}
        values = {step: self.value(part, place + step) for step, part in parts.items()}
        is_compound = values or is_a(obj, _COLLECTIONS)
        shown = self._compound(obj, values) if is_compound else self._leaf(obj)
        return self._identified(obj, shown, is_reference=False)

    def _parts(self, obj: PyObject) -> dict[str, PyObject]:
        return _parts(obj)

    def _identified(self, obj: PyObject, shown: Value, *, is_reference: bool) -> Value:
        return shown

    def _compound(self, obj: PyObject, values: Mapping[str, Value]) -> Value:
        """Return an object, given the values of its `_parts`."""
        items = tuple(values.values())
        if is_a(obj, dict):
            # Distinct keys, such as two pending futures, must not look the same.
            keys = (self.value(key) for key in dict.keys(obj))
            return val.MapValue(zip(keys, items, strict=False))
        if is_a(obj, (set, frozenset)):
            has_lookalikes = len({*items}) < len(items)
            return (
                val.Members(val.sorted_canonically(items)) if has_lookalikes else frozenset(items)
            )
        if is_a(obj, _SEQUENCES):
            return val.make_tuple_value(items) if is_a(obj, tuple) else items
        return val.Record(class_of(obj).__name__, tuple(step[1:] for step in values), items)

    def _leaf(self, obj: PyObject) -> Value:
        """Return an object that is shown without its parts."""
        if is_a(obj, asyncio.Handle):
            return self._callback(obj)
        if is_a(obj, asyncio.Future):
            return self._future(obj)
        if class_of(obj) in _SUSPENDED:
            return val.Record(class_of(obj).__name__, ("at", "within"), _position(obj))
        if is_a(obj, BaseException):
            return _atom(format_exception(obj))
        return _atom(short_name(obj))

    def _callback(self, handle: PyObject) -> Value:
        """Return the task that a handle resumes, or else the name of its function."""
        if handle.cancelled():
            return _atom("cancelled")
        callback = handle._callback  # noqa: SLF001  # There is no accessor.
        owner = getattr(callback, "__self__", None)
        if is_a(handle, asyncio.TimerHandle):
            return _atom(f"{short_name(callback)} at {handle.when()}")
        return self.value(owner) if is_a(owner, asyncio.Task) else _atom(short_name(callback))

    def _future(self, future: PyObject) -> Value:
        """Return a future or a task, without marking its exception as retrieved."""
        if future.cancelled():
            return _atom("cancelled")
        if future.done():
            error = future._exception  # noqa: SLF001
            return _atom("done" if error is None else f"raised {format_exception(error)}")
        if not is_a(future, asyncio.Task):
            return _atom("pending")
        waiter, awaited = future._fut_waiter, "its turn"  # noqa: SLF001
        if waiter is not None and not waiter.done():
            place = self._places.get(id(waiter))
            awaited = "a future" if place is None else _reference(place)
        parts = (*_position(future.get_coro()), _atom(awaited), future.cancelling())
        return val.Record("Task", ("at", "within", "awaits", "cancels"), parts)


class TrackedDisplay(Display):
    """Shows the state of a `display` with each mutable object `Tracked`, if it has an `identity`.

    Given `task_name`, it shows a task only by that name, and omits the bookkeeping of asyncio.
    """

    def __init__(
        self,
        display: Display,
        identity: Callable[[PyObject], int | None],
        task_name: Callable[[PyObject], str] | None,
    ) -> None:
        self._identity, self._task_name = identity, task_name
        super().__init__(display.instance, display.fields)

    def value(self, obj: PyObject, place: str = "") -> Value:
        if self._task_name is not None and is_a(obj, asyncio.Task):
            return _atom(f"<task {self._task_name(obj)}>")
        return super().value(obj, place)

    def _parts(self, obj: PyObject) -> dict[str, PyObject]:
        parts = _parts(obj)
        if is_a(obj, dict):  # The keys follow the values.  They too may change.
            return parts | {f".<member {n}>": key for n, key in enumerate(dict.keys(obj))}
        hidden = _bookkeeping(obj) if self._task_name else ()
        return {selector: part for selector, part in parts.items() if selector[1:] not in hidden}

    def _compound(self, obj: PyObject, values: Mapping[str, Value]) -> Value:
        if not is_a(obj, dict):
            return super()._compound(obj, values)
        items, half = [*values.values()], len(values) // 2
        return val.MapValue(zip(items[half:], items[:half], strict=True))

    def _identified(self, obj: PyObject, shown: Value, *, is_reference: bool) -> Value:
        is_value = is_a(obj, (tuple, frozenset, MethodType))  # Each access makes a new method.
        identity = None if is_value else self._identity(obj)
        if identity is None:
            return shown
        return val.tracked(identity, shown, is_reference=is_reference)


def _parts(obj: PyObject) -> dict[str, PyObject]:
    """Return the items or attributes of an object, by the selector that extends its place."""
    if is_a(obj, dict):
        items = enumerate(dict.items(obj))
        return {
            f"[{format_value(key)}]" if type(key) in {int, str} else f".<{position}>": item
            for position, (key, item) in items
        }
    if is_a(obj, _SEQUENCES):
        return {f"[{position}]": item for position, item in enumerate(obj)}
    if is_a(obj, (set, frozenset)):
        return {f".<member {position}>": member for position, member in enumerate(obj)}
    if is_a(obj, _NOT_ENTERED):
        return {}
    attributes = {slot.__name__: read_slot(slot, obj) for slot in slots_of(class_of(obj).__mro__)}
    with suppress(AttributeError):
        attributes |= object.__getattribute__(obj, "__dict__")
    hidden = "_" if is_a(obj, asyncio.AbstractEventLoop) else "__"
    return {
        f".{name}": part
        for name, part in attributes.items()
        if part is not MISSING and not name.startswith(hidden)
    }


def _bookkeeping(obj: PyObject) -> frozenset[str]:
    """Return the attributes of an object that only say which tasks wait, and for what."""
    if is_loop_class(class_of(obj)):
        return frozenset({"tasks", "ready", "timers"})
    return next((names for cls, names in _BOOKKEEPING.items() if is_a(obj, cls)), frozenset())


def _position(suspended: PyObject) -> tuple[Value, Value]:
    """Return the function and line of the outermost frame, and of the innermost if there are more.

    A frame of the standard library is shown only if the outermost has called it, and no other code.
    """
    frames = [*_frames(suspended)]
    own = [frame for frame in frames[1:] if not is_standard_namespace(frame.f_globals)]
    texts = map(_atom, map(_frame_text, (*frames[:2], *own)))
    outermost = next(texts, None)
    *_, innermost = None, *texts
    return outermost, innermost


def _frame_text(frame: FrameType) -> str:
    """Return `user (spec.py:9)`; or `Lock.acquire`, as the standard library's lines vary."""
    name = frame.f_code.co_qualname.rpartition("<locals>.")[2]
    if is_standard_namespace(frame.f_globals):
        return name
    path = PurePath(frame.f_code.co_filename)
    file = f"{path.parent.name}/{path.name}" if path.name == "__init__.py" else path.name
    return f"{name} ({file}:{frame.f_lineno})"


def _frames(suspended: PyObject) -> Iterator[FrameType]:
    """Yield the frames of a coroutine or a generator, outermost first."""
    while names := _SUSPENDED.get(class_of(suspended)):
        frame, suspended = (getattr(suspended, name) for name in names)
        if frame is not None:
            yield frame


def all_frames(suspended: PyObject) -> Iterator[FrameType]:
    """Like `_frames`, but also enter the generator of an `async for` or of a context manager."""
    while suspended is not None:
        if class_of(suspended).__name__ in _AWAIT_WRAPPERS:
            suspended = gc.get_referents(suspended)[0]
        names = _SUSPENDED.get(class_of(suspended))
        frame, suspended = (getattr(suspended, name) for name in names) if names else (None, None)
        if frame is not None:
            yield frame


def _reference(place: str) -> str:
    """Return `<place>`, without the positions in sets, which may depend on addresses."""
    return f"<{_MEMBER.sub('<member>', place)}>"


def short_name(obj: PyObject) -> str:
    """Return the name of a function or a class, or `a Lock` for any other object."""
    name = getattr(obj, "__qualname__", None) if callable(obj) else None
    return name.rpartition("<locals>.")[2] if type(name) is str else f"a {class_of(obj).__name__}"


def _atom(text: str) -> val.Atom:
    # Atoms are sorted by their index, so it must follow from the text.
    return val.Atom("object", text, int.from_bytes(text.encode(errors="replace")))
