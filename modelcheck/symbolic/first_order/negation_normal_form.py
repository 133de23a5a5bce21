"""Convert quantified z3 formulas to negation normal form with named binders."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TypeAlias

from modelcheck.symbolic.first_order.cardinality_axioms import is_cardinality
from modelcheck.symbolic.smt.terms import Formula, Substitution, Term, disj, neg, z3


@dataclass(frozen=True, slots=True, eq=False)
class QuantifierFree:
    """A formula without quantifiers, and the terms in it that are elements or sizes of sets."""

    formula: Formula
    elements: tuple[Term, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Junction:
    """All of the parts, or one of them."""

    parts: tuple[NnfFormula, ...]
    all: bool


@dataclass(frozen=True, slots=True, eq=False)
class Quantified:
    """The body for all values of the constants `bound`, or for some.

    `written` is the formula, or its negation, as z3 has it.
    """

    bound: tuple[Term, ...]
    body: NnfFormula
    all: bool
    written: Term


NnfFormula: TypeAlias = QuantifierFree | Junction | Quantified
Pairs: TypeAlias = tuple[tuple[Term, Term], ...]


@dataclass(eq=False)
class NnfConverter:
    """Reads z3's formulas: negations are moved inwards, and bound variables get names."""

    _bound: dict[int, Term] = field(default_factory=dict[int, "Term"])
    _quantified: dict[int, tuple[Term, bool]] = field(
        default_factory=dict[int, "tuple[Term, bool]"]
    )

    def read(self, formula: Formula, *, positive: bool = True) -> NnfFormula:
        """Give a formula, or its negation, as parts."""
        if isinstance(formula, bool) or not self._has_quantifier(formula):
            found = formula if positive else neg(formula)
            met = () if isinstance(found, bool) else _elements(found)
            return QuantifierFree(
                found, tuple(each for each in met if each.get_id() not in self._bound)
            )
        children = formula.children()
        if z3.is_quantifier(formula):
            return self._quantifier(formula, positive=positive)
        if z3.is_not(formula):
            return self.read(children[0], positive=not positive)
        if z3.is_and(formula) or z3.is_or(formula):
            parts = tuple(self.read(each, positive=positive) for each in children)
            return Junction(parts, z3.is_and(formula) is positive)
        if z3.is_implies(formula):
            given, then = children
            return self.read(disj(neg(given), then), positive=positive)
        if z3.is_eq(formula) and z3.is_bool(children[0]):
            one, other = children
            both = (
                [(one, neg(other)), (neg(one), other)]
                if positive
                else [(one, other), (neg(one), neg(other))]
            )
            sides = (tuple(self.read(each) for each in pair) for pair in both)
            return Junction(tuple(Junction(pair, all=False) for pair in sides), all=True)
        if z3.is_app_of(formula, z3.Z3_OP_ITE):
            test, then, otherwise = children
            sides = ((neg(test), then), (test, otherwise))
            return Junction(
                tuple(
                    Junction((self.read(guard), self.read(each, positive=positive)), all=False)
                    for guard, each in sides
                ),
                all=True,
            )
        return self._without_choice(formula, positive=positive)

    def _without_choice(self, formula: Term, *, positive: bool) -> NnfFormula:
        """Read a relation of terms, one of which is chosen by what is said with a quantifier."""
        chosen = next(each for each in _choices(formula) if self._has_quantifier(each.arg(0)))
        test, then, otherwise = chosen.children()
        sides = ((neg(test), then), (test, otherwise))
        return Junction(
            tuple(
                Junction(
                    (
                        self.read(guard),
                        self.read(Substitution([(chosen, term)])(formula), positive=positive),
                    ),
                    all=False,
                )
                for guard, term in sides
            ),
            all=True,
        )

    def _quantifier(self, formula: Term, *, positive: bool) -> NnfFormula:
        bound = tuple(
            z3.FreshConst(formula.var_sort(at), formula.var_name(at).partition("!")[0])
            for at in range(formula.num_vars())
        )
        self._bound |= {each.get_id(): each for each in bound}
        body = z3.substitute_vars(formula.body(), *reversed(bound))
        is_all = formula.is_forall() is positive
        return Quantified(bound, self.read(body, positive=positive), is_all, formula)

    def _has_quantifier(self, formula: Term) -> bool:
        known = self._quantified.get(formula.get_id())
        if known is None:
            has = z3.is_quantifier(formula) or any(map(self._has_quantifier, formula.children()))
            known = self._quantified[formula.get_id()] = (formula, has)  # kept: ids are used again
        return known[1]


def _choices(formula: Term) -> Iterator[Term]:
    """Give the terms in a formula that are one of two, the outermost first."""
    if z3.is_app_of(formula, z3.Z3_OP_ITE):
        yield formula
    for each in formula.children():
        yield from _choices(each)


def _elements(formula: Term) -> Iterator[Term]:
    """Give the elements of open sorts that a formula names, and the sizes of sets in it."""
    seen: set[int] = set()
    open_ = [formula]
    while open_:
        each = open_.pop()
        if each.get_id() in seen:
            continue
        seen.add(each.get_id())
        is_element = each.sort_kind() == z3.Z3_UNINTERPRETED_SORT
        if (is_element and not z3.is_app_of(each, z3.Z3_OP_ITE)) or is_cardinality(each):
            yield each
        open_ += each.children()


def substitute(part: NnfFormula, pairs: Pairs) -> NnfFormula:
    """Give a part with terms in place of constants."""
    match part:
        case QuantifierFree(formula, elements):
            into = Substitution(pairs)
            found = formula if isinstance(formula, bool) else into(formula)
            return QuantifierFree(found, tuple(into(each) for each in elements))
        case Junction(parts, all=is_all):
            return Junction(tuple(substitute(each, pairs) for each in parts), is_all)
        case Quantified(bound, body, all=is_all, written=written):
            return Quantified(bound, substitute(body, pairs), is_all, Substitution(pairs)(written))


def has_cardinalities(part: NnfFormula) -> bool:
    """Tell whether a part asks for the size of a set."""
    match part:
        case QuantifierFree(_, elements):
            return any(map(is_cardinality, elements))
        case Junction(parts):
            return any(map(has_cardinalities, parts))
        case Quantified(_, body):
            return has_cardinalities(body)
