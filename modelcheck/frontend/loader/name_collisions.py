"""Qualify imported class names that collide across modules, as in `door.State`.

A type, and each of its values, is known by the name of its class.  Where `door.py` has a `State`,
and the spec that imports it another one, these are `door.State` and `State`.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum

from modelcheck.lang.sorts import Sort


def qualify_colliding_names(
    own: Mapping[str, object], imported: Mapping[str, Mapping[str, object]]
) -> None:
    """Name the classes of imported modules whose instances are values so that none are alike.

    What `own`, the spec's file, defines keeps its name.
    """
    known: dict[str, dict[type, None]] = {}
    for namespace in (own, *imported.values()):
        for thing in namespace.values():
            if isinstance(thing, type) and _is_value_class(thing):
                known.setdefault(thing.__qualname__, {})[thing] = None
    for name, classes in known.items():
        for cls in classes:
            if cls.__module__ in imported:
                cls.__name__ = name if len(classes) == 1 else f"{cls.__module__}.{name}"


def _is_value_class(cls: type[object]) -> bool:
    return issubclass(cls, (Enum, Sort, tuple)) or "__dataclass_fields__" in vars(cls)
