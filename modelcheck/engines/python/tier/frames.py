"""The frames of processes as the Python tier stores them, and the closures that it cannot store."""

from __future__ import annotations

from collections.abc import Iterator
from inspect import unwrap
from types import CodeType

from modelcheck.lang.order import is_a
from modelcheck.lang.processes import processes_of
from modelcheck.runtime.structure import PyObject, UnsupportedObject


class CapturedLocal(UnsupportedObject):
    """The argument is a closure over a local of a process.

    Each step has its own cell for that local, so the closure would miss later assignments.
    """


class ProcessFrames:
    """Describes the processes of the spec class `cls`."""

    def __init__(self, cls: type) -> None:
        layouts = processes_of(cls)
        self.fields = frozenset(layout.name for layout in layouts)
        self.slots = {x.frame: x.slots for layout in layouts for x in layout.locations}
        """By the class of each frame."""
        self.capturing_code: set[CodeType] = set()
        """The code of the functions that would be a `CapturedLocal`."""
        for layout in layouts:
            for name in layout.members:
                if code := getattr(unwrap(getattr(cls, name, object)), "__code__", None):
                    variables = {*code.co_cellvars} - {"self", layout.parameter}
                    self.capturing_code.update(_closures_over(variables, code))

    def saved_values(self, field: PyObject) -> Iterator[tuple[str, PyObject]]:
        """Yield what the frames in the field of a process hold, each with its description."""
        for frame in field.values() if is_a(field, dict) else (field,):
            for slot in self.slots.get(type(frame), ()):
                other = "a loop" if slot.loop else "a pending value"
                text = f"`{slot.name}`" if slot.kind == "local" else other
                yield text, getattr(frame, slot.attribute)


def _closures_over(variables: set[str], code: CodeType) -> Iterator[CodeType]:
    for inner in code.co_consts:
        if isinstance(inner, CodeType) and (captured := variables & {*inner.co_freevars}):
            yield inner
            yield from _closures_over(captured, inner)
