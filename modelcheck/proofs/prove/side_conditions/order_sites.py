"""Rewrite a module so that it has an evaluation error wherever an iteration order matters.

An encoding gives each order site (`ir/any_order.py`) the canonical order.  Here each step runs in
that order and then in a chosen one, and fails if the results differ.  A claim cannot choose, so a
*probe*, an action without successors, compares its orders.  If the result has no reachable error,
the canonical order stands for all.  `iteration_order.py` proves that.
"""

from __future__ import annotations

from dataclasses import replace

from modelcheck.compiler.rewrites import both_orders
from modelcheck.compiler.rewrites.function_map import map_functions
from modelcheck.ir.any_order import chooser, functions_with_sites, order_sites
from modelcheck.ir.module import Action, Typed
from modelcheck.ir.stmt import Function
from modelcheck.passes.temporal_analysis import uses_action_predicates


def with_order_tests(module: Typed) -> Typed | None:
    """Return the rewritten module, or `None` if some site cannot be tested.

    That is one in a claim about steps, or one that comes before a choice of its action.
    """

    def step(function: Function) -> Function:
        if not order_sites(function):
            return function
        return both_orders.step_in_both_orders(
            function,
            lambda part: bool(order_sites(part)),
            _ordered,
            is_init=function is module.init,
        )

    actions = [replace(action, function=step(action.function)) for action in module.actions]
    claims = []
    for claim in module.claims:
        function = claim.function
        if order_sites(function) and not (claim.over_steps or uses_action_predicates(function)):
            actions.append(Action(both_orders.claim_probe(function, _ordered), None, None))
            function = _ordered(function, is_reversed=False)
        claims.append(replace(claim, function=function))
    tested = replace(module, init=step(module.init), actions=(*actions,), claims=(*claims,))
    return None if functions_with_sites(tested) else Typed(tested)


def _ordered(root: Function, *, is_reversed: bool) -> Function:
    """Return `root` without sites: in canonical order or, for the "reversed" run, a chosen one."""

    def resolve(function: Function) -> Function:
        if function.permutes and is_reversed:
            return chooser(function)
        return replace(function, permutes=None)

    return map_functions(root, resolve)


def describe_order_sites(module: Typed) -> str:
    """Return why a proof is withheld from a spec with order sites."""
    spans = (site.span for x in functions_with_sites(module) for site in order_sites(x))
    lines = " or ".join(map(str, sorted({span.line for span in spans})))
    return f"the iteration order in line {lines} may matter (use `sorted` or `oneof` there)"
