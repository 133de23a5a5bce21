"""Split a query into cases by Skolemisation and size-limited DNF expansion."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from typing import Final

from modelcheck.symbolic.smt.terms import Formula, conj_all, neg, z3

_MAX_CASES: Final = 16
"""Where there are more ways, they are asked about together."""


def split_cases(formula: Formula) -> Sequence[Formula]:
    """Give formulas of which one is true where the formula is; what there is gets constants."""
    found = _disjuncts(formula)
    return found if len(found) <= _MAX_CASES else [formula]


def _disjuncts(formula: Formula) -> list[Formula]:
    if isinstance(formula, bool):
        return [formula] if formula else []
    if z3.is_quantifier(formula) and formula.is_exists():
        bound = [
            z3.FreshConst(formula.var_sort(at), str(formula.var_sort(at)).lower())
            for at in range(formula.num_vars())
        ]
        return _disjuncts(z3.substitute_vars(formula.body(), *reversed(bound)))
    if z3.is_or(formula):
        return [way for each in formula.children() for way in _disjuncts(each)]
    if z3.is_and(formula):
        return _distribute([_disjuncts(each) for each in formula.children()])
    if z3.is_eq(formula) and z3.is_bool(formula.arg(0)):
        one, other = formula.children()
        return _disjuncts(z3.And(one, other)) + _disjuncts(z3.And(neg(one), neg(other)))
    if z3.is_not(formula):
        inner = formula.arg(0)
        if z3.is_and(inner):
            return [way for each in inner.children() for way in _disjuncts(neg(each))]
        if z3.is_or(inner):
            return _distribute([_disjuncts(neg(each)) for each in inner.children()])
        if z3.is_eq(inner) and z3.is_bool(inner.arg(0)):
            one, other = inner.children()
            return _disjuncts(z3.And(one, neg(other))) + _disjuncts(z3.And(neg(one), other))
    return [formula]


def _distribute(parts: Sequence[Sequence[Formula]]) -> list[Formula]:
    """Give the ways in which all parts are true; a part with many ways stays whole."""
    count = 1
    for each in parts:
        count *= len(each)
    if count > _MAX_CASES:
        return [conj_all(_disjoin(each) for each in parts)]
    return [conj_all(chosen) for chosen in product(*parts)]


def _disjoin(ways: Sequence[Formula]) -> Formula:
    return ways[0] if len(ways) == 1 else z3.Or(*ways)
