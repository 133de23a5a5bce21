"""Decide whether an expression has a well-defined iteration order.

[q for q in voted] + [p]     the order of a set, and so does not
sorted(voted)                does
"""

from __future__ import annotations

from modelcheck.ir.expr import (
    Concat,
    Conditional,
    Convert,
    Expr,
    ListComprehension,
    Narrow,
    Subsets,
)
from modelcheck.ir.type_relations.ordering import has_iteration_order
from modelcheck.ir.types import ListType, UnionType


def has_defined_order(iterable: Expr) -> bool:
    """Tell whether the elements come in an order that does not depend on names.

    Sets, dicts, bags and symmetric sorts have none; a list that is made of their elements is
    given in some order, which is theirs.
    """
    match iterable:
        case ListComprehension(generators=generators):
            return all(has_defined_order(each.iterable) for each in generators)
        case Subsets(operand) | Convert(operand, ListType()):
            return has_defined_order(operand)
        case Narrow(operand) if not isinstance(operand.type, UnionType):  # else it is a place
            return has_defined_order(operand)
        case Concat(left, right) | Conditional(_, left, right):
            return has_defined_order(left) and has_defined_order(right)
        case _:
            return has_iteration_order(iterable.type)
