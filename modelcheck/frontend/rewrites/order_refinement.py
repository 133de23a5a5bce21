"""Show the order analysis where an order is defined after all, or cannot be observed."""

from __future__ import annotations

from modelcheck.frontend.rewrites.function_map import map_functions
from modelcheck.frontend.rewrites.insertion_order import fixed_order_fields, order_views
from modelcheck.frontend.rewrites.singletons import use_singleton_guards
from modelcheck.frontend.rewrites.symmetric_combinations import permute_symmetric_combinations
from modelcheck.frontend.rewrites.unordered_lists import mark_unordered_lists
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Function


def refine_order(module: Typed) -> Typed:
    """Return an equivalent module of which the order analysis accepts more."""
    fields = fixed_order_fields(module)

    def refine(function: Function) -> Function:
        function = order_views(use_singleton_guards(function), fields)
        return permute_symmetric_combinations(mark_unordered_lists(function))

    return map_functions(module, refine)
