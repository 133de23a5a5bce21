"""Format a spec's objects with the log's names, at a length that is independent of their size."""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum
from functools import cached_property
from heapq import nsmallest
from itertools import chain, islice
from typing import Final

from modelcheck.engines.python.value_conversion import Labelled
from modelcheck.ir.values import Atom, Record, format_value
from modelcheck.lang.order import class_of, field_names, is_a, place_of
from modelcheck.lang.sorts import Sort
from modelcheck.source.quoting import escape_controls, string_literal
from modelcheck.tier_runtime.structure import PyObject

_MAX_ITEMS: Final = 6
_MAX_CHARACTERS: Final = 60
_MAX_SIMILAR: Final = 3
_MAX_DEPTH: Final = 6
_WORD: Final = re.compile(r'"(?:[^"\\]|\\.)*"|\w+')


class ObjectFormatter:
    """Formats like `format_value`, but elides the middle of strings and all but a few items."""

    def __init__(self, names: Mapping[PyObject, str]) -> None:
        """`names` has the log's name of each sort element that the log mentions."""
        self._names = names

    def __call__(self, obj: PyObject, depth: int = 0) -> str:
        """Return `obj` on one line, without control characters."""
        if isinstance(obj, Sort):
            name = self._names.get(obj)
            return Sort.__repr__(obj) if name is None else _elide(escape_controls(name)) or '""'
        if isinstance(obj, Missing):
            return obj.value
        if isinstance(obj, Enum):
            return obj.name or str(obj)
        if isinstance(obj, str):
            return string_literal(_elide(obj))
        if isinstance(obj, Labelled):
            return self.rename(format_value(obj.value))
        if obj is None or isinstance(obj, (int, float, bytes, range)):
            return _elide(repr(obj))
        return "..." if depth > _MAX_DEPTH else self._format_container(obj, depth + 1)

    def is_element(self, obj: PyObject) -> bool:
        """Return whether `obj` is of a sort, and so looks like the text that names it."""
        return isinstance(obj, Sort)

    def contrast(self, one: PyObject, other: PyObject) -> tuple[str, str]:
        """Format two unequal objects, leaving out common parts if elision hides the difference."""
        texts = self(one), self(other)
        if texts[0] != texts[1]:
            return texts
        if is_a(one, (set, frozenset)) and is_a(other, (set, frozenset)):
            return f"{self(one - other)} | ...", f"{self(other - one)} | ..."
        if is_a(one, Mapping) and is_a(other, Mapping):
            left, right = (
                {key: a[key] for key in a if key not in b or a[key] != b[key]}
                for a, b in ((one, other), (other, one))
            )
            return f"{self(left)} | ...", f"{self(right)} | ..."
        if class_of(one) is class_of(other) and is_a(one, (str, list, tuple)):
            pairs = enumerate(zip(one, other, strict=False))
            index = next((n for n, (a, b) in pairs if a != b), min(len(one), len(other)))
            part = slice(index, index + (_MAX_CHARACTERS // 2 if is_a(one, str) else 1))
            return f"{self(one[part])} at index {index}", f"{self(other[part])} at index {index}"
        return f"{texts[0]} ({class_of(one).__name__})", f"{texts[1]} ({class_of(other).__name__})"

    def members_like(self, wanted: PyObject, container: PyObject) -> str:
        """Format a container; of a large set, only the members most like `wanted`."""
        if not is_a(container, (set, frozenset)) or len(container) <= _MAX_SIMILAR:
            return self(container)
        named, cls = {*elements_of(wanted)}, class_of(wanted)

        def distance(member: PyObject) -> tuple[bool, int, str]:
            shared = named.intersection(elements_of(member))
            rarity = sum(len(class_of(element)) for element in shared)  # pyright: ignore[reportArgumentType]
            return class_of(member) is not cls, -rarity, self(member)

        nearest = map(self, nsmallest(_MAX_SIMILAR, container, key=distance))
        return f"{{{', '.join(nearest)}, <{len(container) - _MAX_SIMILAR:,} more>}}"

    def call(self, name: str, arguments: Iterable[PyObject]) -> str:
        """Return a call of `name`."""
        return f"{name}({', '.join(map(self, arguments))})"

    def rename(self, text: str) -> str:
        """Replace the names of elements in a message, except inside string literals."""
        elements = self._elements_by_default_name
        renamed = _WORD.sub(lambda w: self(elements[w[0]]) if w[0] in elements else w[0], text)
        return escape_controls(renamed)

    @cached_property
    def _elements_by_default_name(self) -> dict[str, PyObject]:
        return {Sort.__repr__(name): name for name in self._names}

    def _format_container(self, obj: PyObject, depth: int) -> str:
        cls = class_of(obj)
        if (fields := getattr(cls, "_fields", None) or field_names(cls)) is not None:
            parts = (getattr(obj, name) for name in fields)
            texts = (Atom(type(part).__name__, self(part, depth), 0) for part in parts)
            return format_value(Record(cls.__name__, tuple(fields), tuple(texts)))
        if is_a(obj, (list, deque, tuple)):
            last = [self(item, depth) for item in islice(reversed(obj), _MAX_ITEMS)]
            text = ", ".join([*_omitted(obj), *reversed(last)])
            return f"({text})" if cls is tuple else f"[{text}]"
        if is_a(obj, Mapping):
            items = (f"{self(key, depth)}: {self(obj[key], depth)}" for key in _first(obj))
            return f"{{{', '.join([*items, *_omitted(obj)])}}}"
        if is_a(obj, (set, frozenset)):
            return f"{{{', '.join([*(self(key, depth) for key in _first(obj)), *_omitted(obj)])}}}"
        attributes = getattr(obj, "__dict__", {})
        named = (f"{name}={self(value, depth)}" for name, value in attributes.items())
        args = obj.args if is_a(obj, BaseException) else ()
        parts = chain((self(argument, depth) for argument in args), named)
        return f"{cls.__name__}({', '.join(islice(parts, _MAX_ITEMS))})"


def _first(keys: PyObject) -> list[PyObject]:
    try:
        return nsmallest(_MAX_ITEMS, keys, key=place_of)
    except TypeError:
        return nsmallest(_MAX_ITEMS, keys, key=repr)


def _omitted(collection: PyObject) -> list[str]:
    count = len(collection) - _MAX_ITEMS
    return [f"<{count:,} more>"] if count > 0 else []


def _elide(text: str) -> str:
    half = _MAX_CHARACTERS // 2
    return text if len(text) <= _MAX_CHARACTERS else f"{text[:half]}...{text[3 - half :]}"


class Missing(Enum):
    """The value of a location that does not exist."""

    VALUE = "<no such entry>"


def elements_of(obj: PyObject) -> Iterator[PyObject]:
    """Yield the sort elements in a value."""
    if isinstance(obj, Sort):
        yield obj
    elif is_a(obj, (tuple, list, frozenset, set)):
        for item in obj:
            yield from elements_of(item)
    else:
        for name in field_names(class_of(obj)) or ():
            yield from elements_of(getattr(obj, name))
