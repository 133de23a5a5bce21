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


def cardinality(members: SetPredicate | Stream, env: FirstOrderEnv) -> int | Term:
    """Encode the number of elements of a set or stream."""
    signature = env.world
    if isinstance(members, Stream):
        if any(each.bound or each.given is not True for each in members.rounds):
            raise EncodingError("the length of a list")  # noqa: EM101, TRY003  # short
        return len(members.rounds)
    elements = list(signature.each(members.of))
    if not any(each.bound for each in elements):
        memberships = [conj(each.given, members.has(each.value)) for each in elements]
        indicators = [z3.If(each, 1, 0) for each in memberships if not isinstance(each, bool)]
        return sum(indicators, sum(each is True for each in memberships))
    if not isinstance(members.of, SortType):
        if env.guesses:
            return env.fresh_term(z3.IntSort())
        raise EncodingError("the size of a set of records")  # noqa: EM101, TRY003  # short
    if members.has(elements[0].value) is True:
        return signature.size(members.of.name)
    return _cardinality_term(members, env)


def compare_cardinality(
    op: Relation, operand: Callable[[], SetPredicate | Stream], other: Expr, signature: Signature
) -> Formula | None:
    """Encode `len(operand) op other` with quantifiers alone, or return `None` if impossible."""
    match other:
        case Literal(value=bool()):
            return None
        case Literal(value=int(bound)):
            pass
        case Size(Domain(SortType(name))) if name in signature.open:
            return _compare_with_universe(op, operand(), name, signature)
        case _:
            return None
    members = operand() if (op, bound) in _SMALL_CARDINALITY_ENCODINGS else None
    return (
        _SMALL_CARDINALITY_ENCODINGS[op, bound](members, signature)
        if isinstance(members, SetPredicate)
        else None
    )


def _is_empty(members: SetPredicate, signature: Signature) -> Formula:
    return signature.all_of((members.of,), lambda e: neg(members.has(e)))


def _has_some(members: SetPredicate, signature: Signature) -> Formula:
    return neg(_is_empty(members, signature))


def _has_one_at_most(members: SetPredicate, signature: Signature) -> Formula:
    return signature.all_of(
        (members.of,),
        lambda e: implies(
            members.has(e),
            signature.all_of(
                (members.of,), lambda x: implies(members.has(x), signature.equal(e, x))
            ),
        ),
    )


def _has_several(members: SetPredicate, signature: Signature) -> Formula:
    return neg(_has_one_at_most(members, signature))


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
"""Quantified encodings of `len(s) op n`, by `(op, n)`."""


def _compare_with_universe(
    op: Relation, members: SetPredicate | Stream, name: str, signature: Signature
) -> Formula | None:
    """Encode the comparison of a set's cardinality with that of its whole sort."""
    if not (
        isinstance(members, SetPredicate)
        and isinstance(members.of, SortType)
        and members.of.name == name
    ):
        return None
    is_full = signature.all_of((members.of,), members.has)
    match op:
        case Relation.EQ | Relation.GE:
            return is_full
        case Relation.NE | Relation.LT:
            return neg(is_full)
        case Relation.LE:
            return True
        case Relation.GT:
            return False


def _cardinality_term(members: SetPredicate, env: FirstOrderEnv) -> Term:
    """Return an uninterpreted size term, shared by sets with the same defining formula."""
    signature = env.world
    (element,) = signature.standard(members.of)
    membership = members.has(element.value)
    arguments = [each for each in (*env.free, *env.bound) if occurs(each, membership)]
    formals = tuple(z3.Const(f"place {index}", each.sort()) for index, each in enumerate(arguments))
    to_formals = Substitution(tuple(zip(arguments, formals, strict=True)))
    general = membership if isinstance(membership, bool) else to_formals(membership)
    sorts = tuple(str(each.sort()) for each in (element.bound[0], *formals))
    name = signature.named_for(sorts, general)
    env.notes.counted[name] = CardinalityDefinition(name, formals, element.bound[0], general)
    return applied(name, tuple(arguments), z3.IntSort())
