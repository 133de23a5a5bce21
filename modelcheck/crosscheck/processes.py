"""Processes as real generators: a step is one `next()`.

The file is executed as written.  Of its expansion only the layout is used, to name what is found in
the suspended frames: the class that stands for a location, and the locals that it saves.  A frame
shows neither its temporaries nor why it is in a `finally`, so copies of a location are one place.

Locations, saved locals and the remaining items of loops are compared like fields, so every
cross-check also tests the pass that turns processes into actions.  It trusts that pass only to say
which locals are live, and whether a process begins at "start".

- Of the copies of a location, only the locals that all of them save are compared.  The walks of
  `prove` and `bmc` take the hidden parts from the IR.  A saved exception is compared only by its
  class.
- A blocked step ends its generator, and is undone by replaying the path.
- `throw` and `cancels=` call `generator.throw`.  `unwinding.py` says where cleanup departs from
  CPython.
- An evaluation error that is reported before cleanup replays if the step raises an exception that
  no enclosing `except` catches, other than one that ends in a bare `raise`.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import make_dataclass
from functools import lru_cache, partial, wraps
from itertools import islice
from types import CodeType, FrameType
from typing import Final, NamedTuple

from modelcheck.crosscheck import rules, unwinding
from modelcheck.crosscheck.values import UNASSIGNED, PartialFrame, PyObject, Undecidable
from modelcheck.lang import Cancelled, action, final, require
from modelcheck.lang.marks import MARK, Role
from modelcheck.lang.processes import (
    ALL_ENDED,
    DONE,
    FAULTS,
    START,
    STOPPED,
    Location,
    ProcessLayout,
    Site,
    Slot,
)

# --- Observe the loops that yield: CPython keeps their iterators on a frame's private stack.


class Loop:
    """The iterable of a running `for`, and the number of items that it has taken."""

    NAME: Final = "__loop__"

    def __init__(self, items: PyObject) -> None:
        self.items, self.count = items, 0

    def __iter__(self) -> Iterator[object]:
        for item in self.items:
            self.count += 1
            yield item


def rewrite(tree: ast.Module) -> ast.Module:
    """Apply the language's rules and `rewrite_generators`, in place."""
    return rewrite_generators(rules.rewrite(tree))


def rewrite_generators(tree: ast.Module) -> ast.Module:
    """Guard the cleanup of generators, and keep each `for` that yields in a local, in place."""
    functions = [x for x in ast.walk(tree) if isinstance(x, ast.FunctionDef) and _yields(x)]
    loops = {node for scope in functions for node in ast.walk(scope) if isinstance(node, ast.For)}
    for function in functions:
        unwinding.rewrite(function)
    for loop in loops:
        if _yields(loop):
            local = ast.Name(_loop_name(loop.lineno, loop.col_offset), ast.Store())
            call = ast.Call(ast.Name(Loop.NAME, ast.Load()), [loop.iter], [])
            loop.iter = ast.copy_location(ast.NamedExpr(local, call), loop.iter)
    return ast.fix_missing_locations(tree)


def _yields(tree: ast.AST) -> bool:
    return any(isinstance(node, ast.Yield | ast.YieldFrom) for node in ast.walk(tree))


def _loop_name(line: int, column: int) -> str:
    return f".for{line}:{column}"  # not an identifier, so no local has this name


def _fork(items: PyObject) -> PyObject:
    """Copy an iterator and those that it wraps, by the pickle protocol, but share collections."""
    if not hasattr(items, "__next__"):
        return items
    create, arguments, *state = items.__reduce__()
    fork = create(*map(_fork, arguments))
    if state and state[0] is not None:
        fork.__setstate__(state[0])
    return fork


def _read_slot(frame: FrameType, slot: Slot) -> object:
    if slot.loop is None:
        return frame.f_locals.get(slot.name, UNASSIGNED)
    loop: Loop | None = frame.f_locals.get(_loop_name(slot.loop.line, slot.loop.column))
    if loop is None:
        return UNASSIGNED
    if slot.kind == "rest":
        taken = 0 if isinstance(loop.items, Iterator) else loop.count
        return tuple(islice(_fork(loop.items), taken, None))
    return loop.count + (loop.items.start if slot.kind == "next" else 0)


def _is_at(frame: FrameType, site: Site) -> bool:
    if frame.f_lineno != site.line:
        return False
    # An instruction has two bytes.  With `-X no_debug_ranges` there are no columns.
    return _columns(frame.f_code)[frame.f_lasti // 2] in {None, site.column}


@lru_cache
def _columns(code: CodeType) -> list[int | None]:
    return [column for _, _, column, _ in code.co_positions()]


class _Place(NamedTuple):
    """The `copies` of a location.  `frame` has the `slots` that can be compared in all of them."""

    copies: list[Location]
    slots: list[Slot]
    frame: type

    def matches(self, label: object, frames: Sequence[FrameType]) -> bool:
        location = self.copies[0]
        has_label = label is None or location.label == label or "{" in location.label  # a template
        is_similar = has_label and len(location.chain) == len(frames)
        return is_similar and all(map(_is_at, frames, location.chain))


def _places(layout: ProcessLayout) -> Iterator[_Place]:
    groups: dict[object, list[Location]] = {}
    for location in layout.locations:
        groups.setdefault((location.label, location.chain), []).append(location)
    for copies in groups.values():
        first, frame = copies[0], copies[0].frame
        shared = (slot for slot in first.slots if all(slot in other.slots for other in copies))
        slots = [slot for slot in shared if slot.kind != "temporary"]
        if len(copies) > 1 or len(slots) < len(first.slots):
            names = [slot.attribute for slot in slots]
            frame = make_dataclass(frame.__name__, names, bases=(PartialFrame,), frozen=True)
        yield _Place(copies, slots, frame)


# --- Instances.


class LiveProcess:
    """One instance of a process, with the methods of its handle.

    `frame` describes where it waits, as the engines do; while it runs, where it has resumed.
    """

    def __init__(
        self,
        name: str,
        places: Sequence[_Place],
        code: set[CodeType],
        create: Callable[[], PyObject],
    ) -> None:
        """Create an instance, which adds the functions in which it waits to `code`."""
        self._name, self._places, self._code, self._create = name, places, code, create
        self._generator: PyObject = None
        self.changes = 0
        """How often the generator was resumed or replaced, which nothing but a replay undoes."""
        self.restart()

    @property
    def has_ended(self) -> bool:
        return self._generator is None

    def at(self, *labels: str) -> bool:
        return self._label in labels

    def local(self, name: str, cls: type) -> object:
        # A real frame keeps its dead locals, so the layout has to say which are live.
        if len({dict(location.queries).get(name) for location in self._copies}) > 1:
            raise Undecidable
        if self._locals.get(name, UNASSIGNED) is UNASSIGNED:
            message = f"`{name}` of `{self._name}` is not live here"
            raise UnboundLocalError(message)
        if not isinstance(value := self._locals[name], cls):
            message = f"`{name}` of `{self._name}` is not of class {cls.__name__}"
            raise TypeError(message)
        return value

    def restart(self) -> None:
        self._replace(self._create(), START)
        if self._places[0].copies[0].chain:
            self.resume()

    def stop(self) -> None:
        self._replace(None, STOPPED)

    def throw(self, error: type[BaseException] | BaseException) -> None:
        if not self.has_ended:
            self.resume(error)

    def resume(self, error: type[BaseException] | BaseException | None = None) -> None:
        """Take one step.  Raises: what the generator raises, which ends it."""
        generator = self._generator
        if generator.gi_frame is None:  # a step has failed, and was not undone
            raise Undecidable
        self.changes += 1
        try:
            label = next(generator) if error is None else generator.throw(error)
        except StopIteration:
            self._replace(None, DONE)
        except Cancelled:
            self.stop()
        else:
            self._observe(label, generator)

    def _replace(self, generator: PyObject, label: str) -> None:
        if self._generator is not None and self._generator.gi_running:
            message = f"`{self._name}` must not restart or stop itself"
            raise RuntimeError(message)
        self.changes += 1
        self._generator = generator
        self._observe(label, None)

    def _observe(self, label: str, generator: PyObject) -> None:
        """Read the location and the locals off the suspended frames."""
        frames: list[FrameType] = []
        while generator is not None:
            frames.append(generator.gi_frame)
            self._code.add(generator.gi_code)
            generator = generator.gi_yieldfrom
        self._label, self._locals, self._copies = label, dict[str, object](), list[Location]()
        self.frame: object = f"{label} (lines {[frame.f_lineno for frame in frames]})"
        self.is_partial = False
        """Whether `frame` lacks something that the engines store."""
        if place := next((x for x in self._places if x.matches(label, frames)), None):
            self._label, self._copies = place.copies[0].label, place.copies
            self.frame = object.__new__(place.frame)  # a debugger would enter `__init__`
            self.is_partial = issubclass(place.frame, PartialFrame)
            for slot in place.slots:
                value = _read_slot(frames[slot.depth], slot)
                object.__setattr__(self.frame, slot.attribute, value)
                self.is_partial |= value is UNASSIGNED
            for name, attribute in place.copies[0].queries:
                if attribute in vars(self.frame):
                    self._locals[name] = getattr(self.frame, attribute)

    def __repr__(self) -> str:
        saved = ", ".join(
            f"{name}={value!r}" for name, value in self._locals.items() if " " not in name
        )
        return f"{self._label}({saved})" if saved else self._label


def _running_instance(handle: PyObject, identifier: tuple[object, ...]) -> LiveProcess:
    instance = handle.get(*identifier) if identifier else handle
    require(instance is not None and not instance.has_ended)
    return instance  # pyright: ignore[reportReturnType]


class LiveProcesses:
    """The processes of a class that is not expanded.  It gains their actions and counters."""

    def __init__(
        self, cls: type, layouts: Sequence[ProcessLayout], cleanup: unwinding.Unwinding
    ) -> None:
        self._code = cleanup.process_code
        self._places = {layout.name: [*_places(layout)] for layout in layouts}
        self.frames = {
            location.frame.__name__: place.frame
            for places in self._places.values()
            for place in places
            for location in place.copies
        }
        """The class as which each frame of the engines is compared."""
        self._definitions: dict[str, PyObject] = {name: getattr(cls, name) for name in self._places}
        self._identifiers = {
            name: None if definition.ids is None else tuple(definition.ids)
            for name, definition in self._definitions.items()
        }
        for layout in layouts:
            for location in layout.locations:
                if location.action is not None:
                    setattr(cls, location.action, self._step(layout.name, location.label))
            for option, fault in FAULTS.items():
                if option in layout.faults or getattr(self._definitions[layout.name], option):
                    setattr(cls, f"{layout.name}_{option}", 0)
                    setattr(cls, f"{layout.name}_{fault}", self._fault(layout.name, option))
        marks = (getattr(getattr(cls, name, None), MARK, None) for name in dir(cls))
        if layouts and not any(getattr(mark, "role", None) is Role.FINAL for mark in marks):

            def have_ended(root: object) -> bool:
                return all(instance.has_ended for instance in self._instances(root))

            setattr(cls, ALL_ENDED, final(have_ended))

    def _step(self, name: str, label: str) -> Callable[..., None]:
        definition = self._definitions[name]

        @action(fair=None if label in definition.unfair else definition.fair)
        @wraps(definition.function)  # for its parameter, and its file
        def step(root: object, *identifier: object) -> None:
            instance = _running_instance(getattr(root, name), identifier)
            require(instance.at(label))
            instance.resume()

        return step

    def _fault(self, name: str, option: str) -> Callable[..., None]:
        definition, counter = self._definitions[name], f"{name}_{option}"

        @action(fault=True)
        @wraps(definition.function)
        def fault(root: object, *identifier: object) -> None:
            instance = _running_instance(getattr(root, name), identifier)
            require(getattr(root, counter) < getattr(definition, option))
            vars(root)[counter] += 1
            cancel = partial(instance.throw, Cancelled)
            {"cancels": cancel, "crashes": instance.stop, "restarts": instance.restart}[option]()

        return fault

    def start(self, root: object) -> None:
        """Give a new instance of the class its handles."""
        for name, places in self._places.items():
            create, ids = partial(self._definitions[name].function, root), self._identifiers[name]
            handle = partial(LiveProcess, name, places, self._code)
            vars(root)[name] = (
                handle(create) if ids is None else {x: handle(partial(create, x)) for x in ids}
            )

    def _instances(self, root: object) -> Iterable[LiveProcess]:
        for name, ids in self._identifiers.items():
            yield from [getattr(root, name)] if ids is None else getattr(root, name).values()

    def changes(self, root: object) -> int:
        """Return a number that grows whenever a generator is resumed or replaced."""
        return sum(instance.changes for instance in self._instances(root))

    def is_partial(self, root: object) -> bool:
        """Return whether the engines store more of some instance than its generator shows."""
        return any(instance.is_partial for instance in self._instances(root))

    def unknown_location(self, root: object) -> str | None:
        """Return a place where an instance waits, and which its layout does not have."""
        return next((x.frame for x in self._instances(root) if isinstance(x.frame, str)), None)

    def describe(self, name: str, field: PyObject) -> object:
        """Return a field as the engines have it: with frames in place of handles."""
        if name not in self._places:
            return field
        if isinstance(field, LiveProcess):
            return field.frame
        return {identifier: instance.frame for identifier, instance in field.items()}
