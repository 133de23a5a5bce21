"""The functions that a parameter's domain calls on the Python tier, where types are unknown."""

from __future__ import annotations

import ast
import linecache
from collections import UserDict, deque
from collections.abc import Callable, Iterable, KeysView, Mapping
from functools import cache, partial
from itertools import combinations
from math import ceil, floor
from types import CodeType, MappingProxyType
from typing import Final, TypeAlias, TypeVar

from modelcheck.lang import Map
from modelcheck.lang.order import class_of, is_a
from modelcheck.tier_runtime.structure import PyObject

_Text = TypeVar("_Text", str, bytes)

_PLAIN: Final = frozenset[object]({set, frozenset, list, tuple, range, dict, Map})
_SCANNING_MODULES: Final = ("builtins", "array", "sortedcontainers.sortedlist")
"""The `__contains__` of their classes finds only what their own `__iter__` yields."""
_KNOWN_MODULES: Final = ("collections", "collections.abc", "enum", "modelcheck.lang.values")
"""The `__contains__` of their classes agrees with iteration, except for the cases below."""
_Delegate: TypeAlias = Callable[[CodeType | None], str | None]


class UnknownMembers(BaseException):
    """A container's own code decides what is in it; `except Exception` does not catch this."""


def substrings(text: _Text) -> list[_Text]:
    """Return each `part` for which `part in text`, including the empty one."""
    parts = (text[start:stop] for start, stop in combinations(range(len(text) + 1), 2))
    return sorted({text[:0], *parts})


def _members(delegate: _Delegate, container: PyObject) -> Iterable[object]:
    """Return the values that are `in` a container.  Raises: `UnknownMembers`."""
    cls = class_of(container)
    if cls in _PLAIN:
        return container
    owner: PyObject = next((base for base in cls.__mro__ if "__contains__" in vars(base)), None)
    if owner is None:
        return container
    if owner is str:
        return substrings(container)
    if owner is bytes or owner is bytearray:
        return [*container, *substrings(bytes(container))]
    if owner.__module__ in _SCANNING_MODULES or owner is deque:
        return [*owner.__iter__(container)]  # A subclass may iterate in its own way.
    method: PyObject = cls.__getitem__ if owner is Mapping else vars(owner)["__contains__"]
    if name := "_mapping" if owner is KeysView else delegate(getattr(method, "__code__", None)):
        inner = getattr(container, name)
        if owner is not Mapping or (is_a(inner, Mapping) and not hasattr(inner, "__missing__")):
            return _members(delegate, inner)
    elif owner.__module__ in _KNOWN_MODULES and owner is not Mapping and not hasattr(cls, "encode"):
        return container
    raise UnknownMembers(cls.__name__)


def _delegate(texts: Mapping[str, str], code: CodeType | None) -> str | None:
    """Return the attribute `a` if a method's source is `return x in self.a` or `self.a[x]`."""
    if code is None:
        return None
    text = texts.get(code.co_filename) or "".join(linecache.getlines(code.co_filename))
    for node in ast.walk(ast.parse(text)):
        if (
            isinstance(node, ast.FunctionDef)
            and node.lineno == code.co_firstlineno
            and _delegation(node) == code.co_varnames[:2]
        ):
            return code.co_names[-1]  # A private name is mangled there; any hooks come first.
    return None


def _delegation(method: ast.FunctionDef) -> tuple[str, str] | None:
    """Return the names `self` and `x` if the body is one of the forms that `_delegate` knows."""
    is_getitem = method.name == "__getitem__"
    match is_getitem, method.body[ast.get_docstring(method) is not None :]:
        case (True, [ast.Return(ast.Subscript(ast.Attribute(ast.Name(owner)), ast.Name(item)))]) | (
            False,
            [ast.Return(ast.Compare(ast.Name(item), [ast.In()], [ast.Attribute(ast.Name(owner))]))],
        ):
            return owner, item
        case _:
            return None


def _keys(delegate: _Delegate, table: PyObject) -> Iterable[object]:
    """Return the keys that `table.get` finds.  Raises: `UnknownMembers`."""
    cls = class_of(table)
    if not hasattr(cls, "get") or is_a(table, (Map, MappingProxyType)):
        return table
    if cls.get is dict.get:
        return [*dict.keys(table)]
    if cls.get in (Mapping.get, UserDict.get) and not hasattr(cls, "__missing__"):
        return _members(delegate, table)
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


def domain_functions(texts: Mapping[str, str]) -> dict[str, object]:
    """Return the globals of a domain.  `texts` has source that may not be on disk, by file name."""
    delegate = cache(partial(_delegate, texts))
    members, keys = partial(_members, delegate), partial(_keys, delegate)
    return {MEMBERS: members, KEYS: keys, INTEGERS: _integers, CHECK: _check}
