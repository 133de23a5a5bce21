"""The base of container proxies that journal their reads and writes, as in a transaction.

They wrap the built-in containers instead of extending them, because C code reads a subclass's
items without calling its methods.  Frequent operations touch single keys.  Any other is run by the
built-in class on a copy, which counts as reading the whole container.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from itertools import count
from typing import Any, Final, NamedTuple, TypeAlias

from modelcheck.engines.python.codec import Codec
from modelcheck.lang.order import in_order
from modelcheck.logs.events import ANY
from modelcheck.tier_runtime.structure import PyObject

ABSENT: Final[Any] = object()
"""The value of a key that a set or dict lacks."""

Location: TypeAlias = tuple[int, object]
"""The id of a container, and a key.  A list is one location, with the key `None`."""

Scan: TypeAlias = tuple[int, object]
"""The id of a container, and a pattern: a read of which matching keys it has."""

Write: TypeAlias = tuple["Tracked", object, PyObject, bool]
"""A container, a key, the value that `swap` restores, and whether the key came or went."""

Adopter: TypeAlias = Callable[[PyObject], PyObject]
"""Returns the unshared form in which a value is stored, or raises `TypeMismatch`."""


class Journal:
    """The accesses to the containers of one state."""

    def __init__(self) -> None:
        self.reads: list[Location] = []
        self.scans: list[Scan] = []
        self.dirty: list[Tracked] = []
        """The containers with uncommitted changes."""
        self.is_exact = True
        """False once a proxy may have behaved differently from its built-in class."""
        self.has_all_reads = True
        """If false when a state is loaded, lookups of fields and in dicts are not journalled."""
        self.monotone_fields: frozenset[str] = frozenset()
        """The fields whose lists the running action reads only monotonically."""
        self.monotone_reads: list[Location] = []
        """Its reads of those lists, which are not in `reads`."""
        self.ids = count()
        self.read = self.reads.append

    def roll_back(self) -> None:
        """Discard the uncommitted changes."""
        while self.dirty:
            self.dirty.pop().roll_back()


def undo(writes: Sequence[Write]) -> list[Write]:
    """Undo `writes`, and return the writes whose undoing restores them."""
    return [(node, key, node.swap(key, old), flag) for node, key, old, flag in reversed(writes)]


class Shape(NamedTuple):
    """How to store the keys and items of a container.

    `check` checks the length of a list, and `default` is the factory of a `defaultdict`.
    `field` is the field that a list is part of.
    """

    adopt_key: Adopter
    adopt_item: Adopter
    check: PyObject = None
    default: PyObject = None
    field: str | None = None


class Box(NamedTuple):
    """A mutable value without a proxy, frozen.  A step that reads it gets a copy to change."""

    frozen: object
    codec: Codec


class Tracked:
    """A container of the state.  `saved` has what its uncommitted changes have replaced."""

    __slots__ = ("data", "id", "journal", "order", "read", "saved", "shape")
    __hash__: PyObject = None  # as for the built-in containers
    builtin: PyObject

    def __init_subclass__(cls) -> None:
        """Add the other methods of `builtin`.  A `__getattr__` would slow down every attribute."""
        for name in dir(cls.builtin):
            if not name.startswith("_") and not hasattr(cls, name):
                setattr(cls, name, _run_on_copy(_method_caller(name)))

    def __init__(self, data: PyObject, shape: Shape, journal: Journal) -> None:
        """Take ownership of `data`."""
        self.data, self.shape, self.journal = data, shape, journal
        self.id = next(journal.ids)
        self.read = journal.read
        self.saved: PyObject = None
        self.order: tuple[object, ...] | None = None

    def plain(self) -> PyObject:
        """Return a shallow copy of the built-in class."""
        raise NotImplementedError

    def write_back(self, changed: PyObject, /) -> None:
        """Make the contents those of a changed copy."""
        raise NotImplementedError

    def normalise(self) -> None:
        """Check and adopt the uncommitted values.

        Raises: `TypeMismatch`.
        """
        raise NotImplementedError

    def swap(self, key: object, value: PyObject, /) -> PyObject:
        """Set a location without journalling, and return its previous value."""
        raise NotImplementedError

    def commit(self, writes: list[Write]) -> None:
        """Append the net changes to `writes`."""
        raise NotImplementedError

    def roll_back(self) -> None:
        """Discard the uncommitted changes."""
        for key, old in self.saved.items():
            self.swap(key, old)
        self.saved = None

    def contents(self) -> PyObject:
        """Return `data`, having journalled a read of all of it."""
        self.journal.scans.append((self.id, ANY))
        return self.data

    def save(self, key: object, old: object) -> None:
        """Record the value of a location before its first uncommitted change."""
        if self.saved is None:
            self.saved = {key: old}
            self.journal.dirty.append(self)
        else:
            self.saved.setdefault(key, old)

    @property
    def __class__(self) -> type:  # for `isinstance` and `match`
        return self.builtin

    def __len__(self) -> int:
        self.journal.scans.append((self.id, ANY))
        return len(self.data)

    def __iter__(self) -> Iterator[PyObject]:
        self.journal.scans.append((self.id, ANY))
        if self.order is None:
            self.order = tuple(in_order(self.data))
        return iter(self.order)

    def __reversed__(self) -> Iterator[PyObject]:
        return reversed(self.plain())

    def __repr__(self) -> str:
        return repr(self.plain())

    def __copy__(self) -> PyObject:
        return self.plain()

    def __deepcopy__(self, memo: dict[int, object]) -> PyObject:
        return deepcopy(self.plain())


def _unwrap(value: PyObject) -> PyObject:
    return value.plain() if isinstance(value, Tracked) else value


def _method_caller(name: str) -> Callable[..., PyObject]:
    """Return a late-bound method, so that the proxy of a `Counter` can inherit that of a `dict`."""

    def call(copy: PyObject, /, *arguments: PyObject, **keywords: PyObject) -> PyObject:
        return getattr(copy, name)(*arguments, **keywords)

    return call


def _run_on_copy(function: Callable[..., PyObject]) -> Callable[..., PyObject]:
    """Return a method that applies `function` to a built-in copy, and keeps any changes."""

    def method(self: Tracked, /, *arguments: PyObject, **keywords: PyObject) -> PyObject:
        copy = self.plain()
        try:
            result = function(copy, *map(_unwrap, arguments), **keywords)
        finally:
            self.write_back(copy)
        return self if result is copy else result

    return method


def _reflected(function: Callable[..., PyObject]) -> Callable[..., PyObject]:
    def method(self: Tracked, left: PyObject) -> PyObject:
        # This is also how `left |= self` is run, which should have changed `left` in place.
        if isinstance(left, (set, list)):
            self.journal.is_exact = False
        return function(left, self.plain())

    return method


for _name in ("or", "and", "sub", "xor", "add", "mul"):
    setattr(Tracked, f"__{_name}__", _run_on_copy(getattr(operator, f"__{_name}__")))
    setattr(Tracked, f"__i{_name}__", _run_on_copy(getattr(operator, f"__i{_name}__")))
    setattr(Tracked, f"__r{_name}__", _reflected(getattr(operator, f"__{_name}__")))
for _name in ("eq", "ne", "lt", "le", "gt", "ge", "pos", "neg"):
    setattr(Tracked, f"__{_name}__", _run_on_copy(getattr(operator, _name)))
