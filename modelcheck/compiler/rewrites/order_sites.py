"""Put order sites (`ir/any_order.py`) where a step or claim may observe an iteration order.

Every unordered iteration is a candidate.  A site gives it a defined order, as `sorted` would, so
the order analysis accepts a function in which all are sites.  Each site multiplies the orders to
try, so they are then removed again, in ever smaller groups, while the analysis still accepts the
function.  That gives a minimal set, with a number of analyses that is logarithmic for each site.
"""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence
from dataclasses import replace
from itertools import count
from typing import Final

from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.compiler.rewrites.ordered_dicts import VIEWS, sees_own_writes
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.any_order import any_order, permuted_list
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import Typed
from modelcheck.ir.traversal import Node, replace_children
from modelcheck.ir.type_relations import element_type
from modelcheck.passes.expr_properties import depends_on_choice, may_choose

_UNTESTED_KINDS: Final = (ClaimKind.ASSUME, ClaimKind.RECOVERABLE)
"""Python may evaluate these claims in one order, as it may temporal claims and `@fair` methods."""


def with_order_sites(
    module: Typed, is_dependent: Callable[[st.Function], bool], *, sets_only: bool = False
) -> Typed:
    """Return `module` with sites in the steps and claims that are `is_dependent`, where they help.

    The argument of each site is sorted, for the order analysis, which must run on the result.
    `without_sorting` comes after that.
    """

    def rewrite(function: st.Function) -> st.Function:
        if not is_dependent(function):
            return function
        function = map_functions(function, lambda x: replace(x, body=_with_single_pops(x.body)))
        return _with_needed_sites(function, is_dependent, sets_only=sets_only)

    actions = tuple(replace(action, function=rewrite(action.function)) for action in module.actions)
    claims = tuple(
        claim if claim.kind in _UNTESTED_KINDS else replace(claim, function=rewrite(claim.function))
        for claim in module.claims
    )
    rewritten = replace(module, init=rewrite(module.init), actions=actions, claims=claims)
    return Typed(replace(rewritten, has_order_sites=rewritten != module))


def without_sorting(module: Typed) -> Typed:
    """Let each site take its elements as they come.  Not every type can be sorted everywhere."""

    def visit(node: Node) -> Node:
        node = replace_children(node, visit)
        items = permuted_list(node)
        if not isinstance(items, ex.Sorted):
            return node
        return any_order(ex.Convert(items.operand, items.type, span=items.span))

    return map_functions(module, lambda function: map_body(function, visit))


def _with_single_pops(body: Sequence[st.Stmt]) -> tuple[st.Stmt, ...]:
    """Let `pop` remove the member that it has returned, where the two would be separate sites.

    `x = s.pop()` is lowered to `x = list(s)[0]` and `s = removed(s, list(s)[0])`.
    """
    result: list[st.Stmt] = []
    for statement in body:
        match result[-1:], statement:
            case _, st.If(_, then, otherwise):
                then, otherwise = _with_single_pops(then), _with_single_pops(otherwise)
                result.append(replace(statement, then=then, otherwise=otherwise))
            case _, st.For(body=inner):
                result.append(replace(statement, body=_with_single_pops(inner)))
            case [st.Assign(st.LocalPlace() as local, member)], st.Assign(
                _, ex.Removed(key=key) as removal
            ) if key == member and not depends_on_choice(key, {local.name}):
                value = replace(removal, key=st.read_variable(local))
                result.append(replace(statement, value=value))
            case _:
                result.append(statement)
    return tuple(result)


def _with_needed_sites(
    root: st.Function, is_dependent: Callable[[st.Function], bool], *, sets_only: bool
) -> st.Function:
    best, candidates = _with_sites(root, (), sets_only=sets_only)
    dropped: set[int] = set()
    if is_dependent(best):
        return root

    def drop(group: Sequence[int]) -> None:
        nonlocal best
        trial, _ = _with_sites(root, dropped.union(group), sets_only=sets_only)
        if not is_dependent(trial):
            best = trial
            dropped.update(group)
        elif len(group) > 1:
            drop(group[: len(group) // 2])
            drop(group[len(group) // 2 :])

    drop(range(candidates))
    return best


def _with_sites(
    root: st.Function, dropped: Container[int], *, sets_only: bool
) -> tuple[st.Function, int]:
    """Return `root` with a site for each candidate that is not `dropped`, and their number."""
    numbers = count()

    def ordered(items: Expr) -> Expr:
        # A list or a generator expression gets its order from these.
        is_source = isinstance(items.type, ty.SetType)
        if not sets_only:
            is_source |= isinstance(items, (*VIEWS, ex.Domain)) or isinstance(
                items.type, ty.BagType
            )
        if not is_source or has_defined_order(items):
            return items
        if next(numbers) in dropped:
            return items
        list_type = ty.ListType(element_type(items.type))
        return any_order(ex.Sorted(items, False, list_type, span=items.span))

    def visit(node: Node) -> Node:
        match node := replace_children(node, visit):
            # A trace lists its choices by position, which another order would mix up.
            case st.For() | ex.ListComprehension() | ex.MapComprehension() if may_choose(node):
                return node
            case st.For(iterable=iterable) if not sees_own_writes(node):
                return replace(node, iterable=ordered(iterable))
            case ex.ListComprehension() | ex.MapComprehension():
                clauses = (replace(x, iterable=ordered(x.iterable)) for x in node.generators)
                return _with_order_in_type(replace(node, generators=tuple(clauses)))
            case ex.Convert(operand, ty.ListType()):
                return replace(node, operand=ordered(operand))
            case _:
                return node

    return map_functions(root, lambda function: map_body(function, visit)), next(numbers)


def _with_order_in_type(items: Expr) -> Expr:
    """Correct the type of a generator expression, since the interpreter sorts an unordered one."""
    match items:
        case ex.ListComprehension(type=ty.IterableType() as type_) if has_defined_order(items):
            return replace(items, type=replace(type_, ordered=True))
        case _:
            return items
