"""A lazy hash index of a list, for `in`, `count` and `index` in amortised constant time.

A spec that records an order searches a list that grows with the log, as in `m not in self.log`.
The index covers a prefix of the list.  A query first extends it over what has been appended, so
appends need no hook; any other change must first `truncate` it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from modelcheck.ir.expr import Concat, Expr, FieldRead, Lookup
from modelcheck.ir.module import Field, Module
from modelcheck.ir.stmt import Assign, CallStmt, FieldPlace, KeyPlace, Place, root_place
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.types import ListType, MapType, Type, is_mutable
from modelcheck.tier_runtime.structure import PyObject

MIN_INDEXED: Final = 64
"""A shorter list is scanned."""
_SCANS_PER_BUILD: Final = 16
"""Building the index costs about this many scans, so a list that is often rewritten has none."""


class ListIndex:
    """The positions of the items in a list.  Requires: the items are immutable."""

    __slots__ = ("_length", "_positions", "_scans")

    def __init__(self) -> None:
        self._positions: dict[object, list[int]] = {}
        self._length = 0
        """The length of the prefix that is indexed."""
        self._scans = 0

    def positions(self, items: list[object], item: object) -> Sequence[int] | None:
        """Return where `item` is in `items`, in order, or `None` if the caller should scan."""
        if len(items) < MIN_INDEXED:
            return None
        if self._scans < _SCANS_PER_BUILD:
            self._scans += 1
            return None
        try:
            while self._length < len(items):
                self._positions.setdefault(items[self._length], []).append(self._length)
                self._length += 1
            return self._positions.get(item, ())
        except TypeError:  # An unhashable `set` may equal a `frozenset`.
            return None

    def truncate(self, items: list[object], start: int) -> None:
        """Forget the items from `start` on, which are about to change."""
        if start == 0:
            self._positions.clear()
            self._length = self._scans = 0
        while self._length > start:
            self._length -= 1
            self._positions[items[self._length]].pop()


class IndexedList(list[object]):
    """A `list` with an index.  Requires: it is only appended to."""

    __slots__ = ("_index",)

    def __init__(self, items: list[object]) -> None:
        super().__init__(items)
        self._index = ListIndex()

    def __contains__(self, item: object) -> bool:
        positions = self._index.positions(self, item)
        return super().__contains__(item) if positions is None else bool(positions)

    def count(self, item: object, /) -> int:
        positions = self._index.positions(self, item)
        return super().count(item) if positions is None else len(positions)

    def index(self, item: object, /, *limits: PyObject) -> int:
        positions = None if limits else self._index.positions(self, item)
        return positions[0] if positions else super().index(item, *limits)

    def __reduce_ex__(self, _protocol: object, /) -> PyObject:
        return list, (list(self),)  # A copy must not share the index.


def append_only_fields(module: Module) -> list[Field]:
    """Return the fields that actions change, and only by appending in place to their lists."""
    bodies = (statement for action in module.actions for statement in action.function.body)
    appended: set[str] = set()
    rewritten: set[str] = set()
    for node in walk_with_callees(*bodies):
        match node:
            case Assign(place, Concat(left), in_place=True) if _is_read_of(left, place):
                appended.update(_field_of(place))
            case Assign(place):
                rewritten.update(_field_of(place))
            case CallStmt(_, result) if result is not None:
                rewritten.update(_field_of(result))
            case _:
                pass
    return [field for field in module.fields if field.name in appended - rewritten]


def _field_of(place: Place) -> list[str]:
    root = root_place(place)
    return [root.name] if isinstance(root, FieldPlace) else []


def _is_read_of(value: Expr, place: Place) -> bool:
    match value, place:
        case FieldRead(name), FieldPlace(target):
            return name == target
        case Lookup(operand, key), KeyPlace(base, target_key):
            return key == target_key and _is_read_of(operand, base)
        case _:
            return False


def convert_lists(value: PyObject, type_: Type, cls: type[list[object]]) -> PyObject:
    """Return `value` as a `cls` if it is a list of immutable items; in a dict, convert in place."""
    match type_:
        case ListType(element) if type(value) in {list, IndexedList} and not is_mutable(element):
            return value if type(value) is cls else cls(value)
        case MapType(_, item, frozen=False):
            for key in value:
                value[key] = convert_lists(value[key], item, cls)
            return value
        case _:
            return value
