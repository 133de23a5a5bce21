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
from modelcheck.symbolic.first_order.signature import (
    apply_uninterpreted,
    exists,
    forall,
    sort_size_constant,
)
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
class _ParameterisedSet:
    """A counted set, with variables for its parameters."""

    definition: CardinalityDefinition
    arguments: tuple[Term, ...]

    @property
    def size(self) -> Term:
        return apply_uninterpreted(self.definition.name, self.arguments, z3.IntSort())

    def contains(self, element: Term) -> Formula:
        definition = self.definition
        pairs = [
            *zip(definition.formals, self.arguments, strict=True),
            (definition.element, element),
        ]
        return Substitution(pairs)(as_term(definition.membership))


def cardinality_axiom(
    axiom: CardinalityAxiom, definitions: Mapping[str, CardinalityDefinition]
) -> Formula:
    """Return an axiom, quantified over the parameters of its sets.

    Raises: `ValueError` if it is not an instance of one of the three schemas.
    """
    inside = [_instantiate_set(name, axiom.sort, definitions) for name in axiom.inside]
    outside = [_instantiate_set(name, axiom.sort, definitions) for name in axiom.outside]
    universe_size = sort_size_constant(axiom.sort)
    bound = (
        universe_size
        - sum(universe_size - each.size for each in inside)
        - sum(each.size for each in outside)
    )
    has_enough = _encode_at_least_n_elements(axiom, inside, outside)
    match axiom.schema, inside, outside:
        case "bonferroni", _, _:
            body = implies(bound >= axiom.elements, has_enough)
        case "distinct", _, _ if len(inside) + len(outside) <= 1:  # then the bound is exact
            body = implies(has_enough, bound >= axiom.elements)
        case "exchange", [left], [right]:
            premise = conj(
                left.size >= right.size, _encode_at_least_n_elements(axiom, outside, inside)
            )
            body = implies(premise, has_enough)
        case _:
            raise ValueError(axiom)
    return forall([term for each in (*inside, *outside) for term in each.arguments], True, body)


def _instantiate_set(
    name: str, sort: str, definitions: Mapping[str, CardinalityDefinition]
) -> _ParameterisedSet:
    if name not in definitions or str(definitions[name].element.sort()) != sort:
        raise ValueError(name)
    return _ParameterisedSet(
        definitions[name], tuple(z3.FreshConst(each.sort()) for each in definitions[name].formals)
    )


def _encode_at_least_n_elements(
    axiom: CardinalityAxiom,
    inside: Sequence[_ParameterisedSet],
    outside: Sequence[_ParameterisedSet],
) -> Formula:
    elements = [z3.FreshConst(z3.DeclareSort(axiom.sort)) for _ in range(axiom.elements)]
    return exists(
        elements,
        *(left != right for left, right in combinations(elements, 2)),
        *(each.contains(element) for element in elements for each in inside),
        *(neg(each.contains(element)) for element in elements for each in outside),
    )
