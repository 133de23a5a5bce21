"""Encode set cardinalities as quantified formulas or uninterpreted size terms."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from modelcheck.ir.expr import Domain, Expr, Literal, Relation, Size
from modelcheck.ir.types import SortType
from modelcheck.symbolic.first_order.environment import CardinalityDefinition, FirstOrderEnv
from modelcheck.symbolic.first_order.signature import Signature, applied, occurs
from modelcheck.symbolic.first_order.values import SetPredicate, Stream
from modelcheck.symbolic.smt.terms import Formula, Substitution, Term, conj, implies, neg, z3
from modelcheck.symbolic.values.algebra import EncodingError

_NONE: Final = 0
_ONE: Final = 1


def cardinality(of: SetPredicate | Stream, scope: FirstOrderEnv) -> int | Term:
    """Give how many elements there are."""
    world = scope.world
    if isinstance(of, Stream):
        if any(each.bound or each.given is not True for each in of.rounds):
            raise EncodingError("the length of a list")  # noqa: EM101, TRY003  # short
        return len(of.rounds)
    listed = list(world.each(of.of))
    if not any(each.bound for each in listed):
        there = [conj(each.given, of.has(each.value)) for each in listed]
        open_ = [z3.If(each, 1, 0) for each in there if not isinstance(each, bool)]
        return sum(open_, sum(each is True for each in there))
    if not isinstance(of.of, SortType):
        if scope.guesses:
            return scope.fresh_term(z3.IntSort())
        raise EncodingError("how many records there are in a set")  # noqa: EM101, TRY003  # short
    if of.has(listed[0].value) is True:
        return world.size(of.of.name)
    return _cardinality_term(of, scope)


def compare_cardinality(
    op: Relation, operand: Callable[[], SetPredicate | Stream], other: Expr, world: Signature
) -> Formula | None:
    """Give `len(operand) op other` without a number, where that can be said; else `None`."""
    match other:
        case Literal(value=bool()):
            return None
        case Literal(value=int(most)):
            pass
        case Size(Domain(SortType(name))) if name in world.open:
            return _compare_with_universe(op, operand(), name, world)
        case _:
            return None
    of = operand() if (op, most) in _SMALL_CARDINALITY_ENCODINGS else None
    return (
        _SMALL_CARDINALITY_ENCODINGS[op, most](of, world) if isinstance(of, SetPredicate) else None
    )


def _is_empty(of: SetPredicate, world: Signature) -> Formula:
    return world.all_of((of.of,), lambda e: neg(of.has(e)))


def _has_some(of: SetPredicate, world: Signature) -> Formula:
    return neg(_is_empty(of, world))


def _has_one_at_most(of: SetPredicate, world: Signature) -> Formula:
    return world.all_of(
        (of.of,),
        lambda e: implies(
            of.has(e), world.all_of((of.of,), lambda x: implies(of.has(x), world.equal(e, x)))
        ),
    )


def _has_several(of: SetPredicate, world: Signature) -> Formula:
    return neg(_has_one_at_most(of, world))


_SMALL_CARDINALITY_ENCODINGS: Final[
    dict[tuple[Relation, int], Callable[[SetPredicate, Signature], Formula]]
] = {
    (Relation.EQ, _NONE): _is_empty,
    (Relation.LE, _NONE): _is_empty,
    (Relation.LT, _ONE): _is_empty,
    (Relation.NE, _NONE): _has_some,
    (Relation.GT, _NONE): _has_some,
    (Relation.GE, _ONE): _has_some,
    (Relation.LE, _ONE): _has_one_at_most,
    (Relation.LT, 2): _has_one_at_most,
    (Relation.GT, _ONE): _has_several,
    (Relation.GE, 2): _has_several,
}
"""What a comparison with a number says of the members."""


def _compare_with_universe(
    op: Relation, of: SetPredicate | Stream, name: str, world: Signature
) -> Formula | None:
    """Give how the size of a set of elements compares with that of their sort."""
    if not (isinstance(of, SetPredicate) and isinstance(of.of, SortType) and of.of.name == name):
        return None
    every = world.all_of((of.of,), of.has)
    match op:
        case Relation.EQ | Relation.GE:
            return every
        case Relation.NE | Relation.LT:
            return neg(every)
        case Relation.LE:
            return True
        case Relation.GT:
            return False


def _cardinality_term(of: SetPredicate, scope: FirstOrderEnv) -> Term:
    """Give the number of a set: the same for sets that are described in the same words."""
    world = scope.world
    (element,) = world.standard(of.of)
    said = of.has(element.value)
    over = [each for each in (*scope.free, *scope.bound) if occurs(each, said)]
    places = tuple(z3.Const(f"place {at}", each.sort()) for at, each in enumerate(over))
    into = Substitution(tuple(zip(over, places, strict=True)))
    general = said if isinstance(said, bool) else into(said)
    sorts = tuple(str(each.sort()) for each in (element.bound[0], *places))
    name = world.named_for(sorts, general)
    scope.notes.counted[name] = CardinalityDefinition(name, places, element.bound[0], general)
    return applied(name, tuple(over), z3.IntSort())
