"""Negation normal form and solver-based contextual simplification of formulas.

For example, `a or b` simplifies to `b` in a context where `a` implies `b`.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from modelcheck.symbolic.smt.solver import Solver, Unsat
from modelcheck.symbolic.smt.terms import (
    Formula,
    Term,
    as_term,
    conj_all,
    disj_all,
    fold_bool_constant,
    neg,
    z3,
)

_MAX_OPERANDS: Final = 40
"""Larger formulas are not simplified, since each operand costs a solver call or two."""


def simplify_in_context(formula: Formula, solver: Solver) -> Formula:
    """Drop operands of `formula` while it stays equivalent under the solver's assertions."""
    formula = to_nnf(formula)
    if sum(1 for _ in _drop_one_operand(formula)) > _MAX_OPERANDS:
        return formula
    while True:
        for each in (True, False, *_drop_one_operand(formula)):
            if each is formula:
                return formula
            if isinstance(solver.check(z3.Xor(as_term(formula), as_term(each))), Unsat):
                formula = each
                break
        else:
            return formula


def to_nnf(formula: Formula) -> Formula:
    """Convert to negation normal form."""
    return formula if isinstance(formula, bool) else _push_negations(formula, positive=True)


def _push_negations(term: Term, *, positive: bool) -> Formula:
    if z3.is_not(term):
        return _push_negations(term.arg(0), positive=not positive)
    if z3.is_implies(term):
        operands = [_push_negations(term.arg(0), positive=not positive)]
        operands.append(_push_negations(term.arg(1), positive=positive))
        return disj_all(operands) if positive else conj_all(operands)
    if z3.is_and(term) or z3.is_or(term):
        operands = [_push_negations(each, positive=positive) for each in term.children()]
        return conj_all(operands) if z3.is_and(term) == positive else disj_all(operands)
    return fold_bool_constant(term) if positive else neg(fold_bool_constant(term))


def junction_operands(formula: Formula, *, conjunction: bool) -> list[Formula]:
    """Flatten a nested conjunction or disjunction to its operands."""
    is_junction = z3.is_and if conjunction else z3.is_or
    if isinstance(formula, bool) or not is_junction(formula):
        return [formula]
    return [
        part
        for each in formula.children()
        for part in junction_operands(each, conjunction=conjunction)
    ]


def _drop_one_operand(formula: Formula) -> Iterator[Formula]:
    """Yield `formula` with each operand removed in turn, outermost first."""
    for conjunction, join in ((True, conj_all), (False, disj_all)):
        operands = junction_operands(formula, conjunction=conjunction)
        if len(operands) == 1:
            continue
        for index in range(len(operands)):
            yield join([*operands[:index], *operands[index + 1 :]])
        for index, part in enumerate(operands):
            for each in _drop_one_operand(part):
                yield join([*operands[:index], each, *operands[index + 1 :]])
