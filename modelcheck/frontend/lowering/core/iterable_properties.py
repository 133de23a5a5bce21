"""Static properties of the iterables of loops and comprehensions."""

from __future__ import annotations

from modelcheck.ir.expr import Domain, Expr, Items, Keys
from modelcheck.ir.types import BagType, SetType


def has_distinct_elements(iterable: Expr) -> bool:
    """Return whether iteration yields no element twice."""
    is_view = isinstance(iterable, Domain | Keys | Items)
    return is_view or isinstance(iterable.type, SetType | BagType)
