"""The helpers that an imported spec may need.  Those that it uses are copied into it."""

# pyright: reportArgumentType=false

from __future__ import annotations

from collections.abc import Mapping
from functools import reduce
from typing import Any, TypeVar

from modelcheck.lang import Map, least, the

Key = TypeVar("Key")
Item = TypeVar("Item")


def sequence_of(*items: Item) -> tuple[Any, ...]:  # pyright: ignore[reportInvalidTypeVarUse]
    """Return a sequence.  To the compiler, a plain `(a, b)` is a pair, which has another type."""
    return tuple(item for item in items)


def nth(sequence: tuple[Item, ...], position: int) -> Item:
    """Return the item at a position, counted from 1."""
    assert 1 <= position <= len(sequence), "the position is outside the sequence"
    return sequence[position - 1]


def tail(sequence: tuple[Item, ...]) -> tuple[Item, ...]:
    assert len(sequence) > 0, "Tail of an empty sequence"
    return sequence[1:]


def sub_seq(sequence: tuple[Item, ...], first: int, last: int) -> tuple[Item, ...]:
    """Return the items from one position to another, counted from 1."""
    assert first > last or (first >= 1 and last <= len(sequence)), "SubSeq is out of range"
    return sequence[first - 1 : max(last, 0)] if first <= last else sequence[:0]


def with_nth(sequence: tuple[Item, ...], position: int, item: Item) -> tuple[Item, ...]:
    """Replace an item.  Like EXCEPT, ignore a position outside the sequence."""
    return tuple(item if index == position - 1 else other for index, other in enumerate(sequence))


def updated(function: Map[Key, Item], key: Key, item: Item) -> Map[Key, Item]:
    """Replace a value.  Like EXCEPT, ignore a key outside the domain."""
    return Map({other: item if other == key else function[other] for other in function})


def as_sequence(function: Mapping[int, Item]) -> tuple[Item, ...]:
    """Convert a function on 1..n.  Any other domain raises."""
    return tuple(function[position] for position in range(1, len(function) + 1))


def all_sequences(length: int, items: frozenset[Item]) -> frozenset[tuple[Item, ...]]:
    return reduce(
        lambda found, _: frozenset((*start, item) for start in found for item in items),
        range(length),
        frozenset({()}),
    )


def all_functions(keys: list[Key], items: frozenset[Item]) -> frozenset[Map[Key, Item]]:
    return reduce(
        lambda found, key: frozenset(start | {key: item} for start in found for item in items),
        keys,
        frozenset({Map({})}),
    )


def chosen_result(outcomes: frozenset[tuple[Key, Item]]) -> Item:
    """Take the result of the least candidate.  If all agree, their order is not needed."""
    results = {outcome[1] for outcome in outcomes}
    if len(results) == 1:
        return the(results)
    return least(outcomes, key=lambda outcome: outcome[0], by_index=True)[1]


def at_least(bound: int, operand: int) -> int:
    assert operand >= bound, "the operator is undefined for this operand"
    return operand


def not_none(value: Item | None) -> Item:
    assert value is not None, "expected a value, not None"
    return value


def never_equal(_left: object, _right: object) -> bool:
    """Compare values of different types.  Evaluating them may still raise."""
    return False
