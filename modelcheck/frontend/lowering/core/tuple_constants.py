"""Restrict module-level tuples, which are typed as lists but differ in CPython."""

from __future__ import annotations

from modelcheck.frontend.errors.typing import TypeMismatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.type_error_messages import format_type
from modelcheck.ir.expr import Conditional, Constant, Expr, Slice
from modelcheck.ir.types import ListType


def is_tuple_constant(expr: Expr) -> bool:
    """Return whether `expr` is a tuple in CPython, so not equal to a list nor storable as one."""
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
    """Return `expr`, a value that will be stored or passed on.

    Raises: `LoweringError` (MC210) if it is a tuple constant.
    """
    if is_tuple_constant(expr):
        hint = "write `list(...)` around it"
        raise LoweringError(TypeMismatch(format_type(expr.type), "a tuple", hint, span=expr.span))
    return expr
