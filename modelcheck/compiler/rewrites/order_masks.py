"""Sort the dicts within a value whose insertion order must not count.

`nested_dicts.py` stores the dicts of some types, the *listed* ones, as lists of pairs.  Then
`{1: a, 2: b}` and `{2: b, 1: a}` are different values.  `sort_dicts` makes them equal again:

    table     ->     {key: table[key] for key in sorted(table)}

That is needed for `==`, which ignores the order of every plain dict (`NO_ORDERS`).  It is also
needed in an *accelerator*: compiled code that must have the same states as the *Python tier*, which
runs the spec on CPython and stores the order of only some dicts.  An `OrderMask` says which.

The tier's side of this is in `engines/python/tier/state/heap.py`: `_child_masks` passes the bits
down, and `child_order` sorts.  `test_a_spec_has_the_states_and_verdicts_of_the_tier` compares the
two.

Invariant: `masked_types` and `sort_dicts` pass the same mask to each part of a type.  The first
finds what needs sorting, which is nothing within an `OrderedDict`.  The second rebuilds just those
parts, and raises `SpecError` (MC186) for a container that it has no case for, such as a set.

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
    """Returns further `depths` for an attribute, which apply wherever its record is stored.

    If the order of every `Node.hits` is stored, `attribute_depths("Node", "hits")` is `0b1`.
    """

    @property
    def keeps_order(self) -> bool:
        return bool(self.depths & 1)

    def of_items(self) -> OrderMask:
        return self._replace(depths=self.depths >> 1)

    def of_attribute(self, record: str, name: str) -> OrderMask:
        inherited = self.of_items().depths
        return self._replace(depths=inherited | self.attribute_depths(record, name))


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
    if may_choose(value):  # The copy may read `value` repeatedly, and a `oneof` would choose anew.
        raise unknown_order(span, "a dict that is chosen and compared")

    def sort_item(part: Expr) -> Expr:
        return sort_dicts(part, mask.of_items(), listing)

    match type_:
        case ty.MapType() if listing.is_listed(type_) and not mask.keeps_order:
            # {key: sort_item(value[key]) for key in sorted(value)}
            ascending = _sorted_keys(value, type_.key)
            key, clause = bind(listing.fresh_name(), ascending)
            entry = sort_item(ex.Lookup(value, key, type_.value, span=span))
            return ex.MapComprehension(key, entry, generators=(clause,), type=type_, span=span)
        case ty.MapType():
            # {key: sort_item(item) for key, item in value.items()}
            return listing.map_values(value, sort_item)
        case ty.ListType() | ty.IterableType():
            # [sort_item(element) for element in value]
            element, clause = bind(listing.fresh_name(), value)
            return ex.ListComprehension(sort_item(element), (clause,), type_, span=span)
        case ty.RecordType(name, fields):
            parts = (ex.Attribute(value, *field, span=span) for field in fields)
            values = tuple(
                sort_dicts(part, mask.of_attribute(name, part.name), listing) for part in parts
            )
            return ex.MakeRecord(values, type_, span=span)
        case ty.UnionType(members):
            # A branch for each member that has a listed dict at some depth.
            result = value
            for member in filter(listing.has_listed, members):
                copy = sort_dicts(ex.Narrow(value, member, span=span), mask, listing)
                test = ex.IsInstance(value, (member,), span=span)
                result = ex.Conditional(test, then=copy, otherwise=result, type=type_, span=span)
            return result
        case _:
            raise unknown_order(span, f"a dict in a {ty.show_type(type_)}")


def _sorted_keys(table: Expr, key_type: Type) -> Expr:
    """Build `sorted(table)`, unless the tier would sort these keys differently."""
    span = table.span
    # The tier puts shorter sequences first, but `Sorted` is lexicographic.
    if find_types(ty.ListType, key_type):
        raise unknown_order(span, "a dict whose keys contain lists or tuples of any length")
    keys = ex.Keys(table, ty.IterableType(key_type, ordered=False), span=span)
    return ex.Sorted(keys, descending=False, type=ty.ListType(key_type), span=span)
