"""Name the collection that is to blame for a dependence on iteration order.

`iteration_order.py` and `loop_commutativity.py` find the place where an order is observed.  The
collection that lacks the order may be several assignments or calls away:

    voters = [q for q in self.voted]
    self.leader = voters[0]             the error is here, but its message names `self.voted`

`_order_source` finds it by a depth-first search from uses back to definitions.  The search is
flow-insensitive and takes the first collection that it reaches.  That suffices, because the checks
have already decided to report the code when they call this module.

Tests: `tests/unit/compiler/checks/test_checks_symmetry.py`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from modelcheck.compiler.checks.call_graph import assigned_values, filling_iterables
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.iteration_order import has_defined_order, holds_unordered_list, is_marked
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import (
    Node,
    children,
    is_expr,
    return_values,
)
from modelcheck.ir.type_relations import try_element_type, unorderable_component
from modelcheck.loader.errors import checks
from modelcheck.source.span import NO_SPAN, Span


def order_dependent_list(
    function: Function, iterable: Expr, span: Span
) -> checks.OrderDependentList:
    """Return MC186 at `span`, naming the unordered collection behind `iterable`."""
    source = _order_source(iterable, function.body)
    collection, hint = as_unordered(source), ""
    match source.type:
        # The Python tier rejects a dependence on the order of a set, but keeps that of a dict.
        case ty.SetType() if collection.is_sortable:
            hint = "write `sorted(...)` around the set"
        # No accelerator keeps the order of these.
        case ty.MapType(frozen=True) | ty.BagType() if collection.is_sortable and _name(source):
            hint = f"if any fixed order will do, take the keys from `sorted({_name(source)})`"
        case ty.MapType() if (
            isinstance(source, ex.Constant) and collection.is_sortable and (name := _name(source))
        ):
            hint = (
                "a compiled dict constant loses its order, but a tuple keeps it: define "
                f"`tuple({name})` or `tuple({name}.items())` at module level, and iterate over that"
            )
        case _:
            pass
    what = describe_iterable(source)
    return checks.OrderDependentList(what, hint, span=span, collection=collection)


def as_unordered(iterable: Expr, loop: Span = NO_SPAN) -> checks.Unordered:
    """Return where `iterable` is, and whether the help may suggest sorting it."""
    element = try_element_type(_order_source(iterable).type) or ty.NONE
    return checks.Unordered(
        iterable.span, is_sortable=not unorderable_component(element), loop=loop
    )


class _Origin(NamedTuple):
    """An expression without an order, and the body in which its locals are assigned."""

    expr: Expr
    body: tuple[Node, ...]


def _order_source(iterable: Expr, body: tuple[Node, ...] = ()) -> Expr:
    """Trace the lack of an order back to a collection, also through the locals of `body`.

    For `voters` in the module's example, that is `self.voted`.
    """
    reached = depth_first([_Origin(iterable, body)], _origins, lambda origin: id(origin.expr))
    return next((origin.expr for origin in reached if not _origins(origin)), iterable)


def _origins(origin: _Origin) -> list[_Origin]:
    """Return the unordered expressions from which one takes its items, from last to first."""
    expr, body = origin
    parts: Sequence[Expr] = ()
    match expr:
        case (
            ex.Keys(part)
            | ex.MapValues(part)
            | ex.Items(part)
            | ex.Convert(operand=part, type=ty.ListType())
        ):
            parts = [part]
        case ex.ListComprehension(generators=generators):
            parts = [generator.iterable for generator in generators]
        case ex.Concat(left, right) | ex.Conditional(then=left, otherwise=right):
            parts = [part for part in (left, right) if part.type != ty.NONE]
        case ex.Narrow() | ex.Attribute() | ex.MakeRecord() if is_marked(expr.type):
            parts = [*filter(holds_unordered_list, filter(is_expr, children(expr)))]
        case ex.Call(callee) if is_marked(callee.result):
            body = callee.body
            parts = [*filter(holds_unordered_list, return_values(callee))]
        case ex.Local(name) if is_marked(expr.type):
            values = filter(holds_unordered_list, assigned_values(name, body))
            parts = [*values, *filling_iterables(name, body)]
        case _:
            pass
    return [_Origin(part, body) for part in reversed(parts) if not has_defined_order(part)]


def _name(collection: Expr) -> str:
    """Return the user's name for a collection, or "" if it has none."""
    match collection:
        case ex.FieldRead(name):
            return f"self.{name}"
        case ex.Attribute(name=name) | ex.Local(name) | ex.Constant(name) if name.isidentifier():
            return name
        case _:
            return ""


def describe_iterable(iterable: Expr) -> str:
    """Return the phrase by which a message names the unordered collection behind `iterable`."""
    source = _order_source(iterable)
    if isinstance(source, ex.Domain):
        return f"the symmetric sort `{source.of.name}`"
    name = _name(source)
    if isinstance(source.type, ty.SetType | ty.MapType | ty.BagType):
        return f"`{name}`" if name else f"a {ty.show_type(source.type)}"
    return f"the collection that fills `{name}`" if name else "a set, dict or symmetric sort"
