"""Static properties of the iterables of loops and comprehensions."""

from __future__ import annotations

from modelcheck.frontend.errors.typing import TypeMismatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.types.type_error_messages import format_type
from modelcheck.ir.expr import Conditional, Domain, Expr, Items, Keys, ListComprehension, Reversed
from modelcheck.ir.type_relations.accessors import try_element_type
from modelcheck.ir.types import NEVER, BagType, IterableType, ListType, SetType


def has_distinct_elements(iterable: Expr) -> bool:
    """Return whether iteration yields no element twice."""
    is_view = isinstance(iterable, Domain | Keys | Items)
    return is_view or isinstance(iterable.type, SetType | BagType)


def reject_iterator(value: Expr) -> None:
    """Check that a value that is kept is not a one-shot iterator.

    Raises: `LoweringError` for a generator or `reversed(...)`, which a second use finds empty.
    """
    match value:
        case Conditional(then=then, otherwise=otherwise):
            reject_iterator(then)
            reject_iterator(otherwise)
        case ListComprehension() | Reversed() if isinstance(value.type, IterableType):
            element = try_element_type(value.type) or NEVER
            hint = "a list could be read again, but an iterator is used up"
            description = "a single-use iterator"
            raise LoweringError(
                TypeMismatch(format_type(ListType(element)), description, hint, span=value.span)
            )
        case _:
            pass
