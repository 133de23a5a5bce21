"""Order sites: the places where compiled code iterates a set, dict or sort in an observable order.

    for peer in self.peers:          for peer in any_order(list(self.peers)):
        self.last = peer                 self.last = peer

A site is a call of a helper that returns its argument, and whose `permutes` is set.  So a pass or
an encoding that knows nothing of sites sees one possible order.  Whatever gives a verdict must also
show that no other order changes it:

- The native engine runs a step or claim in every order (`engines/native/codegen/every_order.py`).
- The interpreter does so for `@init`, and for the states that the native engine leaves to Python
  (`semantics/interpreter/every_order.py`).
- A proof has it as a side condition (`proofs/prove/side_conditions/order_sites.py`).

All three replace the helper with `chooser`.  See `compiler/order_presumption.py` for the whole.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import Node, walk_with_callees
from modelcheck.source.frozen import memoised

MAX_ORDERS: Final = 120
"""The most orders in which one step or claim is run: all those of five elements."""


def any_order(items: Expr, permutes: st.Permutes = "all") -> ex.Call:
    """Build a site for the list `items`."""
    span, parameter = items.span, st.Parameter("items", items.type)
    body = (st.Return(ex.Local(parameter.name, parameter.type)),)
    helper = st.Function("any_order", (parameter,), body, items.type, permutes=permutes)
    return ex.Call(helper, (items,), False, items.type, span=span)


def permuted_list(node: Node) -> Expr | None:
    """Return the list of a site, or `None` for any other node."""
    return node.arguments[0] if isinstance(node, ex.Call) and node.function.permutes else None


@memoised
def order_sites(function: st.Function) -> tuple[Node, ...]:
    """Return the sites in a function and its helpers."""
    return tuple(filter(permuted_list, walk_with_callees(*function.body)))


def functions_with_sites(module: Module) -> list[st.Function]:
    """Return the steps and claims that have a site.  No other part of a module has any."""
    if not module.has_order_sites:
        return []
    return [*filter(order_sites, (*module.transition_functions(), *module.claim_functions()))]


@memoised
def chooser(helper: st.Function) -> st.Function:
    """Return a site's helper as one that chooses its order with `oneof`: a Fisher-Yates shuffle.

    for place in range(len(items) - 1):  # or only the first place
        other = oneof(range(place, len(items)))
        items[place], items[other] = items[other], items[place]
    """
    (parameter,) = helper.parameters
    list_type = parameter.type
    element = list_type.element if isinstance(list_type, ty.ListType) else ty.NEVER
    items, moved = ex.Local(parameter.name, list_type), ex.Local("moved", element)
    place, other = ex.Local("place", ty.INT), ex.Local("other", ty.INT)
    zero, one = ex.Literal(0, ty.INT), ex.Literal(1, ty.INT)

    def numbers(start: Expr, stop: Expr) -> Expr:
        return ex.Range(start, stop, one, ty.IterableType(ty.INT, ordered=True))

    def store(index: Expr, value: Expr) -> st.Stmt:
        return st.Assign(st.KeyPlace(st.LocalPlace(items.name, list_type), index, element), value)

    swap: tuple[st.Stmt, ...] = (
        st.Assign(
            st.LocalPlace(other.name, ty.INT), ex.OneOf(numbers(place, ex.Size(items)), ty.INT)
        ),
        st.Assign(st.LocalPlace(moved.name, element), ex.Index(items, other, element)),
        store(other, ex.Index(items, place, element)),
        store(place, moved),
    )
    if helper.permutes == "first":
        swap += (st.Break(),)
    places = numbers(zero, ex.Arith(ex.ArithOp.SUB, ex.Size(items), one))
    shuffle = st.For((place.name,), False, places, swap)
    return replace(helper, body=(shuffle, *helper.body), permutes=None)
