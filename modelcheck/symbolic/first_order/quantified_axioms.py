"""Quantified cardinality axioms, from which the instances in `cardinality_axioms.py` follow.

Each is about the elements of a sort S that are inside some sets and outside others.

    bonferroni   there are at least |S| - sum(|S| - |inside|) - sum(|outside|) of them
    distinct     k distinct elements of S, of one set or of its complement make its size >= k
    exchange     if |A| >= |B| and B - A has k elements, so has A - B
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import combinations

from modelcheck.semantics.results.certificate import CardinalityAxiom
from modelcheck.symbolic.first_order.environment import CardinalityDefinition
from modelcheck.symbolic.first_order.signature import applied, exists, forall, size_of
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    as_term,
    conj,
    implies,
    neg,
    z3,
)


@dataclass(frozen=True, slots=True, eq=False)
class _Set:
    """A counted set, with variables for its parameters."""

    counted: CardinalityDefinition
    arguments: tuple[Term, ...]

    @property
    def size(self) -> Term:
        return applied(self.counted.name, self.arguments, z3.IntSort())

    def contains(self, element: Term) -> Formula:
        counted = self.counted
        pairs = [*zip(counted.places, self.arguments, strict=True), (counted.element, element)]
        return Substitution(pairs)(as_term(counted.said))


def cardinality_axiom(
    axiom: CardinalityAxiom, counted: Mapping[str, CardinalityDefinition]
) -> Formula:
    """Return an axiom, quantified over the parameters of its sets.

    Raises: `ValueError` if it is not an instance of one of the three schemas.
    """
    inside = [_set(name, axiom.sort, counted) for name in axiom.inside]
    outside = [_set(name, axiom.sort, counted) for name in axiom.outside]
    whole = size_of(axiom.sort)
    bound = whole - sum(whole - each.size for each in inside) - sum(each.size for each in outside)
    are_many = _at_least(axiom, inside, outside)
    match axiom.schema, inside, outside:
        case "bonferroni", _, _:
            body = implies(bound >= axiom.elements, are_many)
        case "distinct", _, _ if len(inside) + len(outside) <= 1:  # then the bound is exact
            body = implies(are_many, bound >= axiom.elements)
        case "exchange", [one], [other]:
            premise = conj(one.size >= other.size, _at_least(axiom, outside, inside))
            body = implies(premise, are_many)
        case _:
            raise ValueError(axiom)
    return forall([term for each in (*inside, *outside) for term in each.arguments], True, body)


def _set(name: str, sort: str, counted: Mapping[str, CardinalityDefinition]) -> _Set:
    if name not in counted or str(counted[name].element.sort()) != sort:
        raise ValueError(name)
    return _Set(counted[name], tuple(z3.FreshConst(each.sort()) for each in counted[name].places))


def _at_least(axiom: CardinalityAxiom, inside: Sequence[_Set], outside: Sequence[_Set]) -> Formula:
    elements = [z3.FreshConst(z3.DeclareSort(axiom.sort)) for _ in range(axiom.elements)]
    return exists(
        elements,
        *(one != other for one, other in combinations(elements, 2)),
        *(each.contains(element) for element in elements for each in inside),
        *(neg(each.contains(element)) for element in elements for each in outside),
    )
