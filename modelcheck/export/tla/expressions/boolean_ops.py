"""Translate `and` and `or`, preserving short-circuit evaluation."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.syntax.terms import Precedence, Term, infix_operation, junction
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


def translate_and(operands: tuple[Expr, ...], scope: Scope) -> Term:
    """Translate a conjunction, assuming each operand in the later ones."""
    if any(negation(each) in operands for each in operands):
        return Term("FALSE")
    terms: list[Term] = []
    for each in operands:
        terms.append(scope(each))
        scope = scope.assuming(each)
    return junction("/\\", terms)


def translate_or(operands: tuple[Expr, ...], scope: Scope) -> Term:
    """Translate a disjunction, as an implication if it starts with negations.

    An implication is also used if a later operand may be undefined when the first is true: in an
    action, TLC evaluates each disjunct separately.
    """
    if len(operands) == 1:
        return scope(operands[0])
    last = operands[-1]
    premise_count = next(
        (n for n, each in enumerate(operands) if not _is_negation(each)), len(operands)
    )
    premise_count = min(premise_count, len(operands) - 1)
    if _is_negation(last):
        premise_count = 0
    if premise_count == 0 and any(_may_be_undefined(each, scope) for each in operands[1:]):
        premise_count = 1
    if premise_count == 0:
        terms: list[Term] = []
        for each in operands:
            terms.append(scope(each))
            scope = scope.assuming(negation(each))
        return junction("\\/", terms)
    tests = tuple(map(negation, operands[:premise_count]))
    rest = translate_or(operands[premise_count:], scope.assuming(*tests))
    return infix_operation(translate_and(tests, scope), "=>", rest, Precedence.IMPLIES)


def _may_be_undefined(expr: Expr, scope: Scope) -> bool:
    """Return whether a subexpression may be undefined or ill-typed in TLC."""
    for node in walk(expr):
        match node:
            case Narrow(operand) if isinstance(operand.type, UnionType):
                return True
            case Lookup(operand) if not total_depth(operand, scope.total_depths):
                return True
            case Index() | IndexOf() | Removed() | UniqueElement(default=None):
                return True
            case _:
                pass
    return False


def _is_negation(expr: Expr) -> bool:
    match expr:
        case Not():
            return True
        case Compare(Relation.NE):
            return True
        case _:
            return False
