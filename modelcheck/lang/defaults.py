"""Field defaults: the values that a class body gives to fields."""

from __future__ import annotations

from collections.abc import Iterable
from copy import deepcopy


def assign_defaults(instance: object, fields: Iterable[str]) -> None:
    """Assign a copy of its default to each of the `fields` of a new instance that has one."""
    cls = type(instance)
    for name in fields:
        if hasattr(cls, name):
            setattr(instance, name, deepcopy(getattr(cls, name)))
