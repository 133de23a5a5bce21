"""Encode set cardinalities as quantified formulas or uninterpreted size terms."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from modelcheck.ir.expr import Domain, Expr, Literal, Relation, Size
from modelcheck.ir.types import SortType
from modelcheck.symbolic.first_order.environment import CardinalityDefinition, FirstOrderEnv
from modelcheck.symbolic.first_order.signature import Signature, apply_uninterpreted, occurs
from modelcheck.symbolic.first_order.values import SetPredicate, Stream
from modelcheck.symbolic.smt.terms import Formula, Substitution, Term, conj, implies, neg, z3
from modelcheck.symbolic.values.algebra import EncodingError

_ZERO: Final = 0
_ONE: Final = 1


def cardinality(members: SetPredicate | Stream, env: FirstOrderEnv) -> int | Term:
    """Encode the number of elements of a set or stream."""
    signature = env.signature
    if isinstance(members, Stream):
        if any(each.bound or each.guard is not True for each in members.elements):
            raise EncodingError("the length of a list")  # noqa: EM101, TRY003  # short
        return len(members.elements)
    elements = list(signature.all_values(members.element_type))
    if not any(each.bound for each in elements):
        memberships = [conj(each.guard, members.contains(each.value)) for each in elements]
        indicators = [z3.If(each, 1, 0) for each in memberships if not isinstance(each, bool)]
        return sum(indicators, sum(each is True for each in memberships))
    if not isinstance(members.element_type, SortType):
        if env.may_abstract:
            return env.fresh_term(z3.IntSort())
        raise EncodingError("the size of a set of records")  # noqa: EM101, TRY003  # short
    if members.contains(elements[0].value) is True:
        return signature.sort_size(members.element_type.name)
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
        case Size(Domain(SortType(name))) if name in signature.open_sorts:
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
    return signature.forall_values((members.element_type,), lambda e: neg(members.contains(e)))


def _is_nonempty(members: SetPredicate, signature: Signature) -> Formula:
    return neg(_is_empty(members, signature))


def _has_at_most_one(members: SetPredicate, signature: Signature) -> Formula:
    return signature.forall_values(
        (members.element_type,),
        lambda e: implies(
            members.contains(e),
            signature.forall_values(
                (members.element_type,),
                lambda x: implies(members.contains(x), signature.equal(e, x)),
            ),
        ),
    )


def _has_at_least_two(members: SetPredicate, signature: Signature) -> Formula:
    return neg(_has_at_most_one(members, signature))


_SMALL_CARDINALITY_ENCODINGS: Final[
    dict[tuple[Relation, int], Callable[[SetPredicate, Signature], Formula]]
] = {
    (Relation.EQ, _ZERO): _is_empty,
    (Relation.LE, _ZERO): _is_empty,
    (Relation.LT, _ONE): _is_empty,
    (Relation.NE, _ZERO): _is_nonempty,
    (Relation.GT, _ZERO): _is_nonempty,
    (Relation.GE, _ONE): _is_nonempty,
    (Relation.LE, _ONE): _has_at_most_one,
    (Relation.LT, 2): _has_at_most_one,
    (Relation.GT, _ONE): _has_at_least_two,
    (Relation.GE, 2): _has_at_least_two,
}
"""Quantified encodings of `len(s) op n`, by `(op, n)`."""


def _compare_with_universe(
    op: Relation, members: SetPredicate | Stream, name: str, signature: Signature
) -> Formula | None:
    """Encode the comparison of a set's cardinality with that of its whole sort."""
    if not (
        isinstance(members, SetPredicate)
        and isinstance(members.element_type, SortType)
        and members.element_type.name == name
    ):
        return None
    is_full = signature.forall_values((members.element_type,), members.contains)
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
    signature = env.signature
    (element,) = signature.canonical_values(members.element_type)
    membership = members.contains(element.value)
    arguments = [each for each in (*env.free, *env.bound) if occurs(each, membership)]
    formals = tuple(z3.Const(f"place {index}", each.sort()) for index, each in enumerate(arguments))
    to_formals = Substitution(tuple(zip(arguments, formals, strict=True)))
    general = membership if isinstance(membership, bool) else to_formals(membership)
    sorts = tuple(str(each.sort()) for each in (element.bound[0], *formals))
    name = signature.cardinality_name(sorts, general)
    env.side_conditions.cardinalities[name] = CardinalityDefinition(
        name, formals, element.bound[0], general
    )
    return apply_uninterpreted(name, tuple(arguments), z3.IntSort())
