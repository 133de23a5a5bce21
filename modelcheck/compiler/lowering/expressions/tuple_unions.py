"""Index, slice and unpack a union of tuples of different lengths, such as tagged messages."""

from __future__ import annotations

import ast
from collections.abc import Callable, Sequence
from typing import cast

from modelcheck.compiler.lowering.core import builders, coercions, unions
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions.tabulation import possible_values
from modelcheck.ir.expr import Attribute, Expr, ListLiteral, MapComprehension, Narrow
from modelcheck.ir.type_relations import item_types, overlapping_members, union_members
from modelcheck.ir.types import IterableType, ListType, MapType, SetType, StrType, Type


def star_index(nodes: Sequence[ast.AST]) -> int | None:
    """Return the position of the starred target or pattern, if any."""
    stars = (n for n, node in enumerate(nodes) if isinstance(node, ast.Starred | ast.MatchStar))
    return next(stars, None)


def fits(length: int, targets: Sequence[ast.AST]) -> bool:
    """Return whether a sequence of `length` items can be unpacked into `targets`."""
    return length == len(targets) if star_index(targets) is None else length >= len(targets) - 1


def tuple_length(value: Expr) -> Expr:
    """Build `len(value)`.  Requires: `is_tuple_union(value)`."""
    return unions.split_union(
        value, lambda member: builders.integer(len(_items(member)), value.span)
    )


def lower_union_subscript(
    operand: Expr, index: int | None, lower_member: Callable[[Expr], Expr]
) -> Expr | None:
    """Lower a subscript of a union of tuples and strings; `index` is its value if it is a literal.

    Return `None` for another operand, or if no member has the index.
    """

    def may_have_index(member: Type) -> bool:
        items = item_types(member)
        if items is None or index is None:
            return not unions.is_atomic(member)
        return -len(items) <= index < len(items)

    members = [*filter(may_have_index, union_members(operand.type))]
    classes = {*map(unions.operand_class, members)}
    are_sequences = classes and classes <= {unions.Builtin.TUPLE, unions.Builtin.STR}
    if not (are_sequences and unions.is_splittable(operand)):
        return None
    operand = unions.keep_members(operand, may_have_index)
    if index is not None and classes == {unions.Builtin.TUPLE} and all(map(item_types, members)):
        return _item(operand, index)
    result = unions.split_union(operand, lower_member)
    if overlapping_members(result.type) is not None and coercions.is_tuple_union(operand):
        return lower_member(coercions.as_variadic(operand))  # a slice is empty for some members
    return result


def narrow_unpacked(value: Expr, targets: Sequence[ast.AST], scope: Scope) -> Expr:
    """Narrow a union to the members that `targets` can unpack."""

    def may_fit(member: Type) -> bool:
        if isinstance(member, StrType):
            strings = possible_values(Narrow(value, member, span=value.span), scope)
            return strings is None or any(fits(len(cast("str", s)), targets) for s in strings)
        items = item_types(member)
        return not unions.is_atomic(member) if items is None else fits(len(items), targets)

    return unions.keep_members(value, may_fit)


def can_unpack(type_: Type, targets: Sequence[ast.AST]) -> bool:
    """Return whether all members of `type_` are stored tuples that fit `targets`."""
    return all(
        unions.operand_class(member) is unions.Builtin.TUPLE
        and (items := item_types(member))
        and fits(len(items), targets)
        for member in union_members(type_)
    )


def unpacked_items(value: Expr, targets: Sequence[ast.AST]) -> list[Expr]:
    """Return the value of each target.  Requires: `can_unpack`, and `value` is deterministic."""
    count, star = len(targets), star_index(targets)
    if star is None:
        return [_item(value, index) for index in range(count)]
    middle = slice(star, star + 1 - count or None)
    members = union_members(value.type)
    type_ = ListType(
        unions.join_all(t for member in members for t in (item_types(member) or ())[middle])
    )
    rest = unions.split_union(
        value, lambda member: ListLiteral(_items(member)[middle], type_, span=value.span)
    )
    return [rest if n == star else _item(value, n if n < star else n - count) for n in range(count)]


def unpacked_list(items: Expr, targets: Sequence[ast.AST]) -> list[Expr]:
    """Return the value of each target; each raises unless the length of `items` fits."""
    count, star, span = len(targets), star_index(targets), items.span
    relation, length = ("==", count) if star is None else (">=", count - 1)
    fit = builders.compare(builders.size(items), relation, length)

    def part(index: int) -> Expr:
        position = index if star is None or index <= star else index - count
        start = builders.checked(builders.integer(position, span), fit)
        if index != star:
            return builders.item_at(items, start)
        stop = builders.integer(index + 1 - count, span) if index + 1 < count else None
        return builders.sublist(items, start, stop)

    return [part(index) for index in range(count)]


def pairs_as_dict(pairs: Expr, scope: Scope) -> Expr:
    """Build `dict(pairs)` for a collection of tuples; return anything else unchanged."""
    if not isinstance(pairs.type, ListType | SetType | IterableType):
        return pairs
    pair, generator = builders.bind("the pair", pairs)
    targets = [ast.Name("key"), ast.Name("value")]
    narrowed = narrow_unpacked(pair, targets, scope)
    if not can_unpack(narrowed.type, targets):
        return pairs
    key, value = unpacked_items(narrowed, targets)
    type_ = MapType(key.type, value.type)
    return MapComprehension(key, value, (generator,), type_, span=pairs.span, is_implicit=True)


def _items(value: Expr) -> tuple[Expr, ...]:
    return coercions.tuple_items(value) or ()


def _item(value: Expr, index: int) -> Expr:
    members = union_members(value.type)
    if len(members) > 1 and index >= 0 and all(map(coercions.is_fixed_tuple, members)):
        # One attribute, so that a test such as `m[1] is None` narrows it.
        type_ = unions.join_all((item_types(member) or ())[index] for member in members)
        return Attribute(value, str(index), type_, span=value.span)
    return unions.split_union(value, lambda member: _items(member)[index])
