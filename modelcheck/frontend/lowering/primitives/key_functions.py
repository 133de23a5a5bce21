"""Lower `key=` for `sorted`, `min` and `max`, preserving stability.

    sorted(xs, key=f)   ->   [x for k in sorted({f(x) for x in xs}) for x in xs if f(x) == k]

What comes in no order must be told apart by its keys.
"""

from __future__ import annotations

import ast
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.frontend.errors.checks import OrderDependentList
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    has_one_parameter,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.iterables import has_distinct_elements
from modelcheck.frontend.lowering.core.messages import format_type_with_article
from modelcheck.frontend.lowering.expressions.collection_literals import check_hashable
from modelcheck.frontend.lowering.expressions.operators import check_orderable
from modelcheck.ir.expr import (
    Attribute,
    Compare,
    Expr,
    Generator,
    Items,
    ListComprehension,
    Literal,
    Local,
    MakeRecord,
    Narrow,
    Negate,
    Not,
    Relation,
    SetComprehension,
    Sorted,
    UniqueElement,
)
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import (
    IterableType,
    ListType,
    RecordType,
    SetType,
    TupleType,
    is_mutable,
    tuple_type,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.frontend.lowering.core.scope import Scope

_KEY = "the key"
"""The name of a round: no author's name has a blank in it."""


def is_descending(named: Mapping[str, ast.expr], node: ast.Call, scope: Scope, takes: str) -> bool:
    """Tell what `reverse=` says, which must be written there."""
    if "reverse" not in named:
        return False
    reverse = dispatch.lower_condition(named["reverse"], scope)
    if not (isinstance(reverse, Literal) and isinstance(reverse.value, bool)):
        raise signature_error(node, scope, takes)
    return reverse.value


@dataclass(frozen=True)
class KeyedItems:
    """Items, and the key of each: `name` stands for the item in it."""

    items: Expr
    name: str
    key: Expr

    @property
    def item(self) -> Local:
        """The item of a round."""
        return Local(self.name, element_type(self.items.type), span=self.items.span)

    def generators(self, *conditions: Expr) -> Generator:
        """Go over the items of which these are true."""
        return Generator((self.name,), False, self.items, conditions, span=self.items.span)

    def having(self, key: Local) -> Generator:
        """Go over the items that have a key."""
        return self.generators(Compare(Relation.EQ, self.key, key, span=self.key.span))


def lower_key_function(items: Expr, key: ast.expr, node: ast.Call, scope: Scope) -> KeyedItems:
    """Give the items with what `key`, a lambda, gives for each.

    Raises: `LoweringError` where that has no order, or leaves open which of two items comes first.
    """
    if not (isinstance(key, ast.Lambda) and has_one_parameter(key.args)):
        raise signature_error(node, scope, f"{ast.unparse(node.func)}(..., key=lambda x: ...)")
    given = require_deterministic(items, node, scope)
    items = _as_values(given)
    element, name = element_type(items.type), key.args.args[0].arg
    with scope.bound({name: element}):
        value = require_deterministic(dispatch.lower_expr(key.body, scope), node, scope)
    check_orderable(value.type, value)
    if not has_defined_order(items) and not (
        has_distinct_elements(given) and _is_injective(value, name, given)
    ):
        instead = f"let the key end with the element: `key=lambda {name}: (..., {name})`"
        raise LoweringError(
            OrderDependentList(format_type_with_article(items.type), instead, span=scope.span(node))
        )
    return KeyedItems(items, name, value)


def lower_sorted_by(
    items: Expr, key: ast.expr, node: ast.Call, scope: Scope, *, descending: bool
) -> Expr:
    """Give the list of `items` in the order of what `key` gives for each: see `keyed`."""
    span, of = scope.span(node), lower_key_function(items, key, node, scope)
    type_ = of.key.type
    check_hashable(type_, "a key of `sorted`", of.key)
    every = SetComprehension(of.key, (of.generators(),), SetType(type_), span=span)
    keys = Sorted(every, descending, ListType(type_), span=span)
    rounds = Generator((_KEY,), False, keys, (), span=span)
    fitting = of.having(Local(_KEY, type_, span=span))
    item, many = of.item, ListType(of.item.type)
    if has_defined_order(of.items):
        return ListComprehension(item, (rounds, fitting), many, span=span)
    alone = ListComprehension(item, (fitting,), IterableType(item.type, ordered=False), span=span)
    return ListComprehension(
        UniqueElement(alone, None, item.type, span=span), (rounds,), many, span=span
    )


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
    stream = IterableType(together, ordered=has_defined_order(items))
    return ListComprehension(MakeRecord(parts, together, span=span), (rounds,), stream, span=span)


def _is_injective(key: Expr, name: str, items: Expr) -> bool:
    """Tell whether no two of some items, which come in no order, have the same key.

    Elements are different; of the items of a dict the first parts are.
    """
    known, element = _fields_determined_by_key(key, name), element_type(items.type)
    if "" in known or ("0" in known and isinstance(items, Items)):
        return True
    return isinstance(element, RecordType) and known.issuperset(
        field for field, _ in element.fields
    )


def _fields_determined_by_key(key: Expr, name: str) -> frozenset[str]:
    """Give the fields of an element that can be told from its key, and "" for the element."""
    match key:
        case Local(known) if known == name:
            return frozenset({""})
        case Attribute(operand=Local(known), name=field) if known == name:
            return frozenset({field})
        case MakeRecord(values):
            return frozenset[str]().union(
                *(_fields_determined_by_key(each, name) for each in values)
            )
        case Narrow(operand) | Negate(operand) | Not(operand):
            return _fields_determined_by_key(operand, name)
        case _:
            return frozenset()
