"""IR nodes for operations on sets, bags, lists and maps."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.ir.expr.scalars import Literal
from modelcheck.ir.types import (
    INT,
    BagType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    SetType,
    Type,
)
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr
    from modelcheck.ir.expr.operators import BagOp, SetOp


@dataclass(frozen=True, slots=True)
class SetBinary:
    """`left op right` on sets."""

    op: SetOp
    left: Expr
    right: Expr
    type: SetType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class BagBinary:
    """`left op right` on bags."""

    op: BagOp
    left: Expr
    right: Expr
    type: BagType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Merge:
    """`left | right` on maps; for duplicate keys `right` wins."""

    left: Expr
    right: Expr
    type: MapType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Concat:
    """`left + right` on lists."""

    left: Expr
    right: Expr
    type: ListType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Size:
    """`len(operand)` of a set, map, list or iterable."""

    operand: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Total:
    """`operand.total()` of a bag."""

    operand: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Lookup:
    """`operand[key]` of a map; a missing key is an evaluation error."""

    operand: Expr
    key: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)

    @property
    def is_tabulated(self) -> bool:
        """Whether this may be a table for the presumed values of `key`, so CPython has no error."""
        table = self.operand
        is_table = (
            isinstance(table, Literal) and isinstance(table.type, MapType) and table.type.frozen
        )
        return is_table and type(self.key.type) is not EnumType


@dataclass(frozen=True, slots=True)
class GetOr:
    """`operand.get(key, default)`."""

    operand: Expr
    key: Expr
    default: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Index:
    """`operand[index]` of a list, as in Python; an index out of range is an evaluation error."""

    operand: Expr
    index: Expr
    type: Type
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Slice:
    """`operand[start:stop]` of a list, with the bounds clamped as in Python."""

    operand: Expr
    start: Expr | None
    stop: Expr | None
    type: ListType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class CountOf:
    """The multiplicity of `element` in a bag or list: `bag[element]`, `items.count(element)`."""

    operand: Expr
    element: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class IndexOf:
    """`operand.index(element)`; a missing element is an evaluation error."""

    operand: Expr
    element: Expr
    type: IntType = INT
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class SetLiteral:
    """`{a, b}`, or `set()`."""

    elements: tuple[Expr, ...]
    type: SetType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class ListLiteral:
    """`[a, b]`."""

    elements: tuple[Expr, ...]
    type: ListType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class MapLiteral:
    """`{k: v}`; for duplicate keys the last value wins."""

    items: tuple[tuple[Expr, Expr], ...]
    type: MapType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Keys:
    """`operand.keys()`, or direct iteration over a map."""

    operand: Expr
    type: IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class MapValues:
    """`operand.values()`."""

    operand: Expr
    type: IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Items:
    """`operand.items()`."""

    operand: Expr
    type: IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Range:
    """`range(start, stop, step)`; a step of 0 is an evaluation error."""

    start: Expr
    stop: Expr
    step: Expr
    type: IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Sorted:
    """`sorted(operand, reverse=descending)`."""

    operand: Expr
    descending: bool
    type: ListType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Reversed:
    """`reversed(operand)` of a list."""

    operand: Expr
    type: IterableType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Convert:
    """`set(x)`, `frozenset(x)`, `list(x)`, `dict(x)`, `Map(x)`, `Counter(x)`, `x.copy()`."""

    operand: Expr
    type: SetType | ListType | MapType | BagType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Store:
    """Functional update: a copy of the map, list or bag `operand` with `value` at `key`."""

    operand: Expr
    key: Expr
    value: Expr
    type: MapType | ListType | BagType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Removed:
    """A copy of `operand` without a member, key or index; a missing one is an evaluation error."""

    operand: Expr
    key: Expr
    type: SetType | MapType | ListType
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)
