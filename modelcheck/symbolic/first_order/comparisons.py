"""Encode comparisons and type tests in first-order logic."""

from __future__ import annotations

from typing import Final

from modelcheck.ir.expr import Relation
from modelcheck.ir.types import Type
from modelcheck.symbolic.first_order.environment import guarded_by
from modelcheck.symbolic.first_order.signature import Signature
from modelcheck.symbolic.first_order.type_predicates import has_kind
from modelcheck.symbolic.first_order.values import (
    SetPredicate,
    Value,
    cases,
    options,
)
from modelcheck.symbolic.smt.terms import Formula, conj, disj, disj_all, neg

_SWAPPED_RELATION: Final = {
    Relation.EQ: Relation.EQ,
    Relation.NE: Relation.NE,
    Relation.LT: Relation.GT,
    Relation.LE: Relation.GE,
    Relation.GT: Relation.LT,
    Relation.GE: Relation.LE,
}


def swap_relation(op: Relation) -> Relation:
    """Give the relation between the same two things, the other first."""
    return _SWAPPED_RELATION[op]


def compare(op: Relation, left: Value, right: Value, world: Signature) -> Formula:
    """Give `left op right`."""
    match op:
        case Relation.EQ:
            return world.equal(left, right)
        case Relation.NE:
            return neg(world.equal(left, right))
        case Relation.LT:
            return _less(left, right, world)
        case Relation.LE:
            return _at_most(left, right, world)
        case Relation.GT:
            return _less(right, left, world)
        case Relation.GE:
            return _at_most(right, left, world)


def _less(left: Value, right: Value, world: Signature) -> Formula:
    if isinstance(left, SetPredicate):
        return conj(_at_most(left, right, world), neg(world.equal(left, right)))
    return world.less(left, right)


def _at_most(left: Value, right: Value, world: Signature) -> Formula:
    if isinstance(left, SetPredicate) and isinstance(right, SetPredicate):
        return world.all_of((left.of,), lambda e: guarded_by(left.has(e), right.has(e)))
    return disj(world.less(left, right), world.equal(left, right))


def is_instance(value: Value, kinds: tuple[Type, ...]) -> Formula:
    """Give whether the value is of one of the kinds."""
    return disj_all(
        guard for guard, each in options(value) if any(has_kind(each, type_) for type_ in kinds)
    )


def narrow(value: Value, type_: Type) -> Value:
    """Give the value as what its context knows it to be."""
    found = [(guard, each) for guard, each in options(value) if has_kind(each, type_)]
    return cases(found) if found else value
