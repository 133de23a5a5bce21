"""A shallow snapshot of every mutable object that the spec's modules can reach."""

from __future__ import annotations

from collections import UserDict, UserList, deque
from collections.abc import Iterator, Mapping
from enum import Enum
from types import CellType, FunctionType, MappingProxyType, SimpleNamespace

from modelcheck.lang import Map
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.sorts import Sort
from modelcheck.runtime.description import SpecDescription
from modelcheck.runtime.structure import PyObject, UnsupportedObject, attributes_of, decompose


class GlobalsSnapshot:
    """Detects changes to globals, class attributes, default arguments and what they contain.

    Objects of libraries, such as loggers and caches, are not followed.
    """

    def __init__(self, description: SpecDescription) -> None:
        namespaces = description.namespaces
        self._watches_frozen_objects = description.observations.writes_frozen_objects
        self.constants: dict[int, tuple[PyObject, str]] = {}
        """The containers and instances by `id`, each with an expression that names it."""
        self._modules = {each.get("__name__") for each in namespaces}
        self._lookup_tables = description.observations.lookup_tables
        self._seen: set[int] = set()
        self._owners: list[tuple[PyObject, str]] = []
        self._live: list[PyObject] = []
        self._copies: list[PyObject] = []
        self._records: list[tuple[PyObject, str, list[PyObject]]] = []
        """The objects that have no live view of their contents, with their children."""
        pending: deque[tuple[PyObject, str]] = deque()
        for each in namespaces:
            self._watch(each, "", each)
            pending += _entries(each, "")
        while pending:
            obj, name = pending.popleft()
            if id(obj) not in self._seen:
                self._seen.add(id(obj))
                pending += self._visit(obj, name)

    def _visit(self, obj: PyObject, name: str) -> Iterator[tuple[PyObject, str]]:
        is_users = class_of(obj).__module__ in self._modules
        if is_a(obj, (staticmethod, classmethod, property)):
            yield getattr(obj, "__func__", None) or obj.fget, name
        elif is_a(obj, type):
            if obj.__module__ in self._modules:
                self._watch(obj, f"{name}.", attributes_of(obj))
                yield from _entries(attributes_of(obj), f"{name}.")
        elif is_a(obj, FunctionType):
            if obj.__module__ in self._modules:
                yield from self._visit_function(obj, name)
        elif is_a(obj, (tuple, frozenset, Map, dict, list, set, deque, bytearray)):
            self.constants[id(obj)] = obj, name
            if not is_a(obj, (tuple, frozenset, Map)) and name not in self._lookup_tables:
                self._watch(obj, name, obj)
            items = obj.items() if is_a(obj, Mapping) else enumerate(obj)
            for key, item in items:
                yield key, f"a key of {name}"
                is_indexed = is_a(key, (int, str, Sort)) and not is_a(obj, (set, frozenset))
                yield item, f"{name}[{key!r}]" if is_indexed else f"{name}[...]"
        elif is_a(obj, Enum):
            yield obj.value, f"{name}.value"
        elif not is_a(obj, Sort) and (
            is_users
            or is_a(obj, (SimpleNamespace, UserDict, UserList, CellType))
            or class_of(obj) is object
        ):
            yield from self._visit_instance(obj, name)

    def _visit_function(self, function: FunctionType, name: str) -> Iterator[tuple[PyObject, str]]:
        self.constants[id(function)] = function, name
        self._watch(vars(function), f"{name}.", vars(function))
        yield from _entries(vars(function), f"{name}.")
        yield getattr(function, "__wrapped__", None), name
        defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        yield from ((each, f"a default argument of {name}") for each in defaults)
        cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
        yield from ((cell, variable) for variable, cell in cells if variable != "__class__")

    def _visit_instance(self, obj: PyObject, name: str) -> Iterator[tuple[PyObject, str]]:
        try:
            shape, children = decompose(obj)
        except UnsupportedObject:
            return
        self.constants[id(obj)] = obj, name
        if self._watches_frozen_objects or not shape.is_frozen:
            self._records.append((obj, name, children))
        names = [f"{name}.{each}" for each in shape.names]
        yield from zip(children, [name] * (len(children) - len(names)) + names, strict=True)

    def watch_class(self, cls: type) -> None:
        """Also watch the attributes of a proxy class, which the spec sees as `type(self)`."""
        self._watch(cls, f"{cls.__name__}.", attributes_of(cls))

    def _watch(self, owner: PyObject, name: str, live: PyObject) -> None:
        self._owners.append((owner, name))
        self._live.append(live)
        self._copies.append(live.copy())

    def changed(self) -> str | None:
        """Return the name of something that differs from the snapshot, if anything does."""
        for obj, name, children in self._records:
            if decompose(obj)[1] != children:
                return name
        if self._live == self._copies:
            return None
        for index, (live, copy) in enumerate(zip(self._live, self._copies, strict=True)):
            name = self._owners[index][1]
            if live == copy:
                continue
            if name and not name.endswith("."):
                return name
            for key in sorted(live.keys() | copy.keys()):
                if not _is_special(key) and live.get(key, self) is not copy.get(key, self):
                    return name + key
            self._copies[index] = live.copy()  # Python caches some things in special names.
        return None

    def restore(self) -> None:
        """Undo the changes as far as possible, so that the code that made them can run again."""
        for (owner, _), live, copy in zip(self._owners, self._live, self._copies, strict=True):
            if live == copy:
                continue
            if is_a(live, MappingProxyType):
                for key in live.keys() - copy.keys():
                    delattr(owner, key)
                for key in (each for each in copy if live.get(each) is not copy[each]):
                    setattr(owner, key, copy[key])
            else:
                live.clear()
                (live.update if is_a(live, (dict, set)) else live.extend)(copy)
        for obj, _, children in self._records:
            shape, current = decompose(obj)
            if shape.base is object and current != children and len(current) == len(children):
                for name, value in zip(shape.names, children, strict=True):
                    object.__setattr__(obj, name, value)
        self._records = [(obj, name, decompose(obj)[1]) for obj, name, _ in self._records]


def _is_special(name: str) -> bool:
    return name.startswith("_") and name.endswith("_")


def _entries(namespace: Mapping[str, object], prefix: str) -> Iterator[tuple[PyObject, str]]:
    is_followed = {"__init__", "__post_init__", "__call__"}.__contains__
    return ((o, prefix + n) for n, o in namespace.items() if is_followed(n) or not _is_special(n))
