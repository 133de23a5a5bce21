"""Relate the type variables of a generic component to those of its base classes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypeVar, get_args, get_origin

from modelcheck.lang import Component


def generic_bases(cls: type) -> Iterator[tuple[type[Component], tuple[object, ...]]]:
    """Yield the direct bases that are components, with their type arguments."""
    bases: tuple[object, ...] = vars(cls).get("__orig_bases__", cls.__bases__)
    for base in bases:
        origin = get_origin(base) or base
        if isinstance(origin, type) and issubclass(origin, Component):
            yield origin, get_args(base)


def type_variables(cls: object) -> tuple[object, ...]:
    """Return the type parameters of a class, in order."""
    return tuple(getattr(cls, "__parameters__", ()))


def inherited_variables(cls: type, ancestor: object) -> dict[object, object]:
    """Map each type variable of `cls` to the variable of `ancestor` that it is passed for."""
    if cls is ancestor:
        return {each: each for each in type_variables(cls)}
    variables: dict[object, object] = {}
    for base, arguments in generic_bases(cls):
        inherited = inherited_variables(base, ancestor)
        for name, argument in zip(type_variables(base), arguments, strict=False):
            if name in inherited and isinstance(argument, TypeVar):
                variables[argument] = inherited[name]
    return variables
