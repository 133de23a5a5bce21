"""Infer the type variables of a generic helper by unification."""

from __future__ import annotations

import types
import typing
from collections.abc import Collection, Iterable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Final, TypeVar, get_args, get_origin

from modelcheck.ir.type_relations.accessors import try_element_type, union_members
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import NEVER, NONE, MapType, RecordType, Type, UnionType

ABSTRACT_COLLECTIONS: Final = (Collection, Iterable, Mapping, Sequence, AbstractSet)
"""Parameter annotations that accept the argument's own collection type."""


def is_abstract_collection(annotation: object) -> bool:
    """Return whether the annotation is an abstract collection, such as `Iterable[T]`."""
    return get_origin(annotation) in ABSTRACT_COLLECTIONS


def unify(annotation: object, type_: Type, bindings: dict[object, Type]) -> None:
    """Bind the type variables of `annotation` in `bindings` by matching it against `type_`."""
    if isinstance(annotation, TypeVar):
        bindings[annotation] = assignable_join(bindings.get(annotation, NEVER), type_)
        return
    arguments = get_args(annotation)
    origin = get_origin(annotation)
    if origin in {typing.Union, types.UnionType}:
        rest = tuple(option for option in union_members(type_) if option != NONE)
        for argument in arguments:
            if isinstance(argument, TypeVar) and rest:
                unify(argument, rest[0] if len(rest) == 1 else UnionType(rest), bindings)
    elif origin is tuple and isinstance(type_, RecordType):
        for argument, (_, item_type) in zip(arguments, type_.fields, strict=False):
            unify(argument, item_type, bindings)
    elif isinstance(type_, MapType) and len(arguments) == 2:  # noqa: PLR2004  # key and value
        unify(arguments[0], type_.key, bindings)
        unify(arguments[1], type_.value, bindings)
    elif arguments:
        element = try_element_type(type_)
        if element is not None:
            unify(arguments[0], element, bindings)
