"""Structural equality and ordering of concrete values, matching CPython."""

from __future__ import annotations

from functools import cmp_to_key
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import Relation
from modelcheck.ir.values import Atom, BagValue, Record, Value, format_value

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class OperationError(Exception):
    """An operation on which CPython would raise; the message names the values."""


def equal(left: Value, right: Value) -> bool:
    """Return `left == right`.

    Records of different classes that a spec may compare are never equal: see
    `type_relations.overlap`.
    """
    match left, right:
        case (Record(name, _, left_part), Record(other, _, right_part)):
            return name == other and _items_equal(left_part, right_part)
        case (tuple(), tuple()):
            return _items_equal(left, right)
        case _:
            return left == right


def _items_equal(left: Sequence[Value], right: Sequence[Value]) -> bool:
    return len(left) == len(right) and all(map(equal, left, right))


def compare(relation: Relation, left: Value, right: Value) -> bool:
    """Apply a comparison operator.

    Raises: `OperationError` if the values cannot be ordered.
    """
    match relation:
        case Relation.EQ:
            return equal(left, right)
        case Relation.NE:
            return not equal(left, right)
        case Relation.LT | Relation.LE | Relation.GT | Relation.GE:
            return _compare_ordered(relation, left, right)
        case _:
            assert_never(relation)


def _compare_ordered(relation: Relation, left: Value, right: Value) -> bool:
    match left, right:
        case (int(), int()):
            return _compare_integers(relation, left, right)
        case (str(), str()):
            return _compare_integers(relation, int(left > right), int(left < right))
        case (Atom(), Atom()) if left.type_name == right.type_name:
            return _compare_integers(relation, left.index, right.index)
        case (Record(), Record()):
            return _compare_lexicographically(relation, left.values, right.values)
        case (tuple(), tuple()):
            return _compare_lexicographically(relation, left, right)
        case (frozenset(), frozenset()):
            return _compare_by_inclusion(relation, left, right)
        case (BagValue(), BagValue()):
            return _compare_by_inclusion(relation, left, right)
        case _:
            message = f"{format_value(left)} and {format_value(right)} have no order"
            raise OperationError(message)


def _compare_integers(relation: Relation, left: int, right: int) -> bool:
    match relation:
        case Relation.EQ:
            return left == right
        case Relation.NE:
            return left != right
        case Relation.LT:
            return left < right
        case Relation.LE:
            return left <= right
        case Relation.GT:
            return left > right
        case Relation.GE:
            return left >= right
        case _:
            assert_never(relation)


def _compare_lexicographically(
    relation: Relation, left: Sequence[Value], right: Sequence[Value]
) -> bool:
    for left_part, right_part in zip(left, right, strict=False):
        if not equal(left_part, right_part):
            return compare(relation, left_part, right_part)
    return _compare_integers(relation, len(left), len(right))


def _compare_by_inclusion(
    relation: Relation, left: frozenset[Value] | BagValue, right: frozenset[Value] | BagValue
) -> bool:
    if relation in (Relation.GT, Relation.GE):
        left, right = right, left
    strict = relation in (Relation.LT, Relation.GT)
    return _is_included(left, right) and not (strict and left == right)


def _is_included(left: frozenset[Value] | BagValue, right: frozenset[Value] | BagValue) -> bool:
    match left, right:
        case (BagValue(), BagValue()):
            members = {element for bag in (left, right) for element, _ in bag.counts}
            return all(left.count(element) <= right.count(element) for element in members)
        case (frozenset(), frozenset()):
            return left <= right
        case _:
            return False


def min_max(relation: Relation, values: Iterable[Value]) -> Value:
    """Return the first minimum (`LT`) or maximum (`GT`) of the non-empty `values`."""
    best, *others = values
    for each in others:
        if compare(relation, each, best):
            best = each
    return best


def sort(values: Iterable[Value], *, descending: bool) -> tuple[Value, ...]:
    """Return `sorted(values, reverse=descending)`.

    Raises: `OperationError` if two values cannot be ordered.
    """

    def sign(left: Value, right: Value) -> int:
        return compare(Relation.LT, right, left) - compare(Relation.LT, left, right)

    return tuple(sorted(values, key=cmp_to_key(sign), reverse=descending))
