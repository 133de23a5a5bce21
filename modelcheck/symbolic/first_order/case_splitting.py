"""Split a query into cases by Skolemisation and size-limited DNF expansion."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import product
from typing import Final

from modelcheck.symbolic.smt.terms import Formula, conj_all, neg, z3

_MAX_CASES: Final = 16
"""With more cases than this, the formula is not split."""


def split_cases(formula: Formula) -> Sequence[Formula]:
    """Return cases whose disjunction is equisatisfiable with `formula`."""
    cases = _disjuncts(formula)
    return cases if len(cases) <= _MAX_CASES else [formula]


def _disjuncts(formula: Formula) -> list[Formula]:
    if isinstance(formula, bool):
        return [formula] if formula else []
    if z3.is_quantifier(formula) and formula.is_exists():
        skolems = [
            z3.FreshConst(formula.var_sort(index), str(formula.var_sort(index)).lower())
            for index in range(formula.num_vars())
        ]
        return _disjuncts(z3.substitute_vars(formula.body(), *reversed(skolems)))
    if z3.is_or(formula):
        return [case for each in formula.children() for case in _disjuncts(each)]
    if z3.is_and(formula):
        return _distribute([_disjuncts(each) for each in formula.children()])
    if z3.is_eq(formula) and z3.is_bool(formula.arg(0)):
        left, right = formula.children()
        return _disjuncts(z3.And(left, right)) + _disjuncts(z3.And(neg(left), neg(right)))
    if z3.is_not(formula):
        inner = formula.arg(0)
        if z3.is_and(inner):
            return [case for each in inner.children() for case in _disjuncts(neg(each))]
        if z3.is_or(inner):
            return _distribute([_disjuncts(neg(each)) for each in inner.children()])
        if z3.is_eq(inner) and z3.is_bool(inner.arg(0)):
            left, right = inner.children()
            return _disjuncts(z3.And(left, neg(right))) + _disjuncts(z3.And(neg(left), right))
    return [formula]


def _distribute(operands: Sequence[Sequence[Formula]]) -> list[Formula]:
    """Distribute a conjunction over its operands' cases, unless that makes too many."""
    count = 1
    for each in operands:
        count *= len(each)
    if count > _MAX_CASES:
        return [conj_all(_disjoin(each) for each in operands)]
    return [conj_all(chosen) for chosen in product(*operands)]


def _disjoin(cases: Sequence[Formula]) -> Formula:
    return cases[0] if len(cases) == 1 else z3.Or(*cases)
