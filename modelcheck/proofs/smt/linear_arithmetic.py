"""Normal forms of linear integer constraints and of formulas; contextual simplification."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from functools import reduce
from typing import Final

from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.solver import Solver, Unsat
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.source.frozen import frozen

_MAX_OPERANDS: Final = 40
"""Larger formulas are not simplified, since each operand costs a solver call or two."""


@frozen(slots=True, eq=False)
class LinearTerm:
    """A linear combination: each atomic term and its coefficient by id, plus a constant."""

    summands: Mapping[int, tuple[Term, int]]
    constant: int

    def plus(self, other: LinearTerm, times: int = 1) -> LinearTerm:
        """Return `self + times * other`."""
        parts = dict(self.summands)
        for key, (term, coefficient) in other.summands.items():
            _, before = parts.get(key, (term, 0))
            parts[key] = (term, before + times * coefficient)
        nonzero = {key: summand for key, summand in parts.items() if summand[1]}
        return LinearTerm(nonzero, self.constant + times * other.constant)

    def scaled(self, factor: int) -> LinearTerm:
        """Return `factor * self`."""
        return constant_term(0).plus(self, factor)

    @property
    def term(self) -> Term:
        """The equivalent z3 term."""
        terms = [coefficient * term for term, coefficient in self.summands.values()]
        return z3.simplify(z3.Sum([z3.IntVal(self.constant), *terms]))


def constant_term(number: int) -> LinearTerm:
    """Return the linear term for a constant."""
    return LinearTerm({}, number)


def linearise(term: Term) -> LinearTerm:
    """Convert a z3 term to a linear one, treating non-linear subterms as atomic."""
    if z3.is_int_value(term):
        return constant_term(term.as_long())
    parts = term.children()
    if z3.is_add(term):
        return reduce(LinearTerm.plus, map(linearise, parts), constant_term(0))
    if z3.is_sub(term):
        first, *others = map(linearise, parts)
        return first.plus(reduce(LinearTerm.plus, others, constant_term(0)), -1)
    if z3.is_app_of(term, z3.Z3_OP_UMINUS):
        return linearise(parts[0]).scaled(-1)
    if z3.is_mul(term):
        sums = [linearise(part) for part in parts]
        numbers = [factor for factor in sums if not factor.summands]
        others = [factor for factor in sums if factor.summands]
        if len(others) <= 1:
            result = others[0] if others else constant_term(1)
            for number in numbers:
                result = result.scaled(number.constant)
            return result
    return LinearTerm({term.get_id(): (term, 1)}, 0)


class ConstraintKind(Enum):
    """How a linear term compares with zero."""

    AT_LEAST_ZERO = ">="
    ZERO = "=="
    NOT_ZERO = "!="


@frozen(slots=True, eq=False)
class LinearConstraint:
    """A comparison of a linear term with zero."""

    lhs: LinearTerm
    kind: ConstraintKind

    @property
    def negation(self) -> LinearConstraint:
        """The negated constraint."""
        match self.kind:
            case ConstraintKind.AT_LEAST_ZERO:
                return LinearConstraint(
                    constant_term(-1).plus(self.lhs, -1), ConstraintKind.AT_LEAST_ZERO
                )
            case ConstraintKind.ZERO:
                return LinearConstraint(self.lhs, ConstraintKind.NOT_ZERO)
            case ConstraintKind.NOT_ZERO:
                return LinearConstraint(self.lhs, ConstraintKind.ZERO)


def to_linear_constraint(atom: Term) -> LinearConstraint | None:
    """Normalise an atom, or return `None` if it is not an integer comparison."""
    if not z3.is_app(atom) or atom.num_args() != 2 or not z3.is_int(atom.arg(0)):  # noqa: PLR2004  # a binary operator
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
    """Remove `//` by positive constants where possible, since Spacer handles it poorly.

    For example, `a // 2 >= b` becomes `a >= 2 * b`.
    """
    if isinstance(formula, bool):
        return formula
    pairs = [(atom, _eliminate_atom_division(atom)) for atom in formula_atoms(formula)]
    return z3.substitute(formula, *((atom, new) for atom, new in pairs if new is not None))


def formula_atoms(formula: Term) -> Iterator[Term]:
    """Yield each distinct atom of `formula`."""
    for term in smt.distinct_subterms(formula):
        is_constant = z3.is_true(term) or z3.is_false(term)
        if z3.is_bool(term) and not is_constant and not any(map(z3.is_bool, term.children())):
            yield term


def _eliminate_atom_division(atom: Term) -> Formula:
    """Rewrite an atom without its single division; `None` if it has another form."""
    constraint = to_linear_constraint(atom)
    if constraint is None:
        return None
    divided = [
        pair for pair in constraint.lhs.summands.values() if smt.is_division_by_constant(pair[0])
    ]
    if len(divided) != 1 or abs(divided[0][1]) != 1:
        return None
    quotient, coefficient = divided[0]
    rest = constraint.lhs.plus(linearise(quotient), -coefficient)
    above = _quotient_at_least_zero(quotient, coefficient, rest)
    is_zero = smt.conj(above, _quotient_at_least_zero(quotient, -coefficient, rest.scaled(-1)))
    match constraint.kind:
        case ConstraintKind.AT_LEAST_ZERO:
            return above
        case ConstraintKind.ZERO:
            return is_zero
        case ConstraintKind.NOT_ZERO:
            return smt.neg(is_zero)


def _quotient_at_least_zero(quotient: Term, coefficient: int, rest: LinearTerm) -> Formula:
    """Encode `coefficient * (a // b) + rest >= 0` without division.

    Requires: `coefficient` is 1 or -1.
    """
    dividend, divisor = linearise(quotient.arg(0)), quotient.arg(1).as_long()
    if coefficient > 0:
        return dividend.plus(rest, divisor).term >= 0
    return rest.scaled(divisor).plus(dividend, -1).term >= 1 - divisor


def simplify_in_context(formula: Formula, solver: Solver) -> Formula:
    """Drop operands of `formula` while it stays equivalent under the solver's assertions.

    For example, `a or b` simplifies to `b` in a context where `a` implies `b`.
    """
    formula = to_nnf(formula)
    if sum(1 for _ in _drop_one_operand(formula)) > _MAX_OPERANDS:
        return formula
    while True:
        for smaller in (True, False, *_drop_one_operand(formula)):
            if smaller is formula:
                return formula
            if isinstance(solver.check(z3.Xor(smt.as_term(formula), smt.as_term(smaller))), Unsat):
                formula = smaller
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
        return smt.disj_all(operands) if positive else smt.conj_all(operands)
    if z3.is_and(term) or z3.is_or(term):
        operands = [_push_negations(child, positive=positive) for child in term.children()]
        return smt.conj_all(operands) if z3.is_and(term) == positive else smt.disj_all(operands)
    return smt.fold_bool_constant(term) if positive else smt.neg(smt.fold_bool_constant(term))


def junction_operands(formula: Formula, *, conjunction: bool) -> list[Formula]:
    """Flatten a nested conjunction or disjunction to its operands."""
    is_junction = z3.is_and if conjunction else z3.is_or
    if isinstance(formula, bool) or not is_junction(formula):
        return [formula]
    return [
        part
        for child in formula.children()
        for part in junction_operands(child, conjunction=conjunction)
    ]


def _drop_one_operand(formula: Formula) -> Iterator[Formula]:
    """Yield `formula` with each operand removed in turn, outermost first."""
    for conjunction, join in ((True, smt.conj_all), (False, smt.disj_all)):
        operands = junction_operands(formula, conjunction=conjunction)
        if len(operands) == 1:
            continue
        for index in range(len(operands)):
            yield join([*operands[:index], *operands[index + 1 :]])
        for index, part in enumerate(operands):
            for smaller in _drop_one_operand(part):
                yield join([*operands[:index], smaller, *operands[index + 1 :]])
