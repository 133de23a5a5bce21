"""English phrases that describe and compare the states of processes."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import zip_longest
from typing import TYPE_CHECKING, Final

from modelcheck.ir.types import MapType, SetType, SortType
from modelcheck.ir.values import (
    Atom,
    BagValue,
    MapValue,
    Record,
    Text,
    Value,
    format_value,
    is_tuple,
    sorted_canonically,
)
from modelcheck.report.processes.state_flattening import is_scalar

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Field

_ORDINALS: Final = ("first", "second", "third")


@dataclass(frozen=True, slots=True)
class Phrase:
    """A subject and a predicate."""

    subject: str
    predicate: str


def join_phrases(phrases: Sequence[Phrase]) -> str:
    """Join phrases with "and", omitting a repeated subject."""
    before = [None, *(each.subject for each in phrases)]
    return ", and ".join(
        each.predicate if each.subject == last else f"{each.subject} {each.predicate}"
        for last, each in zip(before, phrases, strict=False)
    )


def difference_phrases(field: Field, value: Value, processes: Sequence[Atom]) -> Iterator[Phrase]:
    """Contrast the values of `field` for the first two `processes`, if they differ."""
    entries = list(values_by_process(field, value, processes))
    if len({each for _, each in entries[:2]}) < 2:  # noqa: PLR2004  # two are compared
        return
    (one, first), (other, second) = entries[:2]
    match first, second:
        case tuple(), tuple() if not isinstance(first, Text):
            yield from _list_difference_phrases(field, (one, first), (other, second))
        case (frozenset(), frozenset()) | (MapValue(), MapValue()):
            more = [each for each in _format_items(first) if each not in _format_items(second)]
            less = [each for each in _format_items(second) if each not in _format_items(first)]
            if not more:
                one, other, more, less = other, one, less, more
            yield Phrase(one, f"has {', '.join(more)} in `{field.name}`")
            yield Phrase(other, f"has {', '.join(less)}" if less else "does not")
        case bool(), bool() if isinstance(value, frozenset):
            yield Phrase(one, _membership_predicate(field, is_in=first))
            yield Phrase(other, "is" if second else "is not")
        case Record(name, fields), Record() if (name, fields) == (
            second.type_name,
            second.names,
        ) and not is_tuple(name):
            part = next(each for each in fields if first.get(each) != second.get(each))
            yield Phrase(one, f"has {_describe_value(first.get(part))} in `{field.name}.{part}`")
            yield Phrase(other, f"has {_describe_value(second.get(part))}")
        case _ if is_scalar(first) and is_scalar(second):
            yield Phrase(one, f"has {_describe_value(first)} in `{field.name}`")
            yield Phrase(other, f"has {_describe_value(second)}")
        case _:
            pass


def value_phrases(field: Field, value: Value, processes: Sequence[Atom]) -> Iterator[Phrase]:
    """Describe the value of `field` for each process, unless all are equal; or a scalar's value."""
    entries = list(values_by_process(field, value, processes))
    are_alike = len(entries) > 1 and len({each for _, each in entries}) == 1
    for name, entry in () if are_alike else entries:
        if isinstance(value, frozenset):
            yield Phrase(name, _membership_predicate(field, is_in=entry is True))
        else:
            yield Phrase(name, f"has {_describe_value(entry)} in `{field.name}`")
    if is_scalar(value):
        yield Phrase(f"`{field.name}`", f"is {_describe_value(value)}")


def change_phrases(
    field: Field, old: Value, value: Value, processes: Sequence[Atom]
) -> Iterator[Phrase]:
    """Describe how a step changed `field` for each process."""
    before = values_by_process(field, old, processes)
    for (name, was), (_, now) in zip(
        before, values_by_process(field, value, processes), strict=True
    ):
        if was != now:
            yield Phrase(
                name,
                f"goes from {_describe_value(was)} to {_describe_value(now)} in `{field.name}`",
            )


def values_by_process(
    field: Field, value: Value, processes: Sequence[Atom]
) -> Iterator[tuple[str, Value]]:
    """Yield each process's entry in a map (`None` if absent), or its membership in a set."""
    match field.type, value:
        case MapType(SortType(sort)), MapValue():
            entries = [(each, value.get(each, None)) for each in processes]
        case SetType(SortType(sort)), frozenset():
            entries = [(each, each in value) for each in processes]
        case _:
            return
    yield from ((each.name, entry) for each, entry in entries if each.type_name == sort)


def _list_difference_phrases(
    field: Field, one: tuple[str, tuple[Value, ...]], other: tuple[str, tuple[Value, ...]]
) -> Iterator[Phrase]:
    """Describe the first position where two lists differ, starting with a list that has it."""
    pairs = enumerate(zip_longest(one[1], other[1]))
    number, (first, second) = next(each for each in pairs if each[1][0] != each[1][1])
    position = _ORDINALS[number] if number < len(_ORDINALS) else f"at position {number + 1}"
    who, what, lesser, left = one[0], first, other[0], second
    if first is None:
        who, what, lesser, left = lesser, left, who, what
    yield Phrase(who, f"has {_describe_value(what)} {position} in `{field.name}`")
    yield Phrase(lesser, f"has {_describe_value(left)}")


def _membership_predicate(field: Field, *, is_in: bool) -> str:
    return f"is {'' if is_in else 'not '}in `{field.name}`"


def _describe_value(value: Value) -> str:
    """Format a scalar, or the items of a collection."""
    if value is None or not is_scalar(value):
        return ", ".join(_format_items(value)) or "nothing"
    return format_value(value)


def _format_items(value: Value) -> list[str]:
    match value:
        case tuple():
            return [format_value(each) for each in value]
        case frozenset():
            return [format_value(each) for each in sorted_canonically(value)]
        case MapValue(items):
            return [f"{format_value(key)}: {format_value(each)}" for key, each in items]
        case BagValue(counts):
            return [format_value(each) for each, number in counts for _ in range(number)]
        case _:
            return []
