"""Restrict module-level tuples, which are typed as lists but differ in CPython."""

from __future__ import annotations

from modelcheck.frontend.errors.typing import Mismatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.messages import format_type
from modelcheck.ir.expr import Conditional, Constant, Expr, Slice
from modelcheck.ir.types import ListType


def is_tuple_constant(expr: Expr) -> bool:
    """Tell whether the value is a tuple in CPython: never equal to a list, and none to store."""
    match expr:
        case Constant(type=ListType()):
            return True
        case Slice(operand=operand):
            return is_tuple_constant(operand)
        case Conditional(then=then, otherwise=otherwise):
            return is_tuple_constant(then) or is_tuple_constant(otherwise)
        case _:
            return False


def reject_tuple_constant(expr: Expr) -> Expr:
    """Give `expr` again, which is to be kept or handed on, if it is not a tuple.

    Raises: `LoweringError` with MC210 for a tuple.
    """
    if is_tuple_constant(expr):
        advice = "write `list(...)` around it"
        raise LoweringError(Mismatch(format_type(expr.type), "a tuple", advice, span=expr.span))
    return expr
