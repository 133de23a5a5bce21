"""Decide which dict types are stored as lists of pairs, and check that the choice is consistent.

A compiled dict has no insertion order.  `nested_dicts.py` gives the dicts of some types one, by
storing them as lists of `(key, value)` pairs.  Such a type is *listed*.  That translation goes by
types alone, and converts nothing where a value is stored, passed or returned.  So this is refused
(MC186), and the spec runs on CPython:

    recent: OrderedDict[int, int]     # listed
    plain: dict[int, int]             # not listed
    self.plain = self.recent          # would store a list in a dict

All types and expressions here are those from before the translation.

Tests: `tests/differential/engines/test_nested_orders.py`,
`tests/differential/constructs/test_ordered_dicts.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from typing import NamedTuple, cast

from modelcheck.compiler.rewrites import association_lists as lists
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import (
    children,
    is_expr,
    walk,
)
from modelcheck.ir.type_relations import find_types, nested_types
from modelcheck.ir.types import Type
from modelcheck.loader.errors.checks import OrderDependentList
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span


class _DictKind(NamedTuple):
    """The class and the representation of a dict, which a store, call or return must preserve."""

    is_ordered_dict: bool
    is_listed: bool


class DictListing:
    """The listed types of one translation, and its supply of names."""

    def __init__(self, is_chosen: Callable[[ty.MapType], bool] | None) -> None:
        """List each `OrderedDict`, and each type of plain dict that `is_chosen` accepts."""
        self._is_chosen = is_chosen
        self._numbers = count()
        self.allows_extra_errors = is_chosen is not None
        """Whether the result may fail where CPython does not.

        Only an accelerator lists plain dicts, and it falls back to CPython after any error.
        """

    def fresh_name(self) -> str:
        """Return a name for a new local.  Its spaces keep it apart from the user's names."""
        return f"the dict part {next(self._numbers)}"

    def is_listed(self, type_: Type) -> bool:
        if not isinstance(type_, ty.MapType) or type_.frozen:
            return False
        return type_.is_ordered or (self._is_chosen is not None and self._is_chosen(type_))

    def has_listed(self, type_: Type) -> bool:
        return any(map(self.is_listed, nested_types(type_)))

    def check_flows(self, function: st.Function) -> None:
        """Apply `check_flow` throughout the body of `function`."""
        for value, target in _flows(function):
            self.check_flow(value, target)

    def check_flow(self, value: Expr, target: Type) -> None:
        """Check that no dict changes its class or representation by being stored or passed."""
        # The kinds are compared as sets, since `target` may be a union or a container of `value`.
        # Type checking has already matched the classes of an assigned value at each depth.
        if value.type is not target and not self._kinds(value.type) <= self._kinds(target):
            what = f"this {ty.show_type(value.type)}, which is used as {ty.show_type(target)}"
            raise unknown_order(value.span, what, "declare both with the same class of dict")

    def _kinds(self, type_: Type) -> set[_DictKind]:
        """Return the kinds of the dicts at any depth of a type."""
        tables = find_types(ty.MapType, type_)
        return {_DictKind(table.is_ordered, self.is_listed(table)) for table in tables}

    def map_values(self, table: Expr, change: Callable[[Expr], Expr]) -> ex.MapComprehension:
        """Build `{key: change(value) for key, value in table.items()}`, not yet translated."""
        key, value, clause = bind_items(table, self.fresh_name(), self.fresh_name())
        type_ = cast("ty.MapType", table.type)
        return ex.MapComprehension(key, change(value), (clause,), type_, span=table.span)


def unknown_order(span: Span, what: str, instead: str = "") -> SpecError:
    """Return the error (MC186) for a dict whose order compiled code cannot keep."""
    return SpecError(OrderDependentList(what, instead, span=span))


def bind_items(
    table: Expr, key_name: str, value_name: str
) -> tuple[ex.Local, ex.Local, ex.Generator]:
    """Return the variables and the clause of `for key, value in table.items()`."""
    span, type_ = table.span, cast("ty.MapType", table.type)
    key = ex.Local(key_name, type_.key, span=span)
    value = ex.Local(value_name, type_.value, span=span)
    items_type = ty.IterableType(ty.TupleType((key.type, value.type)), ordered=False)
    items = ex.Items(table, items_type, span=span)
    clause = ex.Generator(
        targets=(key_name, value_name), unpack=True, iterable=items, conditions=(), span=span
    )
    return key, value, clause


def _flows(function: st.Function) -> Iterator[tuple[Expr, Type]]:
    """Yield each value that is stored, passed or returned, with the type that receives it.

    A node needs a case if it puts an operand, unconverted, into something with a type of its own.
    One that only takes a part of its operand, such as a lookup, needs none.
    """
    for node in walk(*function.body):
        match node:
            case st.Assign(place, value) | st.CallStmt(value, place) if place is not None:
                yield value, place.type
            case st.Return(value) if value is not None and function.result is not None:
                yield value, function.result
            case ex.Call(callee, arguments):
                yield from zip(arguments, (item.type for item in callee.parameters), strict=True)
            case ex.MakeRecord(values, record):
                yield from zip(values, dict(record.fields).values(), strict=True)
            case ex.Merge(left, right):  # With one `OrderedDict`, the result is one too.
                yield from (
                    (item, node.type) for item in (left, right) if lists.is_ordered_dict(item.type)
                )
            case ex.GetOr(default=value):
                yield value, node.type
            case ex.Conditional() | ex.ListLiteral() | ex.MapLiteral() | ex.Concat() | ex.Store():
                yield from ((part, node.type) for part in children(node) if is_expr(part))
            case _:
                pass
