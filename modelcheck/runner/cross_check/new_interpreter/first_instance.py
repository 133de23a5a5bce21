"""The one instance of a new interpreter, which gets the spec's defaults and not copies of them.

A copy has another `id`, and is missing from any registry of weak references, so copying can hide
what the user's code does.  But the language promises that a step changes no original: not a global
that is also a default, nor another field's default.  So an instance takes a default itself only if
nothing else refers to a part of it, and the class keeps a copy in its place.
"""

from __future__ import annotations

import gc
from collections import Counter
from collections.abc import Iterable
from dataclasses import Field
from enum import Enum
from random import Random
from types import FunctionType, ModuleType
from typing import Final

from modelcheck.crosscheck.instance import Call, LiveInstance, LiveModule, Move, Undecidable
from modelcheck.lang.order import is_a
from modelcheck.lang.sorts import Sort

_NOT_COPIED: Final = (
    type,
    FunctionType,
    ModuleType,
    Enum,
    Sort,
    type(None),
    int,
    float,
    str,
    bytes,
)


class FirstInstance(LiveInstance):
    """The first instance of a module, in a process in which no other has run."""

    def __init__(self, module: LiveModule) -> None:
        super().__init__(module, is_first=True)
        self._previous_fields = self.fields
        fields: dict[str, object] = vars(self.root)
        names = {*module.spec.fields} - {*module.uncopyable_defaults}
        names -= {layout.name for layout in module.spec.layouts}
        for owner, name in _unshared_defaults(module.cls, names & fields.keys()):
            original = getattr(owner, name)
            setattr(owner, name, fields[name])
            fields[name] = original

    def call(self, move: Move, random: Random | None = None, *, reads_fields: bool = True) -> Call:
        self._previous_fields = self.fields
        return super().call(move, random, reads_fields=reads_fields)

    def before(self, state: object) -> object:
        """Implement `old`, unless the second instance has met what this one left behind."""
        previous = super().before(state)
        if self._behind is None or self._behind.fields != self._previous_fields:
            raise Undecidable
        return previous


def _unshared_defaults(cls: type, names: Iterable[str]) -> list[tuple[type, str]]:
    """Return the class and name of each default to whose parts nothing else refers."""
    gc.unfreeze()  # so that every holder is listed
    references = Counter(map(id, gc.get_referents(*gc.get_objects())))
    unshared: list[tuple[type, str]] = []
    for name in names:
        owner = next((base for base in cls.__mro__ if name in vars(base)), cls)
        default = vars(owner).get(name)
        parts = _copied_parts(default)
        own_references = Counter(map(id, [default, *gc.get_referents(*parts)]))
        is_value = not (is_a(default, Field) or hasattr(type(default), "__get__"))
        if is_value and parts and all(references[id(x)] == own_references[id(x)] for x in parts):
            unshared.append((owner, name))
    return unshared


def _copied_parts(default: object) -> list[object]:
    """Return the objects within a default that a deep copy may replace."""
    parts, pending = dict[int, object](), [default]
    for obj in pending:  # grows during iteration
        if id(obj) not in parts and not is_a(obj, _NOT_COPIED):
            parts[id(obj)] = obj
            pending += gc.get_referents(obj)
    return [*parts.values()]
