"""Plain values: hashable descriptions of objects, in which an engine and CPython are compared.

They are only compared and displayed; the live instance is never rebuilt from them.  Scalars stand
for themselves, every sequence is a tuple, and every set a frozenset.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Hashable, Iterable, Mapping
from enum import Enum
from functools import cached_property, lru_cache
from typing import Any, Final, NamedTuple, TypeAlias

from modelcheck.lang import Component, Map, Spec
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.sorts import Sort, element_at

Plain: TypeAlias = Hashable
PyObject: TypeAlias = Any  # an object of the user's program, known only at run time


class Undecidable(BaseException):
    """The live instance cannot say, as when an argument has no counterpart in its module."""


class Element(NamedTuple):
    """An element of a sort, or a member of an enum."""

    type_name: str
    name: str


class Record(NamedTuple):
    """An instance of a user's class."""

    type_name: str
    attributes: frozenset[tuple[str, Plain]]


class Entries(NamedTuple):
    """A mapping, without its order and without zero counts."""

    pairs: frozenset[tuple[Plain, Plain]]


class DictEntries(Entries):
    """A `dict` with fixed keys, which a compiled spec treats as a record."""

    __slots__ = ()


class NamedItems(tuple[Plain, ...]):  # noqa: SLOT001  # a tuple cannot have slots
    """A named tuple which, as in CPython, equals any tuple with these items."""

    type_name: str


class PartialFrame:
    """Base class of the dataclasses that have only the observable slots of a process's frame."""


UNASSIGNED: Final = "<unassigned>"
"""The value of a saved local that has none."""

OPAQUE: Final = Element("", "...")
"""An object that has no plain value, such as a function.  A field with one is not compared."""

_SCALARS: Final = frozenset({type(None), bool, int, str, bytes})
_SEQUENCES: Final = frozenset[type]({tuple, list, deque})
_MAPPINGS: Final = frozenset[type]({dict, defaultdict, Map})


def named_items(type_name: str, items: Iterable[Plain]) -> NamedItems:
    """Return the plain value of a named tuple."""
    value = NamedItems(items)
    value.type_name = type_name
    return value


def exception_value(type_name: str) -> Element:
    """Return the plain value of an exception, of which only the class is compared."""
    return Element("", f"{type_name}(...)")


def are_same(first: Iterable[Plain], second: Iterable[Plain]) -> bool:
    """Return whether two lists of fields are equal wherever both are known."""
    return all(a == b or OPAQUE in (a, b) for a, b in zip(first, second, strict=True))


class Reader:
    """Describes objects, and remembers the parts that it met."""

    def __init__(self) -> None:
        self.parts: list[tuple[Plain, PyObject]] = []
        self._elements: dict[int, Element] = {}  # by `id`; `parts` keeps the objects alive
        self._is_opaque = False
        self._compounds: dict[int, Plain] = {}
        """The value of each compound object of the current field, by `id`."""

    def read_field(self, obj: object) -> Plain:
        """Return the plain value of `obj`, or `OPAQUE` if any part of it is."""
        self._is_opaque = False
        self._compounds.clear()
        try:
            value = self.read(obj)
        except RecursionError:
            return OPAQUE
        return OPAQUE if self._is_opaque else value

    def read(self, obj: PyObject) -> Plain:
        """Return the plain value of `obj`."""
        cls = class_of(obj)
        if cls in _SCALARS:
            value = obj
        else:
            value = self._elements.get(id(obj)) or self._read_once(obj, cls)
            self._is_opaque |= value is OPAQUE
        self.parts.append((value, obj))
        return value

    def _read_once(self, obj: PyObject, cls: type[PyObject]) -> Plain:
        if id(obj) not in self._compounds:
            self._compounds[id(obj)] = OPAQUE  # A cycle ends here.
            self._compounds[id(obj)] = self._read_compound(obj, cls)
        return self._compounds[id(obj)]

    def _read_compound(self, obj: PyObject, cls: type[PyObject]) -> Plain:
        read = self.read
        if issubclass(cls, Sort):
            return self._elements.setdefault(id(obj), Element(cls.__name__, repr(obj)))
        if cls is set or cls is frozenset:
            members = frozenset(map(read, obj))
            return members if len(members) == len(obj) else OPAQUE
        if cls in _MAPPINGS or cls is Counter:
            items = [item for item in obj.items() if cls is not Counter or item[1] != 0]
            entries = {read(key): read(item) for key, item in items}
            return Entries(frozenset(entries.items())) if len(entries) == len(items) else OPAQUE
        if cls in _SEQUENCES:
            return tuple(map(read, obj))
        if issubclass(cls, Enum):
            return Element(cls.__name__, obj.name) if obj.name in cls.__members__ else OPAQUE
        if issubclass(cls, tuple) and hasattr(cls, "_fields") and not cls.__dictoffset__:
            return named_items(cls.__name__, map(read, obj))
        if cls is OrderedDict:
            return tuple((read(key), read(item)) for key, item in obj.items())
        if cls is float:
            return obj if obj == obj else OPAQUE  # noqa: PLR0124  # NaN
        return self._read_instance(obj, cls)

    def _read_instance(self, obj: PyObject, cls: type[PyObject]) -> Plain:
        if issubclass(cls, BaseException):
            return exception_value(cls.__name__)
        is_readable, slots, has_cache = _class_layout(cls)
        if not is_readable:
            return OPAQUE
        names: list[str] = [
            *getattr(obj, "__dict__", ()),
            *(name for name in slots if hasattr(obj, name)),
        ]
        omitted = "__orig_class__", *getattr(cls, "_OMITTED_BY_TRACES", ())
        attributes = [
            (name, self.read(getattr(obj, name))) for name in names if name not in omitted
        ]
        # An engine may drop a cached value.
        return OPAQUE if has_cache else Record(cls.__name__, frozenset(attributes))


class _ClassLayout(NamedTuple):
    """What a class statement fixes for all instances."""

    is_readable: bool
    slots: tuple[str, ...]
    has_cached_property: bool


@lru_cache
def _class_layout(cls: type[PyObject]) -> _ClassLayout:
    is_native = any(not base.__flags__ & _HEAP_TYPE for base in cls.__mro__[:-1])
    members = [item for base in cls.__mro__[:-1] for item in vars(base).items()]
    return _ClassLayout(
        is_readable=not (is_native or issubclass(cls, Spec | Component) or cls is object),
        slots=tuple(name for name, member in members if class_of(member) is _SLOT),
        has_cached_property=any(is_a(member, cached_property) for _, member in members),
    )


_HEAP_TYPE: Final = 1 << 9
"""The flag `Py_TPFLAGS_HEAPTYPE`, which the classes of the interpreter itself lack."""
_SLOT: Final = type(vars(Sort)["index"])


def build(value: PyObject, classes: Mapping[str, PyObject]) -> object:
    """Return a new object with this plain value, for use as an argument.

    Raises: `LookupError` if its class is unknown.
    """
    match value:
        case Element(type_name, name):
            cls = classes[type_name]
            is_enum = issubclass(cls, Enum)
            return cls[name] if is_enum else element_at(cls, int(name[len(type_name) :]) - 1)
        case Record(type_name, attributes):
            record = object.__new__(classes[type_name])
            for name, part in attributes:
                object.__setattr__(record, name, build(part, classes))
            return record
        case Entries(pairs):
            entries = {build(key, classes): build(item, classes) for key, item in _sorted(pairs)}
            return entries if isinstance(value, DictEntries) else Map(entries)
        case NamedItems():
            return tuple.__new__(classes[value.type_name], [build(v, classes) for v in value])
        case _ if is_a(value, (tuple, frozenset)):
            return class_of(value)(build(part, classes) for part in value)
        case _:
            return value


def format_plain(value: PyObject) -> str:
    """Return the text of a plain value, which does not depend on hashes."""
    match value:
        case Element(_, name):
            return name
        case Record(type_name, attributes):
            parts = (f"{name}={format_plain(part)}" for name, part in _sorted(attributes))
            return f"{type_name}({', '.join(parts)})"
        case Entries(pairs):
            parts = (f"{format_plain(key)}: {format_plain(item)}" for key, item in _sorted(pairs))
            return f"{{{', '.join(parts)}}}"
        case NamedItems():
            return f"{value.type_name}({', '.join(map(format_plain, value))})"
        case tuple():
            return f"[{', '.join(map(format_plain, value))}]"
        case frozenset():
            return f"{{{', '.join(sorted(map(format_plain, value)))}}}"
        case _:
            return repr(value)


def _sorted(pairs: Iterable[tuple[Any, Plain]]) -> list[tuple[Any, Plain]]:
    return sorted(pairs, key=lambda pair: format_plain(pair[0]))
