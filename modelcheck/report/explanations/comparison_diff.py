"""Show which elements differ between the two sides of a failed comparison.

[Message1, Message2] == [Message1, Message3]    at 1: Message2 and Message3
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.ir.expr import Compare, Relation
from modelcheck.ir.values import BagValue, MapValue, Record, Value, format_value, sorted_canonically
from modelcheck.semantics.truth_explanation import (
    AllOperands,
    Branch,
    CallExplanation,
    Elements,
    Explanation,
    Fact,
    Witness,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

_MAX_SIZE_WITHOUT_DIFF: Final = 2
"""Smaller collections are easy to compare by eye."""


def leaf_clauses(explanation: Explanation) -> Iterator[Fact]:
    """Yield the leaves of an explanation tree."""
    match explanation:
        case Fact():
            yield explanation
        case AllOperands(parts=parts):
            for each in parts:
                yield from leaf_clauses(each)
        case Witness(body=body) | CallExplanation(body=body):
            yield from leaf_clauses(body)
        case Elements(shown=shown):
            for each in shown:
                yield from leaf_clauses(each.why)
        case Branch(tests=tests, taken=taken):
            for each in (*tests, *(() if taken is None else (taken,))):
                yield from leaf_clauses(each)
        case _:
            assert_never(explanation)


def diff_operands(fact: Fact) -> tuple[str, ...]:
    """Describe the elements in which the operands of a false comparison differ.

    The result is empty for scalars and small collections.
    """
    if not isinstance(fact.expr, Compare) or len(fact.values) != 2:  # noqa: PLR2004  # two sides
        return ()
    (_, left), (_, right) = fact.values
    if max(_collection_size(left), _collection_size(right)) < _MAX_SIZE_WITHOUT_DIFF:
        return ()
    match fact.expr.op, fact.truth:
        case Relation.EQ, False:
            return tuple(_describe_differences(left, right))
        case ((Relation.LE | Relation.LT), False) if isinstance(left, frozenset):
            return tuple(_describe_unique_elements(sorted_canonically(left - _as_set(right)), []))
        case ((Relation.GE | Relation.GT), False) if isinstance(left, frozenset):
            return tuple(_describe_unique_elements([], sorted_canonically(_as_set(right) - left)))
        case _:
            return ()


def _as_set(value: Value) -> frozenset[Value]:
    return value if isinstance(value, frozenset) else frozenset()


def _collection_size(value: Value) -> int:
    match value:
        case frozenset() | tuple():
            return len(value)
        case MapValue(items):
            return len(items)
        case BagValue(counts):
            return len(counts)
        case _:
            return 0


def _describe_differences(left: Value, right: Value) -> Iterator[str]:
    match left, right:
        case frozenset(), frozenset():
            yield from _describe_unique_elements(
                sorted_canonically(left - right), sorted_canonically(right - left)
            )
        case tuple(), tuple():
            pairs = enumerate(zip(left, right, strict=False))
            for index, (one, other) in pairs:
                if one != other:
                    yield f"at {index}: {format_value(one)} and {format_value(other)}"
                    return
            shorter = min(len(left), len(right))
            yield from _describe_unique_elements(left[shorter:], right[shorter:])
        case MapValue(), MapValue():
            yield from _describe_unique_elements(
                [key for key in left if key not in right], [key for key in right if key not in left]
            )
            for key in left:
                if key in right and left[key] != right[key]:
                    yield (
                        f"at {format_value(key)}: {format_value(left[key])} "
                        f"and {format_value(right[key])}"
                    )
        case BagValue(), BagValue():
            for each in sorted_canonically({key for bag in (left, right) for key, _ in bag.counts}):
                if left.count(each) != right.count(each):
                    yield f"{format_value(each)}: {left.count(each)} and {right.count(each)} times"
        case Record(names=names), Record():
            pairs = zip(names, left.values, right.values, strict=True)
            for name, one, other in pairs:
                if one != other:
                    yield f"{name}: {format_value(one)} and {format_value(other)}"
        case _:
            return


def _describe_unique_elements(left: Sequence[Value], right: Sequence[Value]) -> Iterator[str]:
    if left:
        yield f"only on the left: {_format_values(left)}"
    if right:
        yield f"only on the right: {_format_values(right)}"


def _format_values(values: Sequence[Value]) -> str:
    return ", ".join(map(format_value, values))
