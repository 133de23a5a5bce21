"""Decide whether a type error is certainly a mistake, or may be a limit of the type checker."""

from __future__ import annotations

from collections import Counter, deque
from enum import Enum
from typing import TYPE_CHECKING, Final

from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.overlap import may_compare_equal
from modelcheck.ir.types import (
    NONE,
    BagType,
    BoolType,
    EnumType,
    IntType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    show_type,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

_BUILTIN_CLASSES: Final[Mapping[str, type]] = {
    "bool": bool,
    "Counter": Counter,
    "deque": deque,
    "dict": dict,
    "frozenset": frozenset,
    "int": int,
    "list": list,
    "set": set,
    "str": str,
}


def is_wrong_type(expected: Type, actual: Type) -> bool:
    """Return whether a value of type `actual` cannot be meant where `expected` is declared.

    That is a scalar in place of an element or enum member, the reverse, or `{}` for a set.
    """
    if isinstance(expected, SetType) and isinstance(actual, MapType):
        return isinstance(actual.key, NeverType)
    members = (*union_members(expected), *union_members(actual))
    return (
        all(
            isinstance(each, BoolType | IntType | NoneType | SortType | EnumType)
            for each in members
        )
        and any(map(_is_nominal, members))
        and are_never_equal(expected, actual)
    )


def are_never_equal(left: Type, right: Type) -> bool:
    """Return whether `==` is certainly false; a defensive test for `None` does not count."""
    if NONE in {left, right}:
        return False
    if isinstance(left, BagType | MapType) and isinstance(right, BagType | MapType):
        return False
    if isinstance(left, RecordType) != isinstance(right, RecordType) and any(
        show_type(each).startswith("tuple") for each in (left, right)
    ):
        return False
    return not may_compare_equal(erase_bounds(left), erase_bounds(right))


def lacks_attribute(type_: Type, name: str, classes: Mapping[str, type]) -> bool:
    """Return whether CPython certainly raises `AttributeError` for `name` on a `type_`."""
    class_name = show_type(erase_bounds(type_)).partition("[")[0]
    cls = classes.get(class_name) or _BUILTIN_CLASSES.get(class_name)
    if cls is None or hasattr(cls, "__post_init__"):
        return False
    if isinstance(type_, RecordType) and type_.by_identity:  # any method may add an attribute
        return False
    owners = [*cls] if issubclass(cls, Enum) else [cls, *type.__subclasses__(cls)]
    if cls in _BUILTIN_CLASSES.values():
        owners = [cls]
    return not any(
        hasattr(each, name) or name in getattr(each, "__dataclass_fields__", ()) for each in owners
    )


def _is_nominal(type_: Type) -> bool:
    return isinstance(type_, SortType) or (isinstance(type_, EnumType) and type_.name != "str")
