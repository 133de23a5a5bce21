"""Remove the entries that a plain instance gains, but that are no part of the spec's state.

A `Counter` loses its zero counts after each step (decision 003), and a `defaultdict` does not keep
the defaults that an observation looks up.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from contextlib import suppress
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from modelcheck.ir.types import BagType, ListType, MapType, RecordType, UnionType
from modelcheck.lang.order import is_a
from modelcheck.runtime.structure import UnsupportedObject, decompose, leaf_key

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.ir.types import Type
    from modelcheck.runtime.structure import PyObject

_MAX_SEARCHED: Final = 64
"""The size of the largest collection that is searched after every step."""


class ImplicitEntries:
    """Finds the counters and default dicts of an instance.

    Unless `is_thorough`, it skips large collections, so that a step takes constant time.
    """

    def __init__(self, program: Program, *, is_thorough: bool) -> None:
        """Select the fields that may have any."""
        self._fields = [
            attrgetter(each.name)
            for each in program.module.fields
            if program.runtime is not None or _has_defaults(each.type)
        ]
        self._is_thorough = is_thorough
        self.has_skipped = False

    def drop_zeros(self, instance: object) -> None:
        """Remove the zero counts that a step has left."""
        for each in self._mappings(instance) if self._fields else ():
            if is_a(each, Counter) and self._is_searched(each) and 0 in each.values():
                for key in [key for key, count in each.items() if count == 0]:
                    del each[key]

    def read(self, location: Callable[[PyObject], object], instance: object) -> PyObject:
        """Return the value of a location, and remove the defaults that it has inserted."""
        if not self._fields:
            return location(instance)
        sizes = [(each, len(each)) for each in self._mappings(instance)]
        value = location(instance)
        for each, size in reversed(sizes):
            while len(each) > size:
                each.popitem()
        return value

    def _mappings(self, instance: object) -> Iterator[PyObject]:
        stack: list[PyObject] = []
        for field in self._fields:
            with suppress(AttributeError):  # The check of bounds reports an unset field.
                stack.append(field(instance))
        seen: set[int] = set()
        while stack:
            value = stack.pop()
            if id(value) in seen or is_a(value, (set, frozenset)) or leaf_key(value) is not None:
                continue
            seen.add(id(value))
            if is_a(value, (Counter, defaultdict)):
                yield value
            if not is_a(value, Counter) and self._is_searched(value):
                with suppress(UnsupportedObject):
                    stack += decompose(value)[1]

    def _is_searched(self, value: PyObject) -> bool:
        if self._is_thorough or not hasattr(value, "__len__") or len(value) <= _MAX_SEARCHED:
            return True
        self.has_skipped = True
        return False


def _has_defaults(type_: Type) -> bool:
    match type_:
        case BagType():
            return True
        case MapType(_, item):
            return type_.default is not None or _has_defaults(item)
        case ListType(element):
            return _has_defaults(element)
        case RecordType(_, fields):
            return any(_has_defaults(each) for _, each in fields)
        case UnionType(options=options):
            return any(map(_has_defaults, options))
        case _:
            return False
