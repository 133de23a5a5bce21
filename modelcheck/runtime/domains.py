"""The functions that a parameter's domain calls on the Python tier, where types are unknown."""

from __future__ import annotations

from collections import UserDict
from collections.abc import Iterable, Mapping
from itertools import combinations
from math import ceil, floor
from types import MappingProxyType
from typing import Final, TypeVar

from modelcheck.lang import Map
from modelcheck.lang.order import class_of, is_a
from modelcheck.runtime.structure import PyObject

_Text = TypeVar("_Text", str, bytes)

_PLAIN: Final = frozenset[object]({set, frozenset, list, tuple, range, dict, Map})
_KNOWN_MODULES: Final = frozenset(
    {"builtins", "array", "collections", "collections.abc", "enum", "modelcheck.lang.values"}
)
"""The `__contains__` of their classes agrees with iteration, except for the cases below."""


class UnknownMembers(BaseException):
    """A container's own code decides what is in it; `except Exception` does not catch this."""


def substrings(text: _Text) -> list[_Text]:
    """Return each `part` for which `part in text`, including the empty one."""
    parts = (text[start:stop] for start, stop in combinations(range(len(text) + 1), 2))
    return sorted({text[:0], *parts})


def _members(container: PyObject) -> Iterable[object]:
    """Return the values that are `in` a container.  Raises: `UnknownMembers`."""
    cls = class_of(container)
    if cls in _PLAIN:
        return container
    owner = next((each for each in cls.__mro__ if "__contains__" in vars(each)), None)
    if owner is None:
        return container
    if owner is str:
        return substrings(container)
    if owner is bytes or owner is bytearray:
        return [*container, *substrings(bytes(container))]
    if owner.__module__ == "builtins":  # A subclass may iterate in its own way.
        return [*vars(owner)["__iter__"](container)]
    method = cls.__getitem__ if owner is Mapping else vars(owner)["__contains__"]
    code = getattr(method, "__code__", None)
    if code and code.co_code == (_item_of if owner is Mapping else _is_in).__code__.co_code:
        inner = getattr(container, code.co_names[0])
        if owner is not Mapping or not hasattr(inner, "__missing__"):
            return _members(inner)
    elif owner.__module__ in _KNOWN_MODULES and owner is not Mapping and not hasattr(cls, "encode"):
        return container
    raise UnknownMembers(cls.__name__)


# A method with the bytecode of one of these delegates to an attribute.
def _is_in(self: PyObject, item: object) -> bool:
    return item in self.attribute


def _item_of(self: PyObject, key: object) -> object:
    return self.attribute[key]


def _keys(table: PyObject) -> Iterable[object]:
    """Return the keys that `table.get` finds.  Raises: `UnknownMembers`."""
    cls = class_of(table)
    if not hasattr(cls, "get") or is_a(table, (Map, MappingProxyType)):
        return table
    if cls.get is dict.get:
        return [*dict.keys(table)]
    if cls.get in (Mapping.get, UserDict.get) and not hasattr(cls, "__missing__"):
        return _members(table)
    raise UnknownMembers(cls.__name__)


def _integers(start: float, stop: float) -> range:
    return range(floor(start), ceil(stop))


def _check(condition: object) -> bool:
    if not condition:
        raise AssertionError
    return True


MEMBERS: Final = "__members__"
KEYS: Final = "__keys__"
INTEGERS: Final = "__integers__"
CHECK: Final = "__check__"

DOMAIN_FUNCTIONS: Final[Mapping[str, object]] = {
    MEMBERS: _members,
    KEYS: _keys,
    INTEGERS: _integers,
    CHECK: _check,
}
"""By the names under which a domain calls them."""
