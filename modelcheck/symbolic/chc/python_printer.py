"""Print z3 formulas over state variables as Python expressions.

Or(Not(ready[ONE] >= 1), Not(2*echoed[ONE] + 2*F + -1*N + -1*T <= 0))
self.ready[Value.ONE] == 0 or 2 * (self.echoed[Value.ONE] + F) > N + T
"""

from __future__ import annotations

from dataclasses import dataclass
from math import gcd
from typing import Final

from modelcheck.symbolic.chc.variable_names import SourceNames
from modelcheck.symbolic.smt.linear_arithmetic import (
    ConstraintKind,
    LinearConstraint,
    LinearTerm,
    atoms,
    constraint_of,
    number_sum,
)
from modelcheck.symbolic.smt.simplification import junction_operands, to_nnf
from modelcheck.symbolic.smt.terms import Formula, Term, as_term, conj, conj_all, disj, z3
from modelcheck.symbolic.values.algebra import EncodingError

_SWAPPED_RELATION: Final = {">=": "<=", ">": "<", "==": "==", "!=": "!="}


@dataclass(frozen=True, slots=True, eq=False)
class PrintedFormula:
    """A formula and its Python source.  The source does not raise where the formula is true."""

    text: str
    formula: Formula


def to_python(formula: Formula, names: SourceNames) -> PrintedFormula:
    """Print a formula over the current state as Python.

    Raises: `EncodingError` if it has no Python form, for example if it has quantifiers.
    """
    printer = _Printer(names)
    ordered = printer.ordered(to_nnf(expand_enum_comparisons(formula, names)))
    return PrintedFormula(printer.text(ordered), conj(ordered, printer.is_defined(ordered)))


def expand_enum_comparisons(formula: Formula, names: SourceNames) -> Formula:
    """Rewrite `formula` so that enum variables occur only in `variable == member` atoms."""
    if isinstance(formula, bool):
        return formula
    pairs: list[tuple[Term, Term]] = []
    for atom in atoms(formula):
        enum_variables = [each for each in _constants(atom) if _members(each, names)]
        if enum_variables and not _is_choice(atom):
            pairs += [(each, _split(each, enum_variables, names)) for each in (z3.Not(atom), atom)]
    return z3.substitute(formula, *pairs)


def _split(atom: Term, enum_variables: list[Term], names: SourceNames) -> Term:
    """Case-split `atom` on every member of each enum variable."""
    if not enum_variables:
        return z3.simplify(atom)
    first, *others = enum_variables
    count = len(_members(first, names))
    cases = [
        z3.And(
            first == index, _split(z3.substitute(atom, (first, z3.IntVal(index))), others, names)
        )
        for index in range(count)
    ]
    return z3.simplify(z3.Or(cases))


def _is_choice(atom: Term) -> bool:
    """Return whether `atom` has the form `variable == numeral`."""
    is_equal = _is_comparison(atom) and z3.is_eq(atom)
    return bool(is_equal and z3.is_const(atom.arg(0)) and z3.is_int_value(atom.arg(1)))


def _members(term: Term, names: SourceNames) -> tuple[str, ...]:
    source = names.get(term.get_id())
    return () if source is None or source.members is None else source.members


def _constants(term: Term) -> list[Term]:
    if z3.is_const(term):
        return [] if z3.is_int_value(term) else [term]
    every = [each for part in term.children() for each in _constants(part)]
    return list({each.get_id(): each for each in every}.values())


@dataclass(frozen=True, slots=True)
class _Printer:
    """A Python printer for formulas in negation normal form."""

    names: SourceNames

    def ordered(self, formula: Formula) -> Formula:
        """Sort the operands of each junction for readability: numeric comparisons first."""
        if isinstance(formula, bool):
            return formula
        for of_and in (True, False):
            parts = junction_operands(formula, of_and=of_and)
            if len(parts) > 1:
                parts = sorted(map(self.ordered, parts), key=self._rank)
                return z3.And(parts) if of_and else z3.Or(parts)
        return formula

    def _rank(self, formula: Formula) -> tuple[int, int, str]:
        is_junction = z3.is_and(formula) or z3.is_or(formula)
        text = self.text(formula)
        if is_junction:
            return (2, len(text), text)
        constraint = constraint_of(_bare(formula))
        parts = 0 if constraint is None else len(constraint.sum.parts)
        return (0 if constraint else 1, parts, text)

    def text(self, formula: Formula) -> str:
        """Print a formula as Python."""
        if isinstance(formula, bool):
            return str(formula)
        for of_and, operator in ((True, " and "), (False, " or ")):
            parts = junction_operands(formula, of_and=of_and)
            if len(parts) > 1:
                return operator.join(self._inner(each) for each in parts)
        return self._literal(_bare(formula), positive=not z3.is_not(formula))

    def _inner(self, formula: Formula) -> str:
        text = self.text(formula)
        return f"({text})" if z3.is_and(formula) or z3.is_or(formula) else text

    def _literal(self, atom: Term, *, positive: bool) -> str:
        if z3.is_true(atom) or z3.is_false(atom):
            return str(bool(z3.is_true(atom)) == positive)
        source = self.names.get(atom.get_id())
        if source is not None:
            return source.text if positive else source.negation or f"not {source.text}"
        if _is_comparison(atom) and z3.is_bool(atom.arg(0)):
            left, right = (self._inner(to_nnf(each)) for each in atom.children())
            return f"({left}) {'==' if positive else '!='} ({right})"
        if _is_choice(atom) and _members(atom.arg(0), self.names):
            pick = self.names[atom.arg(0).get_id()]
            member = _members(atom.arg(0), self.names)[int(atom.arg(1).as_long())]
            return f"{pick.text} {'is' if positive else 'is not'} {member}"
        constraint = constraint_of(atom)
        if constraint is None:
            raise _unprintable_error(atom)
        return self._comparison(constraint if positive else constraint.negation)

    def _comparison(self, constraint: LinearConstraint) -> str:
        """Print a linear constraint with negative terms moved to the other side."""
        parts, number = constraint.sum.parts, constraint.sum.number
        left = LinearTerm({key: each for key, each in parts.items() if each[1] > 0}, 0)
        right = LinearTerm({key: (t, -n) for key, (t, n) in parts.items() if n < 0}, 0)
        operator = constraint.sign.value
        if operator == ConstraintKind.AT_LEAST_ZERO.value and number == -1:
            operator, number = ">", 0
        left = left.plus(number_sum(max(number, 0)))
        right = right.plus(number_sum(max(-number, 0)))
        if self._states(left) == 0 and (self._states(right) or not left.parts):
            left, right, operator = right, left, _SWAPPED_RELATION[operator]
        return f"{self._sum(left)} {operator} {self._sum(right)}"

    def _states(self, side: LinearTerm) -> int:
        """Count the terms that are state variables."""
        return sum(not self._is_constant(term) for term, _ in side.parts.values())

    def _is_constant(self, term: Term) -> bool:
        source = self.names.get(term.get_id())
        return source is not None and not source.text.startswith("self.")

    def _sum(self, side: LinearTerm) -> str:
        common = gcd(side.number, *(coefficient for _, coefficient in side.parts.values()))
        if common > 1 and len(side.parts) > 1:
            inner = LinearTerm({key: (t, n // common) for key, (t, n) in side.parts.items()}, 0)
            return f"{common} * ({self._sum(inner.plus(number_sum(side.number // common)))})"
        ordered = sorted(side.parts.values(), key=lambda part: self._is_constant(part[0]))
        parts = [(coefficient, self._term(term)) for term, coefficient in ordered]
        summands = [
            text if coefficient == 1 else f"{coefficient} * {text}"
            for coefficient, text in self._added(parts)
        ]
        return " + ".join([*summands, *([str(side.number)] if side.number or not summands else [])])

    def _added(self, parts: list[tuple[int, str]]) -> list[tuple[int, str]]:
        """Replace all values of a dict by `sum(...)` where they have the same coefficient."""
        tables = [each for each in self.names.values() if each.all_values_of is not None]
        for dict_source in dict.fromkeys(each.all_values_of for each in tables):
            values = [each.text for each in tables if each.all_values_of == dict_source]
            coefficient = next((number for number, text in parts if text == values[0]), 0)
            if len(values) > 1 and all((coefficient, text) in parts for text in values):
                rest = [(number, text) for number, text in parts if text not in values]
                return self._added([(coefficient, f"sum({dict_source}.values())"), *rest])
        return parts

    def _term(self, term: Term) -> str:
        source = self.names.get(term.get_id())
        if source is not None:
            return source.text
        operator = "//" if z3.is_idiv(term) else "%" if z3.is_mod(term) else None
        if operator is None or not z3.is_int_value(term.arg(1)) or term.arg(1).as_long() <= 0:
            raise _unprintable_error(term)
        constraint = constraint_of(term.arg(0) >= 0)
        if constraint is None:
            raise _unprintable_error(term)
        return f"(({self._sum(constraint.sum)}) {operator} {term.arg(1).as_long()})"

    def is_defined(self, formula: Formula) -> Formula:
        """Encode that evaluating the printed formula, with short-circuiting, does not raise."""
        if isinstance(formula, bool):
            return True
        for of_and in (True, False):
            first, *others = junction_operands(formula, of_and=of_and)
            if others:
                rest = z3.And(others) if of_and else z3.Or(others)
                rest = others[0] if len(others) == 1 else rest
                skipped = z3.Not(first) if of_and else first
                return conj(self.is_defined(first), disj(skipped, self.is_defined(rest)))
        sources = [self.names.get(each.get_id()) for each in _constants(as_term(formula))]
        return conj_all(bit for each in sources if each is not None for bit in each.there)


def _bare(formula: Formula) -> Term:
    return formula.arg(0) if z3.is_not(formula) else formula


def _is_comparison(atom: Term) -> bool:
    return bool(z3.is_app(atom) and atom.num_args() == 2)  # noqa: PLR2004  # a binary operator


def _unprintable_error(term: Term) -> EncodingError:
    return EncodingError(z3.simplify(term).sexpr())
