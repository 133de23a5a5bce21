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
        definition = self.counted
        pairs = [
            *zip(definition.places, self.arguments, strict=True),
            (definition.element, element),
        ]
        return Substitution(pairs)(as_term(definition.said))


def cardinality_axiom(
    axiom: CardinalityAxiom, definitions: Mapping[str, CardinalityDefinition]
) -> Formula:
    """Return an axiom, quantified over the parameters of its sets.

    Raises: `ValueError` if it is not an instance of one of the three schemas.
    """
    inside = [_set(name, axiom.sort, definitions) for name in axiom.inside]
    outside = [_set(name, axiom.sort, definitions) for name in axiom.outside]
    universe_size = size_of(axiom.sort)
    bound = (
        universe_size
        - sum(universe_size - each.size for each in inside)
        - sum(each.size for each in outside)
    )
    has_enough = _at_least(axiom, inside, outside)
    match axiom.schema, inside, outside:
        case "bonferroni", _, _:
            body = implies(bound >= axiom.elements, has_enough)
        case "distinct", _, _ if len(inside) + len(outside) <= 1:  # then the bound is exact
            body = implies(has_enough, bound >= axiom.elements)
        case "exchange", [left], [right]:
            premise = conj(left.size >= right.size, _at_least(axiom, outside, inside))
            body = implies(premise, has_enough)
        case _:
            raise ValueError(axiom)
    return forall([term for each in (*inside, *outside) for term in each.arguments], True, body)


def _set(name: str, sort: str, definitions: Mapping[str, CardinalityDefinition]) -> _Set:
    if name not in definitions or str(definitions[name].element.sort()) != sort:
        raise ValueError(name)
    return _Set(
        definitions[name], tuple(z3.FreshConst(each.sort()) for each in definitions[name].places)
    )


def _at_least(axiom: CardinalityAxiom, inside: Sequence[_Set], outside: Sequence[_Set]) -> Formula:
    elements = [z3.FreshConst(z3.DeclareSort(axiom.sort)) for _ in range(axiom.elements)]
    return exists(
        elements,
        *(left != right for left, right in combinations(elements, 2)),
        *(each.contains(element) for element in elements for each in inside),
        *(neg(each.contains(element)) for element in elements for each in outside),
    )
