"""Under-approximate the existence of an initial state by virtual substitution.

    exists x: low <= x and x < N      =>      low < N

A choice is free within bounds that depend on constants.  If any value of it will do, one at the
edge of a condition does, so these are tried.  What is found is a way to begin; where conditions
multiply or divide what is chosen, there may be others.

Source: R. Loos and V. Weispfenning, "Applying linear quantifier elimination", The Computer
Journal 36(5), 1993.
"""

from __future__ import annotations

from collections.abc import Iterator

from modelcheck.symbolic.encoding.environment import Input
from modelcheck.symbolic.encoding.quantifier_expansion import (
    MAX_ASSIGNMENTS,
    domain_of,
    free_constant_ids,
)
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.smt.integers import IntEncoding
from modelcheck.symbolic.smt.linear_arithmetic import LinearTerm, atoms, constraint_of, number_sum
from modelcheck.symbolic.smt.terms import Formula, Term, disj_all, fold_constant, z3
from modelcheck.symbolic.values.algebra import EncodingError


def init_exists_condition(system: TransitionSystem) -> Formula:
    """Give a formula over the unknown constants that is true only where there is an initial state.

    Where that takes too many choices, it is false.
    """
    ways: list[Formula] = [system.start.enabled]
    for each in system.start.inputs:
        ways = [
            way
            for one in ways
            for way in _substitute_test_points(one, each, system.algebra.numbers)
        ]
        if len(ways) > MAX_ASSIGNMENTS:
            return False
    return disj_all(ways)


def _substitute_test_points(
    formula: Formula, each: Input, numbers: IntEncoding
) -> Iterator[Formula]:
    """Give the formula for each value of the input that is worth a try."""
    if isinstance(formula, bool) or each.term.get_id() not in free_constant_ids(formula):
        yield formula
        return
    for value in _values(formula, each, numbers):
        way = fold_constant(z3.substitute(formula, (each.term, value)))
        if way is not False:
            yield way


def _values(formula: Term, each: Input, numbers: IntEncoding) -> list[Term]:
    try:
        return domain_of(each, numbers)
    except EncodingError:
        return list(_test_points(formula, each.term))


def _test_points(formula: Term, chosen: Term) -> Iterator[Term]:
    """Give the values at which a condition on what is chosen becomes true, or false."""
    seen: set[tuple[frozenset[tuple[int, int]], int]] = set()
    for atom in atoms(formula):
        condition = constraint_of(atom)
        if condition is None:
            continue
        _, often = condition.sum.parts.get(chosen.get_id(), (chosen, 0))
        rest = condition.sum.plus(LinearTerm({chosen.get_id(): (chosen, 1)}, 0), -often)
        parts = [term for term, _ in rest.parts.values()]
        if abs(often) != 1 or chosen.get_id() in free_constant_ids(*parts):
            continue
        edge = rest.scaled(-often)
        for by in (0, 1, -1):
            near = edge.plus(number_sum(by))
            key = frozenset((of, times) for of, (_, times) in near.parts.items()), near.number
            if key not in seen:
                seen.add(key)
                yield _canonical_term(near)


def _canonical_term(total: LinearTerm) -> Term:
    """Give a sum as a term that is the same whatever was made before: certificates compare text."""
    term = z3.IntVal(total.number)
    for each, often in total.parts.values():
        term = term + often * each
    return term
