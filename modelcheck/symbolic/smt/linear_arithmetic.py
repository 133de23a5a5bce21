"""Normal form of linear integer terms and constraints; elimination of division.

z3 writes the same condition in many ways; here there is one.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import Enum

from modelcheck.symbolic.smt.terms import Formula, Term, conj, neg, z3


@dataclass(frozen=True, slots=True, eq=False)
class LinearTerm:
    """A sum: how often each term counts, by its id, and a number; no term is a sum itself."""

    parts: Mapping[int, tuple[Term, int]]
    number: int

    def plus(self, other: LinearTerm, times: int = 1) -> LinearTerm:
        """Give the sum of this and so many times the other."""
        parts = dict(self.parts)
        for key, (term, often) in other.parts.items():
            _, before = parts.get(key, (term, 0))
            parts[key] = (term, before + times * often)
        kept = {key: each for key, each in parts.items() if each[1]}
        return LinearTerm(kept, self.number + times * other.number)

    def scaled(self, by: int) -> LinearTerm:
        """Give so many times this."""
        return number_sum(0).plus(self, by)

    @property
    def term(self) -> Term:
        """The sum as z3 has it."""
        terms = [often * term for term, often in self.parts.values()]
        return z3.simplify(z3.Sum([z3.IntVal(self.number), *terms]))


def number_sum(number: int) -> LinearTerm:
    """Give a number as a sum."""
    return LinearTerm({}, number)


def linearise(term: Term) -> LinearTerm:
    """Give a term as a sum: what is not a sum in it counts as one term."""
    if z3.is_int_value(term):
        return number_sum(term.as_long())
    parts = term.children()
    if z3.is_add(term):
        return _added([linearise(each) for each in parts])
    if z3.is_sub(term):
        first, *others = map(linearise, parts)
        return first.plus(_added(others), -1)
    if z3.is_app_of(term, z3.Z3_OP_UMINUS):
        return linearise(parts[0]).scaled(-1)
    if z3.is_mul(term):
        sums = [linearise(each) for each in parts]
        numbers = [each for each in sums if not each.parts]
        others = [each for each in sums if each.parts]
        if len(others) <= 1:
            result = others[0] if others else number_sum(1)
            for each in numbers:
                result = result.scaled(each.number)
            return result
    return LinearTerm({term.get_id(): (term, 1)}, 0)


def _added(sums: list[LinearTerm]) -> LinearTerm:
    total = number_sum(0)
    for each in sums:
        total = total.plus(each)
    return total


class ConstraintKind(Enum):
    """What is said of a sum."""

    AT_LEAST_ZERO = ">="
    ZERO = "=="
    NOT_ZERO = "!="


@dataclass(frozen=True, slots=True, eq=False)
class LinearConstraint:
    """That a sum is at least 0, or 0, or not."""

    sum: LinearTerm
    sign: ConstraintKind

    @property
    def negation(self) -> LinearConstraint:
        """The opposite."""
        match self.sign:
            case ConstraintKind.AT_LEAST_ZERO:
                return LinearConstraint(
                    number_sum(-1).plus(self.sum, -1), ConstraintKind.AT_LEAST_ZERO
                )
            case ConstraintKind.ZERO:
                return LinearConstraint(self.sum, ConstraintKind.NOT_ZERO)
            case ConstraintKind.NOT_ZERO:
                return LinearConstraint(self.sum, ConstraintKind.ZERO)


def constraint_of(atom: Term) -> LinearConstraint | None:
    """Give what an atom says of a sum; `None` if it is not a comparison of integers."""
    if not z3.is_app(atom) or atom.num_args() != 2 or not z3.is_int(atom.arg(0)):  # noqa: PLR2004  # left and right
        return None
    left, right = map(linearise, atom.children())
    if z3.is_le(atom):
        return LinearConstraint(right.plus(left, -1), ConstraintKind.AT_LEAST_ZERO)
    if z3.is_ge(atom):
        return LinearConstraint(left.plus(right, -1), ConstraintKind.AT_LEAST_ZERO)
    if z3.is_lt(atom):
        return LinearConstraint(left.plus(right, -1), ConstraintKind.AT_LEAST_ZERO).negation
    if z3.is_gt(atom):
        return LinearConstraint(right.plus(left, -1), ConstraintKind.AT_LEAST_ZERO).negation
    if z3.is_eq(atom):
        return LinearConstraint(left.plus(right, -1), ConstraintKind.ZERO)
    if z3.is_distinct(atom):
        return LinearConstraint(left.plus(right, -1), ConstraintKind.NOT_ZERO)
    return None


def eliminate_division(formula: Formula) -> Formula:
    """Give a formula that says the same, without `//` where it can: Horn engines are poor at it.

    `a // 2 >= b` is `a >= 2 * b`, where the divisor is a positive number.
    """
    if isinstance(formula, bool):
        return formula
    pairs = [(atom, _undivided(atom)) for atom in atoms(formula)]
    return z3.substitute(formula, *((atom, new) for atom, new in pairs if new is not None))


def atoms(formula: Term) -> Iterator[Term]:
    """Give the conditions in a formula that are made of no others, each once."""
    seen: set[int] = set()
    waiting = [formula]
    while waiting:
        term = waiting.pop()
        if term.get_id() in seen:
            continue
        seen.add(term.get_id())
        inner = [each for each in term.children() if z3.is_bool(each)]
        if z3.is_bool(term) and not inner and not z3.is_true(term) and not z3.is_false(term):
            yield term
        waiting.extend(term.children())


def _undivided(atom: Term) -> Formula:
    """Give the atom without its one division; `None` where it has another form."""
    condition = constraint_of(atom)
    if condition is None:
        return None
    divided = [each for each in condition.sum.parts.values() if _is_division(each[0])]
    if len(divided) != 1 or abs(divided[0][1]) != 1:
        return None
    quotient, often = divided[0]
    rest = condition.sum.plus(linearise(quotient), -often)
    above = _at_least_zero(quotient, often, rest)
    is_zero = conj(above, _at_least_zero(quotient, -often, rest.scaled(-1)))
    match condition.sign:
        case ConstraintKind.AT_LEAST_ZERO:
            return above
        case ConstraintKind.ZERO:
            return is_zero
        case ConstraintKind.NOT_ZERO:
            return neg(is_zero)


def _at_least_zero(quotient: Term, often: int, rest: LinearTerm) -> Formula:
    """Give `often * (a // b) + rest >= 0`, where `often` is 1 or -1, without the quotient.

    It says that `a // b` is at least `-rest`, or that it is at most `rest`.
    """
    dividend, divisor = linearise(quotient.arg(0)), quotient.arg(1).as_long()
    if often > 0:
        return dividend.plus(rest, divisor).term >= 0
    return rest.scaled(divisor).plus(dividend, -1).term >= 1 - divisor


def _is_division(term: Term) -> bool:
    return bool(z3.is_idiv(term) and z3.is_int_value(term.arg(1)) and term.arg(1).as_long() > 0)
