"""Locations in a state: a field, a path of keys and attributes, and perhaps a membership test."""

from __future__ import annotations

from collections import Counter
from dataclasses import field
from typing import TYPE_CHECKING, Final

from modelcheck.ir import values as val
from modelcheck.ir.expr import MakeRecord
from modelcheck.ir.stmt import Assign, LocalPlace, Place, Stmt
from modelcheck.ir.types import BagType, IntType, ListType, MapType, SetType, SortType, Type
from modelcheck.ir.values import Value
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import State


@frozen(slots=True)
class Selector:
    """The field of a record."""

    name: str


@frozen(slots=True)
class Member:
    """The test whether a collection contains `element`."""

    element: Value


class Absent:
    """The value of a location whose key or index does not exist."""


ABSENT: Final = Absent()


@frozen(slots=True)
class Location:
    """`pc[0]`, `accounts[1].balance` or, if `member` is set, `Node1 in waiting`."""

    field: str
    path: tuple[Value | Selector, ...] = ()
    member: Member | None = None

    def value_in(self, value: Value) -> Value | Absent:
        """Return what is at this location if its field has `value`."""
        for key in self.path:
            match value, key:
                case val.Record(names=names), Selector(name) if name in names:
                    value = value.get(name)
                case _, Selector():
                    return ABSENT
                case val.MapValue(), _ if key in value:
                    value = value[key]
                case val.BagValue(), _:
                    value = value.count(key)
                case tuple(), int() if -len(value) <= key < len(value):
                    value = value[key]
                case _:
                    return ABSENT
        match value, self.member:
            case _, None:
                return value
            case val.BagValue(), Member(element):
                return value.count(element) != 0
            case frozenset() | tuple() | val.MapValue(), Member(element):
                return element in value
            case _:
                return ABSENT

    @property
    def name(self) -> str:
        """The field and the path, as in `accounts[1].balance`."""
        return self.field + "".join(map(path_text, self.path))

    @property
    def collection(self) -> str:
        """The name without the keys, as in `accounts.balance`."""
        return self.field + "".join(path_text(x) for x in self.path if isinstance(x, Selector))

    @property
    def keys(self) -> tuple[Value, ...]:
        """The keys on the path; `links[a, b]` has two, like `links[a][b]`."""
        keys: list[Value] = []
        for key in self.path:
            if isinstance(key, val.Record) and val.is_tuple(key.type_name):
                keys += key.values
            elif not isinstance(key, Selector):
                keys.append(key)
        return tuple(keys)

    def describe(self, value: Value | Absent) -> str:
        """Return `pc[0] = 3`, `Node1 not in waiting` or `votes[Node1] is absent`."""
        name = self.name
        if isinstance(value, Absent):
            return f"{name} is absent"
        if self.member is None:
            return f"{name} = {val.format_value(value)}"
        return f"{val.format_value(self.member.element)} {'in' if value else 'not in'} {name}"


def path_text(key: Value | Selector) -> str:
    """Return one step of a path: `.balance` or `[1]`."""
    is_field = isinstance(key, Selector)
    return val.format_selector(key.name) if is_field else f"[{val.format_value(key)}]"


def updated_place(statement: Assign, body: Sequence[Stmt]) -> Place | None:
    """Return the record for whose update in `body` the `statement` sets a temporary, if any.

    `r.xs.append(x)` is lowered to `new = r.xs + [x]; old = r; r = R(old.y, new)`, all of which
    start at one column.  These reads are not the user's, unlike that of a number in `r.n += 1`.
    """
    if not isinstance(statement.place, LocalPlace) or isinstance(statement.value.type, IntType):
        return None
    start = statement.span.line, statement.span.column
    updates = (x for x in body if isinstance(x, Assign) and isinstance(x.value, MakeRecord))
    return next((x.place for x in updates if (x.span.line, x.span.column) == start), None)


# --- Flatten a state into its collection elements and map entries.


@frozen(slots=True)
class StateItem:
    """A value stored in `field` under the map keys `path`.

    For an element of `nodes[1].inbox`, they are `nodes.inbox` and `(1,)`.  An item that a step
    reads `is_counted` if the step selects it from many, as in counting votes, and `is_merged` if it
    goes from one argument's part of the field into another's.
    """

    is_counted: bool = field(default=False, compare=False, kw_only=True)
    is_merged: bool = field(default=False, compare=False, kw_only=True)
    field: str
    path: tuple[Value, ...]
    value: Value

    def is_in(self, name: str) -> bool:
        """Return whether it is in the field `name`, or in a record there."""
        return self.field == name or self.field.startswith((f"{name}.", f"{name}["))


def collection_items(module: Module, state: State | None) -> Counter[StateItem]:
    """Count the elements of all collections in a state, except in ghost fields."""
    counts: Counter[StateItem] = Counter()
    for declared, value in zip(module.fields, state or (), strict=bool(state)):
        if not declared.ghost:
            _count_items(counts, declared.name, (), value)
    return counts


def _count_items(
    counts: Counter[StateItem], name: str, path: tuple[Value, ...], value: Value
) -> None:
    match value:
        case val.MapValue(pairs):
            for key, inner in pairs:
                _count_items(counts, name, (*path, key), inner)
        case val.Record(kind) if val.is_frame(kind):  # Locals are private, so never messages.
            pass
        case val.Record(_, names, values):
            for attribute, inner in zip(names, values, strict=True):
                _count_items(counts, name + val.format_selector(attribute), path, inner)
        case _:
            for keys, item, count in nested_items(value, path):
                counts[StateItem(name, keys, item)] += count


def nested_items(
    value: Value, path: tuple[Value, ...] = ()
) -> Iterator[tuple[tuple[Value, ...], Value, int]]:
    """Yield the keys, value and count of each element of a collection.

    A map or a list of collections has the elements of these, under its keys or indexes.
    """
    match value:
        case val.MapValue(pairs):
            for key, inner in pairs:
                yield from nested_items(inner, (*path, key))
        case val.BagValue(counts):
            yield from ((path, item, count) for item, count in counts)
        case frozenset():
            yield from ((path, item, 1) for item in val.sorted_canonically(value))
        case tuple() if not isinstance(value, val.Text):
            for index, item in enumerate(value):
                if is_scalar(item) or isinstance(item, val.Text):
                    yield path, item, 1
                else:
                    yield from nested_items(item, (*path, index))
        case _:
            pass


def scalar_entries(module: Module, state: State | None) -> frozenset[StateItem]:
    """Return the map entries whose values are not collections, such as `mode[p]`."""
    return frozenset(
        StateItem(declared.name, path, value)
        for declared, top in zip(module.fields, state or (), strict=bool(state))
        if not declared.ghost
        for path, value in _scalar_leaves(top)
        if path
    )


def _scalar_leaves(
    value: Value, path: tuple[Value, ...] = ()
) -> Iterator[tuple[tuple[Value, ...], Value]]:
    if isinstance(value, val.MapValue):
        for key, inner in value.items:
            yield from _scalar_leaves(inner, (*path, key))
    elif is_scalar(value):
        yield path, value


def is_scalar(value: Value) -> bool:
    """Return whether a value is not a collection."""
    return not isinstance(value, (frozenset, tuple, val.MapValue, val.BagValue))


def is_channel_type(type_: Type) -> bool:
    """Return whether the type maps each pair of elements of one sort to a collection."""
    match type_:
        case MapType(SortType(name), MapType(SortType(other), SetType() | ListType() | BagType())):
            return name == other
        case _:
            return False
