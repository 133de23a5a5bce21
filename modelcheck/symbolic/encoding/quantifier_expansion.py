"""Eliminate existential quantifiers over finite inputs by enumeration."""

from __future__ import annotations

from itertools import product
from math import prod
from typing import Final

from modelcheck.symbolic.encoding.environment import Input
from modelcheck.symbolic.smt.integers import IntEncoding, concrete
from modelcheck.symbolic.smt.terms import (
    Formula,
    Term,
    disj_all,
    fold_constant,
    subterms_with_op,
    z3,
)
from modelcheck.symbolic.values.algebra import EncodingError
from modelcheck.symbolic.values.flattening import BoolLeaf

MAX_ASSIGNMENTS: Final = 4096
"""In how many ways the constants that matter may be chosen."""


def expand_exists(formula: Formula, inputs: tuple[Input, ...], numbers: IntEncoding) -> Formula:
    """Give that the formula is true for some values of the inputs.

    Raises: `EncodingError` where these are too many, or have no bounds.
    """
    if isinstance(formula, bool):
        return formula
    used = free_constant_ids(formula)
    chosen = [each for each in inputs if each.term.get_id() in used]
    if not chosen:
        return formula
    values = [domain_of(each, numbers) for each in chosen]
    if prod(map(len, values)) > MAX_ASSIGNMENTS:
        message = "a step with so many arguments and choices"
        raise EncodingError(message)
    ways: list[Formula] = []
    for each in product(*values):
        pairs = [(one.term, value) for one, value in zip(chosen, each, strict=True)]
        ways.append(fold_constant(_simplified(z3.substitute(formula, *pairs))))
    return disj_all(ways)


def _simplified(term: Term) -> Term:
    """Give an equal term that is simpler, whatever was made before it: certificates compare text.

    z3 sorts by when a term was made.
    """
    return z3.simplify(term, sort_disjunctions=False, bv_sort_ac=False)


def domain_of(each: Input, numbers: IntEncoding) -> list[Term]:
    """Give every value of an input; raises `EncodingError` where it has no bounds."""
    leaf = each.leaf
    if isinstance(leaf, BoolLeaf):
        return [z3.BoolVal(False), z3.BoolVal(True)]  # z3 takes no names
    if leaf.low is None or leaf.high is None:
        message = f"all values of {leaf.name}"
        raise EncodingError(message)
    figures = range(leaf.low, leaf.high + 1)
    return [numbers.constant(concrete(value), leaf.low, leaf.high) for value in figures]


def free_constant_ids(*terms: Formula) -> set[int]:
    """Give the ids of the constants in terms, or in formulas that may be decided."""
    made = [each for each in terms if not isinstance(each, bool)]
    return {each.get_id() for each in subterms_with_op({z3.Z3_OP_UNINTERPRETED}, made)}
