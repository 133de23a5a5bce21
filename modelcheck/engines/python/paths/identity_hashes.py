"""Give the plain objects of a run one hash, so that a set of them has the same order in each run.

CPython hashes such an object by its address, and each run of a path makes new objects.  Code that
iterates over a set of them, as anyio's task groups do, would not repeat its steps.  The spec's own
folder is rewritten to sort its sets, but other code is not.  So while a model is active, each class
that hashes by identity gets a `__hash__` that returns 0.  The order of a set then follows from its
insertions and removals.  It is one of the orders that addresses could give.

An object that is older than its class's new method keeps its hash, since a table may hold it.
Classes written in C cannot be changed, and those of the standard library, but for asyncio, are not.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager, suppress
from itertools import takewhile
from typing import Final

from modelcheck.engines.python.tier.watching.late_imports import ImportHook
from modelcheck.lang.order import STANDARD_PACKAGES
from modelcheck.lang.sorts import Sort
from modelcheck.tier_runtime.structure import PyObject

_UNCHANGED_PACKAGES: Final = (STANDARD_PACKAGES - {"asyncio"}) | {"modelcheck"}


class IdentityHashes:
    """The new `__hash__` methods of one model."""

    def __init__(self) -> None:
        self._methods: list[tuple[type, Callable[[object], int]]] = []
        self._kept_alive: list[object] = []
        self._is_active = False

    @contextmanager
    def activate(self) -> Generator[None]:
        """Install the methods, also in the classes of modules that a step imports."""
        if self._is_active:
            yield
            return
        hook = ImportHook(self._around_import)
        self._is_active = True
        sys.meta_path.insert(0, hook)
        try:
            for cls, method in self._methods:
                type.__setattr__(cls, "__hash__", method)
            if not self._methods:
                self._add_classes()
            yield
        finally:
            self._is_active = False
            sys.meta_path.remove(hook)
            for cls, _ in self._methods:
                type.__delattr__(cls, "__hash__")

    @contextmanager
    def _around_import(self, _name: str) -> Generator[None]:
        yield
        self._add_classes()

    def _add_classes(self) -> None:
        gc.unfreeze()  # A forked process has hidden its parent's objects from the collector.
        objects = gc.get_objects()
        classes = [each for each in objects if issubclass(type(each), type)]
        # A metaclass may define `__eq__`, and `id` is slow, since it calls the audit hooks.
        address = object.__hash__
        mixins = {address(base) for cls in classes for base in _mixins_before_no_hash(cls)}
        plain = [cls for cls in classes if _is_plain(cls) and address(cls) not in mixins]
        changed = {*map(address, plain)}
        heirs = {address(cls) for cls in classes if changed & {*map(address, cls.__mro__)}}
        older = [each for each in objects if address(type(each)) in heirs]
        self._kept_alive += older
        # The methods hold no object, or the search for sentinels would find that code reaches it.
        addresses = frozenset(map(address, older))
        for cls in plain:
            method = _constant_hash(cls, addresses)
            with suppress(TypeError):  # It is written in C.
                type.__setattr__(cls, "__hash__", method)
                self._methods.append((cls, method))


def _is_plain(cls: type) -> bool:
    """Return whether a class of the checked code inherits its hash from `object`."""
    package = str(vars(cls).get("__module__", "builtins")).partition(".")[0]
    if package in _UNCHANGED_PACKAGES or issubclass(cls, (type, Sort)):
        return False
    return all("__hash__" not in vars(base) for base in cls.__mro__[:-1])


def _mixins_before_no_hash(cls: type) -> Iterable[type]:
    """Return the bases in which a new method would make an unhashable class look hashable."""
    bases = cls.__mro__ if type.__getattribute__(cls, "__hash__") is None else ()
    return takewhile(lambda base: "__hash__" not in vars(base), bases)


def _constant_hash(cls: PyObject, older: frozenset[int]) -> Callable[[object], int]:
    def constant_hash(obj: PyObject) -> int:
        bases: PyObject = super(cls, obj)  # A mixin may stand before `str`.
        inherited: int = bases.__hash__()
        return 0 if inherited == object.__hash__(obj) and inherited not in older else inherited

    return constant_hash


def has_constant_hash(obj: object) -> bool:
    """Return whether a new method has replaced the address of an object."""
    return hashes_identity(type(obj)) and hash(obj) == 0


def hashes_identity(cls: type) -> bool:
    """Return whether a class hashes by identity, with CPython's method or a new one."""
    return cls.__hash__ is object.__hash__ or (
        cls.__eq__ is object.__eq__ and getattr(cls.__hash__, "__name__", "") == "constant_hash"
    )
