"""Locations in a state: a field, a path of keys and attributes, and perhaps a membership test."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.ir.expr import MakeRecord
from modelcheck.ir.stmt import Assign, LocalPlace
from modelcheck.ir.types import IntType
from modelcheck.ir.values import BagValue, MapValue, Record, format_selector, format_value

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.stmt import Place, Stmt
    from modelcheck.ir.values import Value


@dataclass(frozen=True, slots=True)
class Selector:
    """The field of a record."""

    name: str


@dataclass(frozen=True, slots=True)
class Member:
    """The test whether a collection contains `element`."""

    element: Value


class Absent:
    """The value of a location whose key or index does not exist."""


ABSENT: Final = Absent()


@dataclass(frozen=True, slots=True)
class Location:
    """`pc[0]`, `accounts[1].balance` or, if `member` is set, `Node1 in waiting`."""

    field: str
    path: tuple[Value | Selector, ...] = ()
    member: Member | None = None

    def value_in(self, value: Value) -> Value | Absent:
        """Return what is at this location if its field has `value`."""
        for key in self.path:
            match value, key:
                case Record(names=names), Selector(name) if name in names:
                    value = value.get(name)
                case _, Selector():
                    return ABSENT
                case MapValue(), _ if key in value:
                    value = value[key]
                case BagValue(), _:
                    value = value.count(key)
                case tuple(), int() if -len(value) <= key < len(value):
                    value = value[key]
                case _:
                    return ABSENT
        match value, self.member:
            case _, None:
                return value
            case BagValue(), Member(element):
                return value.count(element) != 0
            case frozenset() | tuple() | MapValue(), Member(element):
                return element in value
            case _:
                return ABSENT

    @property
    def name(self) -> str:
        """The field and the path, as in `accounts[1].balance`."""
        return self.field + "".join(
            format_selector(each.name) if isinstance(each, Selector) else f"[{format_value(each)}]"
            for each in self.path
        )

    def describe(self, value: Value | Absent) -> str:
        """Return `pc[0] = 3`, `Node1 not in waiting` or `votes[Node1] is absent`."""
        name = self.name
        if isinstance(value, Absent):
            return f"{name} is absent"
        if self.member is None:
            return f"{name} = {format_value(value)}"
        return f"{format_value(self.member.element)} {'in' if value else 'not in'} {name}"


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
