"""The frames of processes as the Python tier stores them, and the closures that it cannot store.

The loader turns a `@process` into a field and ordinary actions.  Between steps the field holds a
*frame* for each instance: a frozen dataclass of the locals that are live at its `yield`.  The heap
freezes a frame like any object, but asks `ProcessFrames` two things.

- Which classes are frames?  A `Counter` keeps its zero counts in one, as a local does in CPython.
- Which functions capture a local?  Each step loads the locals into new variables.  After
  `n = 0; self.f = lambda: n; yield; n = 1`, the stored lambda would still return 0, where a real
  generator's returns 1.  Freezing such a function raises `CapturedLocal`.

`instances.py` uses `saved_values` to name the local that holds what cannot be frozen.
"""

from __future__ import annotations

from collections.abc import Iterator
from inspect import unwrap
from types import CodeType

from modelcheck.lang.order import is_a
from modelcheck.lang.processes import FAULTS, processes_of
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject


class CapturedLocal(UnsupportedObject):
    """The argument is a closure over a local of a process.

    Each step has its own cell for that local, so the closure would miss later assignments.
    """


class ProcessFrames:
    """Describes the processes of the spec class `cls`."""

    def __init__(self, cls: type) -> None:
        layouts = processes_of(cls)
        self.fields = frozenset(layout.name for layout in layouts)
        """The names of the fields that hold frames."""
        self.slots = {
            location.frame: location.slots for layout in layouts for location in layout.locations
        }
        """What each class of frame saves."""
        self.running = {x.frame for layout in layouts for x in layout.locations if x.action}
        """The classes of the frames of instances that have not ended."""
        self.field_of_action = {
            action: layout.name
            for layout in layouts
            for action in (
                *(location.action for location in layout.locations),
                *(f"{layout.name}_{FAULTS[option]}" for option in layout.faults),
            )
        }
        """Each generated action first fetches a frame from this field, only to test its class."""
        self.capturing_code: set[CodeType] = set()
        """The code of the functions that would be a `CapturedLocal`."""
        for layout in layouts:
            for name in layout.members:
                if code := getattr(unwrap(getattr(cls, name, object)), "__code__", None):
                    # The cell variables are those that inner functions capture.  `self` and the
                    # process's identifier are the same in every step, so they are safe.
                    variables = {*code.co_cellvars} - {"self", layout.parameter}
                    self.capturing_code.update(_closures_over(variables, code))

    def saved_values(self, field: PyObject) -> Iterator[tuple[str, PyObject]]:
        """Yield what the frames in the field of a process hold, each with its description."""
        for frame in field.values() if is_a(field, dict) else (field,):
            for slot in self.slots.get(type(frame), ()):
                if slot.kind == "local":
                    text = f"`{slot.name}`"
                elif slot.loop:
                    text = "a loop"
                else:
                    text = "a pending value"
                yield text, getattr(frame, slot.attribute)


def _closures_over(variables: set[str], code: CodeType) -> Iterator[CodeType]:
    """Yield the code of the functions in `code`, at any depth, that capture one of `variables`."""
    for inner in code.co_consts:
        if isinstance(inner, CodeType) and (captured := variables & {*inner.co_freevars}):
            yield inner
            yield from _closures_over(captured, inner)
