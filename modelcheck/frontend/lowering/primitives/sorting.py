"""`key=lambda x: ...`, of `sorted`, `min` and `max`: of equal keys, the first comes first.

    sorted(xs, key=f)   ->   [x for k in sorted({f(x) for x in xs}) for x in xs if f(x) == k]

What comes in no order must be told apart by its keys.
"""

from __future__ import annotations

import ast
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.frontend.errors.checks import OrderOfUnordered
from modelcheck.frontend.lowering import dispatch
from modelcheck.frontend.lowering.arguments import chosen_before, has_one_parameter, wrong
from modelcheck.frontend.lowering.branches import has_each_once
from modelcheck.frontend.lowering.context import Found
from modelcheck.frontend.lowering.displays import hashable
from modelcheck.frontend.lowering.operators import ordered
from modelcheck.frontend.lowering.telling import told_with_article
from modelcheck.ir.expr import (
    Attribute,
    Compare,
    Construct,
    Expr,
    Generator,
    Items,
    ListOf,
    Literal,
    Local,
    Narrow,
    Negate,
    Not,
    Relation,
    SetOf,
    Sorted,
    The,
)
from modelcheck.ir.ordered import is_ordered
from modelcheck.ir.type_relations.parts import element_type
from modelcheck.ir.types import (
    ListType,
    RecordType,
    SetType,
    StreamType,
    TupleType,
    is_mutable,
    tuple_type,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.frontend.lowering.scope import Scope

_KEY = "the key"
"""The name of a round: no author's name has a blank in it."""


def is_descending(named: Mapping[str, ast.expr], node: ast.Call, scope: Scope, takes: str) -> bool:
    """Tell what `reverse=` says, which must be written there."""
    if "reverse" not in named:
        return False
    reverse = dispatch.lower_condition(named["reverse"], scope)
    if not (isinstance(reverse, Literal) and isinstance(reverse.value, bool)):
        raise wrong(node, scope, takes)
    return reverse.value


@dataclass(frozen=True)
class Keyed:
    """Items, and the key of each: `name` stands for the item in it."""

    items: Expr
    name: str
    key: Expr

    @property
    def item(self) -> Local:
        """The item of a round."""
        return Local(self.name, element_type(self.items.type), span=self.items.span)

    def rounds(self, *conditions: Expr) -> Generator:
        """Go over the items of which these are true."""
        return Generator((self.name,), False, self.items, conditions, span=self.items.span)

    def having(self, key: Local) -> Generator:
        """Go over the items that have a key."""
        return self.rounds(Compare(Relation.EQ, self.key, key, span=self.key.span))


def keyed(items: Expr, key: ast.expr, node: ast.Call, scope: Scope) -> Keyed:
    """Give the items with what `key`, a lambda, gives for each.

    Raises: `Found` where that has no order, or leaves open which of two items comes first.
    """
    if not (isinstance(key, ast.Lambda) and has_one_parameter(key.args)):
        raise wrong(node, scope, f"{ast.unparse(node.func)}(..., key=lambda x: ...)")
    given = chosen_before(items, node, scope)
    items = _as_values(given)
    element, name = element_type(items.type), key.args.args[0].arg
    with scope.bound({name: element}):
        value = chosen_before(dispatch.lower_expr(key.body, scope), node, scope)
    ordered(value.type, value)
    if not is_ordered(items) and not (has_each_once(given) and _tells_apart(value, name, given)):
        instead = f"let the key end with the element: `key=lambda {name}: (..., {name})`"
        raise Found(OrderOfUnordered(told_with_article(items.type), instead, span=scope.span(node)))
    return Keyed(items, name, value)


def lower_sorted_by(
    items: Expr, key: ast.expr, node: ast.Call, scope: Scope, *, descending: bool
) -> Expr:
    """Give the list of `items` in the order of what `key` gives for each: see `keyed`."""
    span, of = scope.span(node), keyed(items, key, node, scope)
    type_ = of.key.type
    hashable(type_, "a key of `sorted`", of.key)
    every = SetOf(of.key, (of.rounds(),), SetType(type_), span=span)
    keys = Sorted(every, descending, ListType(type_), span=span)
    rounds = Generator((_KEY,), False, keys, (), span=span)
    fitting = of.having(Local(_KEY, type_, span=span))
    item, many = of.item, ListType(of.item.type)
    if is_ordered(of.items):
        return ListOf(item, (rounds, fitting), many, span=span)
    alone = ListOf(item, (fitting,), StreamType(item.type, ordered=False), span=span)
    return ListOf(The(alone, None, item.type, span=span), (rounds,), many, span=span)


def _as_values(items: Expr) -> Expr:
    """Give the items of a dict as tuples that are values."""
    element = element_type(items.type)
    if not isinstance(element, TupleType) or any(map(is_mutable, element.items)):
        return items
    span, names = items.span, tuple(f"part {at}" for at in range(len(element.items)))
    parts = tuple(
        Local(name, type_, span=span) for name, type_ in zip(names, element.items, strict=True)
    )
    together = tuple_type(element.items)
    rounds = Generator(names, True, items, (), span=span)  # `unpack`
    stream = StreamType(together, ordered=is_ordered(items))
    return ListOf(Construct(parts, together, span=span), (rounds,), stream, span=span)


def _tells_apart(key: Expr, name: str, items: Expr) -> bool:
    """Tell whether no two of some items, which come in no order, have the same key.

    Elements are different; of the items of a dict the first parts are.
    """
    known, element = _parts_told(key, name), element_type(items.type)
    if "" in known or ("0" in known and isinstance(items, Items)):
        return True
    return isinstance(element, RecordType) and known.issuperset(
        field for field, _ in element.fields
    )


def _parts_told(key: Expr, name: str) -> frozenset[str]:
    """Give the fields of an element that can be told from its key, and "" for the element."""
    match key:
        case Local(known) if known == name:
            return frozenset({""})
        case Attribute(operand=Local(known), name=field) if known == name:
            return frozenset({field})
        case Construct(values):
            return frozenset[str]().union(*(_parts_told(each, name) for each in values))
        case Narrow(operand) | Negate(operand) | Not(operand):
            return _parts_told(operand, name)
        case _:
            return frozenset()
