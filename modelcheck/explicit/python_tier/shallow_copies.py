"""Shallow copies of mutable objects, to detect changes to them and to undo those."""

from __future__ import annotations

import pickle
import threading
from collections.abc import Callable
from contextvars import ContextVar
from functools import cached_property, partial
from inspect import getgeneratorstate
from itertools import count
from types import FunctionType, GeneratorType, MappingProxyType
from typing import Final

from modelcheck.lang.order import class_of, is_a
from modelcheck.runtime.structure import PyObject, attributes_of

_LOCK: Final = type(threading.Lock())
_SHOWN_BY_REPR: Final = (_LOCK, type(threading.RLock()), count)
_FAILED: Final = object()


class ShallowCopies:
    """A group of watched objects.  A name that is empty or ends in a dot is that of a namespace."""

    def __init__(self) -> None:
        self._owners: list[tuple[PyObject, str]] = []
        self._live: list[PyObject] = []
        self._copies: list[PyObject] = []
        self._probes: list[tuple[str, Callable[[], object], object]] = []
        """Functions that show what a copy does not, each with its earlier result."""
        self._locks: list[PyObject] = []

    def watch(self, owner: PyObject, name: str, live: PyObject) -> None:
        """Watch a built-in container: `owner` itself, or its attributes."""
        self._owners.append((owner, name))
        self._live.append(live)
        self._copies.append(live.copy())
        is_mapping = is_a(live, (dict, MappingProxyType))
        if is_mapping and live is owner and name:
            self.probe(name, partial(list, live))  # `==` ignores the order
        items = live.values() if is_mapping else live
        if _is_namespace(name):
            for key in (each for each in live if _has_own_eq(live[each]) and not is_special(each)):
                self.probe(name + key, lambda key=key: id(live.get(key)))
        elif any(map(_has_own_eq, items)):
            self.probe(name, lambda: {*map(id, items)} if is_a(live, set) else [*map(id, items)])

    def probe(self, name: str, observe: Callable[[], object]) -> None:
        """Watch the result of a function."""
        self._probes.append((name, observe, _result(observe)))

    def probe_opaque(self, obj: PyObject, name: str) -> bool:
        """Watch an object of a class that is implemented in C; return whether that is possible."""
        observe: Callable[[], object] = partial(pickle.dumps, obj)
        if is_a(obj, _SHOWN_BY_REPR):
            observe = partial(repr, obj)
            self._locks += [obj] if is_a(obj, _LOCK) else []
        elif hasattr(obj, "hexdigest"):
            observe = obj.hexdigest
        elif is_a(obj, ContextVar):
            observe = lambda: pickle.dumps(obj.get(None))  # noqa: E731
        elif is_a(obj, threading.local):
            observe = lambda: pickle.dumps(attributes_of(obj))  # noqa: E731
        elif is_a(obj, GeneratorType) and not obj.gi_suspended:
            observe = partial(getgeneratorstate, obj)
        elif class_of(obj).__module__ == "itertools":
            return False  # Only some versions of Python pickle the iterators of `itertools`.
        self.probe(name, observe)
        return self._probes[-1][2] is not _FAILED

    def changed(self) -> str | None:
        """Return the name of something that differs from its copy, if anything does."""
        if self._live != self._copies and (name := self._changed_container()):
            return name
        for name, observe, before in self._probes:
            if _result(observe) != before:
                return name
        return None

    def _changed_container(self) -> str | None:
        for index, (live, copy) in enumerate(zip(self._live, self._copies, strict=True)):
            owner, name = self._owners[index]
            if live == copy:
                continue
            if live is owner and name:
                return name
            for key in sorted(live.keys() | copy.keys()):
                if live.get(key, self) is copy.get(key, self):
                    continue
                if _is_namespace(name) and not is_special(key):
                    return name + key
                is_cached = type(getattr(class_of(owner), key, None)) is cached_property
                if not _is_namespace(name) and (key in copy or not is_cached):
                    return name
            self._copies[index] = live.copy()  # Only Python's or a library's caches have changed.
        return None

    def restore(self) -> bool:
        """Undo the changes as far as possible; return whether code can run again, unblocked."""
        for (owner, _), live, copy in zip(self._owners, self._live, self._copies, strict=True):
            if is_a(live, MappingProxyType):
                for key in live.keys() - copy.keys():
                    delattr(owner, key)
                for key in (each for each in copy if live.get(each) is not copy[each]):
                    setattr(owner, key, copy[key])
            elif live != copy or (is_a(live, dict) and [*live] != [*copy]):
                live.clear()
                (live.update if is_a(live, (dict, set)) else live.extend)(copy)
        self._probes = [(name, observe, _result(observe)) for name, observe, _ in self._probes]
        return not any(each.locked() for each in self._locks)


def _has_own_eq(obj: PyObject) -> bool:
    """Return whether `==` may ignore part of an object, and so miss that it has been replaced."""
    return is_a(class_of(obj).__eq__, FunctionType)


def _result(observe: Callable[[], object]) -> object:
    try:
        return observe()
    except Exception:  # noqa: BLE001  # a class may refuse to be pickled in any way
        return _FAILED


def is_special(name: str) -> bool:
    """Return whether Python or `enum` reserves a name."""
    return name.startswith("_") and name.endswith("_")


def _is_namespace(name: str) -> bool:
    return not name or name.endswith(".")
