"""Processes as real generators: a step is one `next()`.

The file is executed as written.  Of its expansion only the layout is used, to name what is found in
the suspended frames: the class that stands for a location, and the locals that it saves.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial, wraps
from itertools import islice
from types import FrameType
from typing import Final

from modelcheck.crosscheck import rules
from modelcheck.crosscheck.values import PyObject
from modelcheck.lang import action, final, require
from modelcheck.lang.marks import MARK, Role
from modelcheck.lang.processes import ALL_ENDED, DONE, START, STOPPED, ProcessLayout, Site, Slot

_UNASSIGNED: Final = "unassigned"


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
    """Apply the language's rules, and keep each `for` that yields in a local, in place."""
    functions = [
        node for node in ast.walk(rules.rewrite(tree)) if isinstance(node, ast.FunctionDef)
    ]
    loops = {node for scope in functions for node in ast.walk(scope) if isinstance(node, ast.For)}
    for loop in loops:
        if any(isinstance(node, ast.Yield | ast.YieldFrom) for node in ast.walk(loop)):
            local = ast.Name(_loop_name(loop.lineno, loop.col_offset), ast.Store())
            call = ast.Call(ast.Name(Loop.NAME, ast.Load()), [loop.iter], [])
            loop.iter = ast.copy_location(ast.NamedExpr(local, call), loop.iter)
    return ast.fix_missing_locations(tree)


def _loop_name(line: int, column: int) -> str:
    return f".for{line}:{column}"  # not an identifier, so no local has this name


def _read_slot(frame: FrameType, slot: Slot) -> object:
    if slot.loop is None:
        return frame.f_locals.get(slot.name, _UNASSIGNED)
    loop: Loop | None = frame.f_locals.get(_loop_name(slot.loop.line, slot.loop.column))
    if loop is None:
        return _UNASSIGNED
    if slot.kind == "rest":
        return tuple(islice(loop.items, loop.count, None))
    return loop.count + (loop.items.start if slot.kind == "next" else 0)


def _is_at(frame: FrameType, site: Site) -> bool:
    if frame.f_lineno != site.line:
        return False
    # An instruction has two bytes.  With `-X no_debug_ranges` there are no columns.
    _, _, column, _ = next(islice(frame.f_code.co_positions(), frame.f_lasti // 2, None))
    return column in {None, site.column}


# --- Instances.


class LiveProcess:
    """One instance of a process, with the methods of its handle.

    `frame` describes where it waits, as the engines do; while it runs, where it has resumed.
    """

    def __init__(self, layout: ProcessLayout, create: Callable[[], PyObject]) -> None:
        self._layout, self._create = layout, create
        self._generator: PyObject = None
        self.changes = 0
        """How often the generator was resumed or replaced, which nothing but a replay undoes."""
        self.restart()

    def at(self, *labels: str) -> bool:
        return self._label in labels

    def local(self, name: str, cls: type) -> object:
        # A real frame keeps its dead locals, so the layout has to say which are live.
        if name not in self._locals:
            message = f"`{name}` of `{self._layout.name}` is not live here"
            raise UnboundLocalError(message)
        if not isinstance(value := self._locals[name], cls):
            message = f"`{name}` of `{self._layout.name}` is not of class {cls.__name__}"
            raise TypeError(message)
        return value

    def restart(self) -> None:
        self._replace(self._create(), START)
        if self._layout.locations[0].label != START:
            self.resume()

    def stop(self) -> None:
        self._replace(None, STOPPED)

    def resume(self) -> None:
        """Take one step.  Raises: what the generator raises, which ends it."""
        self.changes += 1
        self._observe(next(self._generator, DONE))

    def _replace(self, generator: PyObject, label: str) -> None:
        if self._generator is not None and self._generator.gi_running:
            message = f"`{self._layout.name}` must not restart or stop itself"
            raise RuntimeError(message)
        self.changes += 1
        self._generator = generator
        self._observe(label)

    def _observe(self, label: str) -> None:
        """Read the location and the locals off the suspended frames."""
        frames: list[FrameType] = []
        generator = None if label in {START, DONE} else self._generator
        while generator is not None:
            frames.append(generator.gi_frame)
            generator = generator.gi_yieldfrom
        self._label, self._locals = label, dict[str, object]()
        self.frame: object = f"{label} (lines {[frame.f_lineno for frame in frames]})"
        for location in self._layout.locations:
            is_similar = location.label == label and len(location.chain) == len(frames)
            if is_similar and all(map(_is_at, frames, location.chain)):
                self.frame = object.__new__(location.frame)  # a debugger would enter `__init__`
                for slot in location.slots:
                    value = _read_slot(frames[slot.depth], slot)
                    object.__setattr__(self.frame, slot.attribute, value)
                    if slot.depth == 0 and slot.loop is None:
                        self._locals[slot.name] = value

    def __repr__(self) -> str:
        saved = ", ".join(f"{name}={value!r}" for name, value in self._locals.items())
        return f"{self._label}({saved})" if saved else self._label


class LiveProcesses:
    """The processes of a class that is not expanded.  It gains an action for each label."""

    def __init__(self, cls: type, layouts: Sequence[ProcessLayout]) -> None:
        self._layouts = {layout.name: layout for layout in layouts}
        self._definitions: dict[str, PyObject] = {
            name: getattr(cls, name) for name in self._layouts
        }
        self._identifiers = {
            name: None if definition.ids is None else tuple(definition.ids)
            for name, definition in self._definitions.items()
        }
        for layout in layouts:
            for location in layout.locations:
                if location.action is not None:
                    setattr(cls, location.action, self._step(layout.name, location.label))
        marks = (getattr(getattr(cls, name, None), MARK, None) for name in dir(cls))
        if layouts and not any(getattr(mark, "role", None) is Role.FINAL for mark in marks):

            def have_ended(root: object) -> bool:
                return all(instance.at(DONE, STOPPED) for instance in self._instances(root))

            setattr(cls, ALL_ENDED, final(have_ended))

    def _step(self, name: str, label: str) -> Callable[..., None]:
        definition = self._definitions[name]

        @action(fair=None if label in definition.unfair else definition.fair)
        @wraps(definition.function)  # for its parameter, and its file
        def step(root: object, *identifier: object) -> None:
            handle = getattr(root, name)
            instance = handle.get(*identifier) if identifier else handle
            require(instance is not None and instance.at(label))
            instance.resume()

        return step

    def start(self, root: object) -> None:
        """Give a new instance of the class its handles."""
        for name, layout in self._layouts.items():
            create, ids = partial(self._definitions[name].function, root), self._identifiers[name]
            vars(root)[name] = (
                LiveProcess(layout, create)
                if ids is None
                else {each: LiveProcess(layout, partial(create, each)) for each in ids}
            )

    def _instances(self, root: object) -> Iterable[LiveProcess]:
        for name, ids in self._identifiers.items():
            yield from [getattr(root, name)] if ids is None else getattr(root, name).values()

    def changes(self, root: object) -> int:
        """Return a number that grows whenever a generator is resumed or replaced."""
        return sum(instance.changes for instance in self._instances(root))

    def unknown_location(self, root: object) -> str | None:
        """Return a place where an instance waits, and which its layout does not have."""
        return next((x.frame for x in self._instances(root) if isinstance(x.frame, str)), None)

    def describe(self, name: str, field: PyObject) -> object:
        """Return a field as the engines have it: with frames in place of handles."""
        if name not in self._layouts:
            return field
        if isinstance(field, LiveProcess):
            return field.frame
        return {identifier: instance.frame for identifier, instance in field.items()}
