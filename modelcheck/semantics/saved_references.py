"""What the frame of a compiled process saves in place of an object that has another owner.

`compiler/references/frames.py` declares a subclass of `SavedReference` for each access path.  The
spec's class still expects objects, so the Python engine converts before and after each step
(pointer swizzling).  It finds each object by identity, independently of the compiler's analysis.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from operator import attrgetter
from typing import Any, ClassVar, NamedTuple, TypeAlias

from modelcheck.ir.module import Module
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import MapType, RecordType
from modelcheck.ir.values import REFERENCE_PREFIX

_Object: TypeAlias = Any


class AccessPath(NamedTuple):
    """A field with attributes and keys (`None`) below it, or another local of the same frame."""

    root: str
    steps: tuple[str | None, ...] = ()
    is_local: bool = False


class SavedReference:
    """The base of a frozen dataclass whose fields are the keys of `path`."""

    path: ClassVar[AccessPath]

    @classmethod
    def targets(cls, spec: _Object, frame: _Object) -> Iterator[tuple[SavedReference, _Object]]:
        """Yield each reference of this class that is valid now, with its object."""
        root = attrgetter(cls.path.root)(frame if cls.path.is_local else spec)
        return ((cls(*keys), obj) for keys, obj in _follow(root, cls.path.steps))


def saves_references(module: Module) -> bool:
    """Return whether some frame of `module` holds keys where a real generator holds an object."""
    return any(declared.type.name.startswith(REFERENCE_PREFIX) for declared in module.named)


def _follow(obj: _Object, steps: tuple[str | None, ...]) -> Iterator[tuple[_Object, _Object]]:
    if not steps:
        yield (), obj
        return
    is_dict = issubclass(type(obj), dict)
    with suppress(AttributeError, KeyError, TypeError):  # another member of a union
        if (name := steps[0]) is not None:
            yield from _follow(obj[name] if is_dict else getattr(obj, name), steps[1:])
            return
        for key, item in obj.items() if is_dict else enumerate(obj):
            yield from (((key, *keys), found) for keys, found in _follow(item, steps[1:]))


class Swizzler:
    """Converts between the references in a module's frames and their objects."""

    def __init__(self, module: Module, classes: Mapping[str, type]) -> None:
        self._slots: dict[str, dict[type, list[tuple[str, type[SavedReference]]]]] = {}
        """The attributes that hold references, by field and by the class of the frame."""
        for field in module.fields:
            frames = field.type.value if isinstance(field.type, MapType) else field.type
            for frame in (x for x in union_members(frames) if isinstance(x, RecordType)):
                if slots := [
                    (name, cls)
                    for name, type_ in frame.fields
                    for member in union_members(type_)
                    if issubclass(
                        cls := classes.get(getattr(member, "name", ""), int), SavedReference
                    )
                ]:
                    self._slots.setdefault(field.name, {})[classes[frame.name]] = slots

    def convert(self, spec: _Object, *, to_objects: bool) -> None:
        """Replace the frames of `spec`.  A value without a counterpart stays as it is."""

        def converted(frame: _Object, field: str) -> _Object:
            changes: dict[str, _Object] = {}
            for name, cls in self._slots[field].get(type(frame), ()):
                value = getattr(frame, name)
                for reference, obj in cls.targets(spec, frame) if value is not None else ():
                    if reference == value if to_objects else obj is value:
                        changes[name] = obj if to_objects else reference
            return replace(frame, **changes) if changes else frame

        for field in self._slots:
            frames: _Object = getattr(spec, field)
            if issubclass(type(frames), dict):
                frames.update({key: converted(frame, field) for key, frame in frames.items()})
            else:
                setattr(spec, field, converted(frames, field))
