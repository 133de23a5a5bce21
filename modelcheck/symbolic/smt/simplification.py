"""Negation normal form and solver-based contextual simplification of formulas.

And that is `b` where it is given that `b` follows from `a`.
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
    fold_constant,
    neg,
    z3,
)

_MAX_OPERANDS: Final = 40
"""Longer formulas are left as they are: each part costs a question or two."""


def simplify_in_context(formula: Formula, solver: Solver) -> Formula:
    """Give a formula that says the same where all is true that the solver knows, and no longer.

    No part of it can be left out.
    """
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
    """Give a formula of `and` and `or` in which only conditions are negated."""
    return formula if isinstance(formula, bool) else _pushed(formula, positive=True)


def _pushed(term: Term, *, positive: bool) -> Formula:
    if z3.is_not(term):
        return _pushed(term.arg(0), positive=not positive)
    if z3.is_implies(term):
        parts = [_pushed(term.arg(0), positive=not positive)]
        parts.append(_pushed(term.arg(1), positive=positive))
        return disj_all(parts) if positive else conj_all(parts)
    if z3.is_and(term) or z3.is_or(term):
        parts = [_pushed(each, positive=positive) for each in term.children()]
        return conj_all(parts) if z3.is_and(term) == positive else disj_all(parts)
    return fold_constant(term) if positive else neg(fold_constant(term))


def junction_operands(formula: Formula, *, of_and: bool) -> list[Formula]:
    """Give what a formula is the conjunction of, or else the disjunction."""
    is_it = z3.is_and if of_and else z3.is_or
    if isinstance(formula, bool) or not is_it(formula):
        return [formula]
    return [part for each in formula.children() for part in junction_operands(each, of_and=of_and)]


def _drop_one_operand(formula: Formula) -> Iterator[Formula]:
    """Give the formulas that lack one part, long parts first."""
    for of_and, join in ((True, conj_all), (False, disj_all)):
        parts = junction_operands(formula, of_and=of_and)
        if len(parts) == 1:
            continue
        for at in range(len(parts)):
            yield join([*parts[:at], *parts[at + 1 :]])
        for at, part in enumerate(parts):
            for each in _drop_one_operand(part):
                yield join([*parts[:at], each, *parts[at + 1 :]])
