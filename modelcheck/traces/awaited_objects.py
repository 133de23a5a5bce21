"""Name the lock, queue or other object for which a process waits, and find who holds it.

The components have no owner in their state, and an object may move between places.  So the steps of
the trace are run again, from the last to the first, to see what each has done to that very object.

Only the last 300 steps are read. If the holders are unknown, as for a semaphore that one process
releases for another, the object is `not free`. A queue is `empty` or `full`, and an event is
`not set`. For an object of the user's class, the report has the step that last changed it.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import islice
from operator import attrgetter, itemgetter
from types import FrameType
from typing import Final, NamedTuple, TypeAlias

from modelcheck.ir.module import Module
from modelcheck.ir.values import format_value
from modelcheck.lang.order import class_of, is_a
from modelcheck.results.state_analysis import Awaited, Holder
from modelcheck.semantics.trace import Step
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces.debugger_setup import DebugCall
from modelcheck.traces.formatter import ObjectFormatter

History: TypeAlias = "Iterable[tuple[int, Step, DebugCall]]"
"""The number, the step and the prepared call of each step of a trace, the last first."""
_Path: TypeAlias = "tuple[Callable[[PyObject], PyObject], ...]"

_MAX_VISITED: Final = 10_000
"""The search for an object gives up after this many others; the state may have cycles."""
_MAX_STEPS: Final = 300
"""The most steps that are run again for one object."""
_CONDITIONS: Final = {
    ("Queue", "get"): "which is empty",
    ("Queue", "put"): "which is full",
    ("Event", "sleep"): "which is not set",
    ("Condition", "sleep"): "which has not notified it",
}
"""Why a bundled component blocks, by its class and the label."""


class _Part(NamedTuple):
    """An object in the state, with the spec's expression for it and the way there."""

    value: PyObject
    name: str
    path: _Path


class _Effect(NamedTuple):
    """What a step has done to an object; `before` is `None` if it has created that."""

    number: int
    step: Step
    before: PyObject
    after: PyObject
    is_released: bool


def describe_awaited(
    module: Module, spec: PyObject, target: PyObject, label: str | None, history: History
) -> Awaited:
    """Describe `target`, a part of the instance `spec`, for which a process waits.

    `label` is that of the `yield` if the false guard is a bundled component's, and else `None`.
    """
    cls, generated = class_of(target), {x for process in module.processes for x in process.fields}
    fields = [field for field in _fields(module, spec) if field.name not in generated]
    named = next((part for part in _parts(fields) if part.value is target), None)
    name = f"a {cls.__name__}" if named is None else named.name
    bundled = (x.__name__ for x in cls.__mro__ if x.__module__ == "modelcheck.components.sync")
    kind = next(bundled, "")
    if label not in (None, "acquire"):
        return Awaited(name, _CONDITIONS.get((kind, label or ""), ""))
    # An object that no field has any more may still be in the locals of a process.
    found = named or next((x for x in _parts(_fields(module, spec)) if x.value is target), None)
    if found is None:
        return Awaited(name)
    if label is None:  # Nothing says what it means to hold an object of the user's own class.
        for effect in _effects(module, found, history, _contents):
            if effect.number and effect.before != effect.after:
                actor = _actor(module, effect.step)
                return Awaited(name, f"last changed by {actor} in step {effect.number}")
        return Awaited(name)
    if kind == "Semaphore":
        holders = _permit_holders(module, [*_effects(module, found, history, attrgetter("free"))])
    else:
        holders = _lock_holders(module, _effects(module, found, history, attrgetter("is_held")))
    return Awaited(name, "which is not free", tuple(holders))


def _fields(module: Module, spec: PyObject) -> list[_Part]:
    names = dict.fromkeys(field.name.partition(".")[0] for field in module.fields)
    return [_Part(getattr(spec, name, None), name, (attrgetter(name),)) for name in names]


def _parts(roots: Iterable[_Part]) -> Iterator[_Part]:
    """Yield `roots` and the objects within them, breadth first."""
    pending, show = [*roots], ObjectFormatter({})
    for part in islice(pending, _MAX_VISITED):  # grows during iteration
        yield part
        owner = part.value
        if is_a(owner, (Mapping, list, tuple, deque)):
            keys = owner if is_a(owner, Mapping) else range(len(owner))
            steps = [(f"[{show(key)}]", itemgetter(key)) for key in keys]
        else:
            names: tuple[str, ...] = (
                *getattr(owner, "__dict__", ()),
                *getattr(owner, "__slots__", ()),
            )
            steps = [(f".{x}", attrgetter(x)) for x in names if not x.startswith("__")]
        for text, get in steps:
            pending.append(_Part(_follow((get,), owner), part.name + text, (*part.path, get)))


def _follow(path: _Path, owner: PyObject) -> PyObject:
    """Return the object at the end of `path`, or `None` if there is none in this state."""
    with suppress(LookupError, AttributeError, TypeError):
        for get in path:
            owner = get(owner)
        return owner
    return None


def _contents(owner: PyObject) -> list[tuple[str, object]]:
    """Return a snapshot of an object that differs whenever a part does: a text elides some."""
    contents, show = list[tuple[str, object]](), ObjectFormatter({})
    for value, name, _ in _parts([_Part(owner, "", ())]):
        contents.append(
            (name, {*map(show, value)} if is_a(value, (set, frozenset)) else show(value))
        )
    return contents


def _effects(
    module: Module, target: _Part, history: History, snapshot: Callable[[PyObject], PyObject]
) -> Iterator[_Effect]:
    """Yield the effects on `target`, back to its creation or as far as it can be followed."""
    cls, path = class_of(target.value), target.path
    released: list[PyObject] = []

    def profile(frame: FrameType, event: str, _: object) -> None:
        if event == "call" and frame.f_code.co_name == "release":
            released.append(frame.f_locals.get("self"))

    for number, step, call in islice(history, _MAX_STEPS):
        parts = _parts(_fields(module, call.instance)) if number else ()
        earlier = [(part, snapshot(part.value)) for part in parts if is_a(part.value, cls)]
        released.clear()
        call.run_quietly(profile)
        value = _follow(path, call.instance)
        if call.state() != step.state or not is_a(value, cls):
            return
        part, before = next((x for x in earlier if x[0].value is value), (None, None))
        yield _Effect(number, step, before, snapshot(value), any(x is value for x in released))
        if part is None:
            return
        path = part.path


def _lock_holders(module: Module, effects: Iterable[_Effect]) -> Iterator[Holder]:
    """Yield who has last taken a lock that is held, if a step has."""
    for effect in effects:
        if effect.number and (effect.is_released or not effect.before):
            yield Holder(_actor(module, effect.step), effect.number)
            return


def _permit_holders(module: Module, effects: list[_Effect]) -> Iterator[Holder]:
    """Yield who has permits; nobody holds those of a semaphore that serves as a signal."""
    if not effects or effects[-1].before is not None:  # Its beginning is unknown.
        return
    permits: dict[str, list[_Effect]] = {}
    for effect in reversed(effects[:-1]):
        own = permits.setdefault(_actor(module, effect.step), [])
        taken = effect.before - effect.after
        if -taken > len(own):  # It releases what it has not taken.
            return
        own[:] = [*own, *[effect] * taken] if taken >= 0 else own[:taken]
    oldest = sorted((own[0] for own in permits.values() if own), key=attrgetter("number"))
    yield from (Holder(_actor(module, effect.step), effect.number) for effect in oldest)


def _actor(module: Module, step: Step) -> str:
    instance = module.acting_instance(step.action, step.arguments)
    if instance is not None:
        return instance.name
    arguments = ", ".join(format_value(value) for _, value in step.arguments)
    return f"{step.action}({arguments})"
