"""Reduce the number of orders that a step or claim has to be run in, without losing a result.

A site (`ir/any_order.py`) over n elements has n! orders, most of which are alike.  Four rewrites
remove those:

1. Filter first.  `[x for x in any_order(xs) if p(x)]` permutes only the elements that pass.  So
   `max(xs, key=f)` has as many orders as its ties have.
2. Permute the first place only, if no other is read.  `any_order(xs)[0]` has n orders.
3. Permute the source of a dict comprehension only if two of its keys are equal.
4. Leave out the *idle* elements of a loop, for which its body would do nothing.  Every order of the
   whole loop is then an order of the others with idle elements in between.  That is right if they
   stay idle, which is tested before each iteration and after the last.

The result may raise where the function does not, since it evaluates a condition for every element.
So it is only for compiled code, which leaves any error to Python.  Code with a guard is left as it
is, because an additional evaluation could disable the step.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import Final, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.any_order import any_order, order_sites, permuted_list
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import (
    Node,
    find_nodes,
    free_names,
    reaches_node,
    replace_children,
    walk_with_callees,
)
from modelcheck.ir.type_relations import element_type
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.source.frozen import memoised

_MAX_UNPRUNED_LOOP: Final = 3
"""Such a short loop runs in all its orders, so that an idle element may become active."""


@memoised
def prune_orders(function: st.Function) -> st.Function:
    """Return `function` with fewer orders, among which it has the same results or else an error."""
    if not order_sites(function):
        return function
    reads = _reads(*function.body)
    return replace(function, body=tuple(cast("st.Stmt", _pruned(x, reads)) for x in function.body))


def _pruned(written: Node, reads: Counter[str]) -> Node:
    """Rewrite a node of a function that reads each local as often as `reads` says."""
    match node := replace_children(written, lambda child: _pruned(child, reads)):
        case ex.Call():
            return replace(node, function=prune_orders(node.function))
        case ex.Convert(operand, ty.ListType()) if permuted_list(operand):
            return operand
        case st.For(iterable=iterable) if items := permuted_list(iterable):
            escaping = reads - _reads(*cast("st.For", written).body)
            return _without_idle(node, items, {*escaping})
        case _ if reaches_node(st.Require, node):
            return node
        case ex.Generator(iterable=iterable, conditions=[_, *_]) if items := permuted_list(
            iterable
        ):
            return replace(node, iterable=any_order(_selected(items, node)), conditions=())
        # The site moves outwards, where a further filter may meet it.
        case ex.ListComprehension(element, [only]) if items := permuted_list(only.iterable):
            generators = (replace(only, iterable=items),)
            return any_order(ex.ListComprehension(element, generators, ty.ListType(element.type)))
        case ex.MapComprehension():
            return _permuted_on_collision(node)
        case ex.Index(items, ex.Literal(0)):
            return replace(node, operand=_with_any_first(items))
        case _:
            return node


def _selected(items: Expr, clause: ex.Generator) -> Expr:
    """Build the list of the `items` that meet the conditions of `clause`."""
    item = ex.Local("the item", element_type(items.type))
    list_type = ty.ListType(item.type)
    each_item = ex.Generator((item.name,), False, items, ())
    bound = replace(clause, iterable=ex.ListLiteral((item,), list_type))
    return ex.ListComprehension(item, (each_item, bound), list_type, span=items.span)


def _with_any_first(items: Expr) -> Expr:
    """Rewrite a list of which only the first element is read."""
    match items:
        case ex.Concat(left):
            return replace(items, left=_with_any_first(left))
        case ex.ListComprehension(generators=[*outer, ex.Generator(conditions=()) as last]):
            last = replace(last, iterable=_with_any_first(last.iterable))
            return replace(items, generators=(*outer, last))
        case _:
            permuted = permuted_list(items)
            return items if permuted is None else any_order(permuted, "first")


def _permuted_on_collision(table: ex.MapComprehension) -> Expr:
    clauses = tuple(
        replace(clause, iterable=permuted_list(clause.iterable) or clause.iterable)
        for clause in table.generators
    )
    plain = replace(table, generators=clauses)
    # With a further site, the two evaluations below might not have the same iterations.
    if plain == table or any(map(permuted_list, walk_with_callees(plain))):
        return table
    iterations = ex.ListComprehension(TRUE, clauses, ty.IterableType(ty.BOOL, ordered=True))
    built = ex.Local("the dict", table.type)
    has_distinct_keys = ex.Compare(ex.Relation.EQ, ex.Size(built), ex.Size(iterations))
    result = ex.Conditional(has_distinct_keys, built, table, table.type, span=table.span)
    return ex.Let(built.name, plain, result, table.type, span=table.span)


# --- Loops with idle elements.


def _reads(*code: Node) -> Counter[str]:
    return Counter(local.name for local in find_nodes(ex.Local, *code))


def _without_idle(loop: st.For, source: Expr, escaping: set[str]) -> st.Stmt:
    """Rewrite a loop over a site for `source`.  The `escaping` locals are read outside its body."""
    activity = _activity_with_temporaries(loop.body, escaping)
    if activity is TRUE or escaping & {*loop.targets} or reaches_node(st.Require, activity):
        return loop

    name = f"{loop.span.line}:{loop.span.column}"  # Nested loops need different names.
    items, idle = (ex.Local(f"{role} at {name}", source.type) for role in ("items", "idle"))
    is_short = ex.Compare(ex.Relation.LE, ex.Size(items), ex.Literal(_MAX_UNPRUNED_LOOP, ty.INT))
    is_permuted = ex.Or((is_short, activity))
    each_idle = ex.Generator(loop.targets, loop.unpack, idle, ())
    has_woken = ex.Quantified(ex.Quantifier.ANY, activity, (each_idle,))
    test = st.If(has_woken, (st.Fail("an idle element has become active"),), ())
    others = _selected(items, replace(each_idle, conditions=(is_permuted,)))
    block = (
        st.Assign(st.LocalPlace(items.name, items.type), source),
        st.Assign(
            st.LocalPlace(idle.name, idle.type),
            _selected(items, replace(each_idle, conditions=(ex.Not(is_permuted),))),
        ),
        replace(loop, iterable=any_order(others), body=(test, *loop.body)),
        test,
    )
    return st.If(TRUE, block, (), span=loop.span)


def _activity_with_temporaries(body: Sequence[st.Stmt], escaping: set[str]) -> Expr:
    """Like `_activity`, for a body that may start by assigning locals that only it reads."""
    match body:
        case [st.Assign(st.LocalPlace(name), value), *rest] if name not in escaping:
            # An assignment to a local that has been read by now would reach the next iteration.
            inner = _activity_with_temporaries(rest, escaping | free_names(value))
            if inner is TRUE or name in free_names(value):
                return TRUE
            return ex.Let(name, value, inner, ty.BOOL)
        case _:
            return _activity(body)


def _activity(body: Sequence[st.Stmt]) -> Expr:
    """Build a condition that is false only if `body` would do nothing."""
    match body:
        case [] | [st.Continue(), *_]:
            return FALSE
        case [st.If(test, (st.Continue(),), ()), *rest]:
            return ex.And((ex.Not(test), _activity(rest)))
        case [st.If(test, then, otherwise), *rest]:
            taken = ex.Conditional(test, _activity(then), _activity(otherwise), ty.BOOL)
            return ex.Or((taken, _activity(rest)))
        case _:
            return TRUE
