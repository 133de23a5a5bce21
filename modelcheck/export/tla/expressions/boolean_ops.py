"""Translate `and` and `or`, preserving short-circuit evaluation."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.syntax.terms import Precedence, Term, infix, junction
from modelcheck.export.tla.total_maps import total_depth
from modelcheck.ir.expr import (
    Compare,
    Expr,
    Index,
    IndexOf,
    Lookup,
    Narrow,
    Not,
    Relation,
    Removed,
    UniqueElement,
)
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import UnionType
from modelcheck.passes.simplify import negation

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope


def conjunction(operands: tuple[Expr, ...], scope: Scope) -> Term:
    """Give a conjunction: what is true of the first is known in the others."""
    if any(negation(each) in operands for each in operands):
        return Term("FALSE")
    found: list[Term] = []
    for each in operands:
        found.append(scope(each))
        scope = scope.given(each)
    return junction("/\\", found)


def disjunction(operands: tuple[Expr, ...], scope: Scope) -> Term:
    r"""Give a disjunction; what begins with `not` reads as an implication.

    So does one of which the rest has no value unless the first is false: in a guard, TLC looks at
    each disjunct by itself, as at a way to take the step.
    """
    if len(operands) == 1:
        return scope(operands[0])
    last = operands[-1]
    number = next((n for n, each in enumerate(operands) if not _is_negative(each)), len(operands))
    number = min(number, len(operands) - 1)
    if _is_negative(last):
        number = 0
    if number == 0 and any(_may_be_undefined(each, scope) for each in operands[1:]):
        number = 1
    if number == 0:
        found: list[Term] = []
        for each in operands:
            found.append(scope(each))
            scope = scope.given(negation(each))
        return junction("\\/", found)
    tests = tuple(map(negation, operands[:number]))
    rest = disjunction(operands[number:], scope.given(*tests))
    return infix(conjunction(tests, scope), "=>", rest, Precedence.IMPLIES)


def _may_be_undefined(expr: Expr, scope: Scope) -> bool:
    """Tell whether something in a condition may have no value, or not the type that it needs."""
    for node in walk(expr):
        match node:
            case Narrow(operand) if isinstance(operand.type, UnionType):
                return True
            case Lookup(operand) if not total_depth(operand, scope.levels):
                return True
            case Index() | IndexOf() | Removed() | UniqueElement(default=None):
                return True
            case _:
                pass
    return False


def _is_negative(expr: Expr) -> bool:
    match expr:
        case Not():
            return True
        case Compare(Relation.NE):
            return True
        case _:
            return False
