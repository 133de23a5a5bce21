"""Python operator precedence of IR expressions."""

from __future__ import annotations

from enum import IntEnum
from typing import Final

from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    BagBinary,
    BagOp,
    Compare,
    Concat,
    Conditional,
    CoverageProbe,
    Expr,
    Fold,
    Let,
    Literal,
    Membership,
    Merge,
    Narrow,
    Negate,
    Not,
    Or,
    SetBinary,
    SetOp,
    TupleItem,
)


class Precedence(IntEnum):
    """Python's operator precedence levels, lowest first."""

    LET = 0
    CONDITIONAL = 1
    OR = 2
    AND = 3
    NOT = 4
    COMPARE = 5
    UNION = 6
    SYMMETRIC = 7
    INTERSECTION = 8
    SUM = 9
    PRODUCT = 10
    NEGATE = 11
    ATOM = 12


_SET_LEVELS: Final = {
    SetOp.UNION: Precedence.UNION,
    SetOp.INTERSECTION: Precedence.INTERSECTION,
    SetOp.DIFFERENCE: Precedence.SUM,
    SetOp.SYMMETRIC: Precedence.SYMMETRIC,
}
_BAG_LEVELS: Final = {
    BagOp.SUM: Precedence.SUM,
    BagOp.UPDATE: Precedence.SUM,
    BagOp.DIFFERENCE: Precedence.SUM,
    BagOp.MAXIMUM: Precedence.UNION,
    BagOp.MINIMUM: Precedence.INTERSECTION,
}


def precedence_of(expr: Expr) -> Precedence:
    """Return how tightly `expr` binds; anything but an operator is an atom."""
    match expr:
        case Narrow(operand) | CoverageProbe(operand):
            return precedence_of(operand)
        case Let() | Fold() | TupleItem(Fold(names=(_,))):
            return Precedence.LET
        case Conditional():
            return Precedence.CONDITIONAL
        case Or():
            return Precedence.OR
        case And():
            return Precedence.AND
        case Compare() | Membership() | Not(Membership()):
            return Precedence.COMPARE
        case Not():
            return Precedence.NOT
        case SetBinary(op):
            return _SET_LEVELS[op]
        case BagBinary(op):
            return _BAG_LEVELS[op]
        case Merge():
            return Precedence.UNION
        case Concat() | Arith(ArithOp.ADD | ArithOp.SUB):
            return Precedence.SUM
        case Arith():
            return Precedence.PRODUCT
        case Negate():
            return Precedence.NEGATE
        case Literal(value=int(value)) if value < 0:
            return Precedence.NEGATE
        case _:
            return Precedence.ATOM
