"""Qualify imported class names that collide across modules, as in `door.State`.

The IR identifies a type by its class name.  If both `door.py` and the spec that imports it define a
`State`, they become `door.State` and `State`.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum

from modelcheck.lang.sorts import Sort


def qualify_colliding_names(
    own: Mapping[str, object], imported: Mapping[str, Mapping[str, object]]
) -> None:
    """Rename the value classes of imported modules so that all names are unique.

    Classes of the spec's own file, `own`, keep their names.
    """
    by_name: dict[str, dict[type, None]] = {}
    for namespace in (own, *imported.values()):
        for value in namespace.values():
            if isinstance(value, type) and _is_value_class(value):
                by_name.setdefault(value.__qualname__, {})[value] = None
    for name, classes in by_name.items():
        for cls in classes:
            if cls.__module__ in imported:
                cls.__name__ = name if len(classes) == 1 else f"{cls.__module__}.{name}"


def _is_value_class(cls: type[object]) -> bool:
    return issubclass(cls, (Enum, Sort, tuple)) or "__dataclass_fields__" in vars(cls)
