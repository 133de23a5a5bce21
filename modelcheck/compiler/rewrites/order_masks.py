"""Sort the dicts within a value whose insertion order must not count.

`nested_dicts.py` stores the dicts of some types, the *listed* ones, as lists of pairs.  Then
`{1: a, 2: b}` and `{2: b, 1: a}` are different values.  `sort_dicts` makes them equal again:

    table     ->     {key: table[key] for key in sorted(table)}

That is needed for `==`, which ignores the order of every plain dict (`NO_ORDERS`).  It is also
needed in an *accelerator*: compiled code that must have the same states as the *Python tier*, which
runs the spec on CPython and stores the order of only some dicts.  An `OrderMask` says which.

Invariant: `masked_types` and `sort_dicts` pass the same mask to each part of a type.  Nothing
within an `OrderedDict` is sorted.  A value that cannot be sorted raises `SpecError` (MC186).

Tests: `tests/differential/engines/test_nested_orders.py`,
`tests/differential/constructs/test_ordered_dicts.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from modelcheck.compiler.lowering.core.builders import bind
from modelcheck.compiler.rewrites.dict_listing import DictListing, unknown_order
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import find_types, nested_types
from modelcheck.ir.types import Type
from modelcheck.passes.expr_properties import may_choose


class OrderMask(NamedTuple):
    """Which insertion orders the Python tier stores within a value.

    For a dict of dicts, `depths=0b10` keeps the order of the inner ones only.  An accelerator sorts
    the others after each step (`sort_dicts`), or else one state of the tier would become several.
    """

    depths: int
    """Bit 0 is for the value itself, bit 1 for its items or attributes, and so on."""
    attribute_depths: Callable[[str, str], int]
    """Given the names of a record class and an attribute: the bits that it has in any place."""

    @property
    def keeps_order(self) -> bool:
        return bool(self.depths & 1)

    def of_items(self) -> OrderMask:
        return self._replace(depths=self.depths >> 1)

    def of_attribute(self, record: str, name: str) -> OrderMask:
        return self._replace(depths=self.depths >> 1 | self.attribute_depths(record, name))


def _no_depths(_record: str, _name: str) -> int:
    return 0


NO_ORDERS: Final = OrderMask(depths=0, attribute_depths=_no_depths)


def masked_types(type_: Type, mask: OrderMask) -> Iterator[tuple[Type, bool]]:
    """Yield each type within `type_`, and whether the tier keeps the order of a dict there."""
    match type_:
        case ty.MapType(is_ordered=True) | ty.ListType(kind=ty.ListKind.ORDERED_DICT):
            yield from ((part, True) for part in nested_types(type_))
            return
        case ty.UnionType(members):
            parts = [(member, mask) for member in members]
        case ty.RecordType(name, fields):
            parts = [(part, mask.of_attribute(name, label)) for label, part in fields]
        case ty.MapType(key, value):
            parts = [(key, mask.of_items()), (value, mask.of_items())]
        case ty.TupleType(items):
            parts = [(item, mask.of_items()) for item in items]
        case ty.ListType(item) | ty.SetType(item) | ty.BagType(item) | ty.IterableType(item):
            parts = [(item, mask.of_items())]
        case _:
            return
    yield type_, mask.keeps_order
    for part, inner in parts:
        yield from masked_types(part, inner)


def sort_dicts(value: Expr, mask: OrderMask, listing: DictListing) -> Expr:
    """Return `value` with the listed dicts sorted whose order the order mask does not keep.

    Both still have dict types.  If nothing is sorted, the result is `value` itself.
    """
    type_, span = value.type, value.span
    tables = masked_types(type_, mask)
    if not any(listing.is_listed(table) and not is_kept for table, is_kept in tables):
        return value
    if may_choose(value):
        raise unknown_order(span, "a dict that is chosen and compared")

    def inner(part: Expr) -> Expr:
        return sort_dicts(part, mask.of_items(), listing)

    match type_:
        case ty.MapType(key_type, item) if listing.is_listed(type_) and not mask.keeps_order:
            # The tier puts shorter sequences first, but `Sorted` is lexicographic.
            if find_types(ty.ListType, key_type):
                raise unknown_order(span, "a dict whose keys the tier sorts by length")
            keys = ex.Keys(value, ty.IterableType(key_type, ordered=False), span=span)
            ascending = ex.Sorted(keys, False, ty.ListType(key_type), span=span)
            key, clause = bind(listing.fresh_name(), ascending)
            entry = inner(ex.Lookup(value, key, item, span=span))
            return ex.MapComprehension(key, entry, (clause,), type_, span=span)
        case ty.MapType():
            return listing.map_values(value, inner)
        case ty.ListType() | ty.IterableType():
            element, clause = bind(listing.fresh_name(), value)
            return ex.ListComprehension(inner(element), (clause,), type_, span=span)
        case ty.RecordType(name, fields):
            parts = (ex.Attribute(value, *field, span=span) for field in fields)
            values = tuple(
                sort_dicts(part, mask.of_attribute(name, part.name), listing) for part in parts
            )
            return ex.MakeRecord(values, type_, span=span)
        case ty.UnionType(members):
            result = value
            for member in filter(listing.has_listed, members):
                copy = sort_dicts(ex.Narrow(value, member, span=span), mask, listing)
                test = ex.IsInstance(value, (member,), span=span)
                result = ex.Conditional(test, copy, result, type_, span=span)
            return result
        case _:
            raise unknown_order(span, f"a dict in a {ty.show_type(type_)}")
