"""English phrases that describe and compare the states of processes."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import zip_longest
from typing import TYPE_CHECKING, Final

from modelcheck.ir.types import MapType, SetType, SortType
from modelcheck.ir.values import Atom, BagValue, MapValue, Value, format_value, sorted_canonically
from modelcheck.report.processes.state_items import is_scalar

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Field

_PLACES: Final = ("first", "second", "third")


@dataclass(frozen=True, slots=True)
class Phrase:
    """What is said of `who`."""

    who: str
    what: str


def join_phrases(phrases: Sequence[Phrase]) -> str:
    """Join phrases; who is the same as before is not named again."""
    before = [None, *(each.who for each in phrases)]
    return ", and ".join(
        each.what if each.who == last else f"{each.who} {each.what}"
        for last, each in zip(before, phrases, strict=False)
    )


def difference_phrases(field: Field, value: Value, names: Sequence[Atom]) -> Iterator[Phrase]:
    """Tell the first two of `names` apart by a field, if it has something for each of them."""
    found = list(values_by_process(field, value, names))
    if len({each for _, each in found[:2]}) < 2:  # noqa: PLR2004  # two are compared
        return
    (one, first), (other, second) = found[:2]
    match first, second:
        case tuple(), tuple():
            yield from _in_order(field, (one, first), (other, second))
        case (frozenset(), frozenset()) | (MapValue(), MapValue()):
            more = [each for each in _items(first) if each not in _items(second)]
            less = [each for each in _items(second) if each not in _items(first)]
            if not more:
                one, other, more, less = other, one, less, more
            yield Phrase(one, f"has {', '.join(more)} in `{field.name}`")
            yield Phrase(other, f"has {', '.join(less)}" if less else "does not")
        case bool(), bool() if isinstance(value, frozenset):
            yield Phrase(one, _membership(field, is_in=first))
            yield Phrase(other, "is" if second else "is not")
        case _ if is_scalar(first) and is_scalar(second):
            yield Phrase(one, f"has {_said(first)} in `{field.name}`")
            yield Phrase(other, f"has {_said(second)}")
        case _:
            pass


def value_phrases(field: Field, value: Value, names: Sequence[Atom]) -> Iterator[Phrase]:
    """Say what a field has for each of `names`, or what it is; nothing if all have the same."""
    found = list(values_by_process(field, value, names))
    are_alike = len(found) > 1 and len({each for _, each in found}) == 1
    for name, kept in () if are_alike else found:
        if isinstance(value, frozenset):
            yield Phrase(name, _membership(field, is_in=kept is True))
        else:
            yield Phrase(name, f"has {_said(kept)} in `{field.name}`")
    if is_scalar(value):
        yield Phrase(f"`{field.name}`", f"is {_said(value)}")


def change_phrases(
    field: Field, old: Value, value: Value, names: Sequence[Atom]
) -> Iterator[Phrase]:
    """Say what a step changed for each of `names`."""
    before = values_by_process(field, old, names)
    for (name, was), (_, now) in zip(before, values_by_process(field, value, names), strict=True):
        if was != now:
            yield Phrase(name, f"goes from {_said(was)} to {_said(now)} in `{field.name}`")


def values_by_process(
    field: Field, value: Value, names: Sequence[Atom]
) -> Iterator[tuple[str, Value]]:
    """Give what is kept under each name, `None` for nothing; of a set, whether it is in there."""
    match field.type, value:
        case MapType(SortType(sort)), MapValue():
            found = [(each, value.get(each, None)) for each in names]
        case SetType(SortType(sort)), frozenset():
            found = [(each, each in value) for each in names]
        case _:
            return
    yield from ((each.name, kept) for each, kept in found if each.type_name == sort)


def _in_order(
    field: Field, one: tuple[str, tuple[Value, ...]], other: tuple[str, tuple[Value, ...]]
) -> Iterator[Phrase]:
    """Say at which place two lists differ first; the one that has something there comes first."""
    pairs = enumerate(zip_longest(one[1], other[1]))
    number, (first, second) = next(each for each in pairs if each[1][0] != each[1][1])
    place = _PLACES[number] if number < len(_PLACES) else f"at position {number + 1}"
    who, what, lesser, left = one[0], first, other[0], second
    if first is None:
        who, what, lesser, left = lesser, left, who, what
    yield Phrase(who, f"has {_said(what)} {place} in `{field.name}`")
    yield Phrase(lesser, f"has {_said(left)}")


def _membership(field: Field, *, is_in: bool) -> str:
    return f"is {'' if is_in else 'not '}in `{field.name}`"


def _said(value: Value) -> str:
    """Give a value, or the items of a collection."""
    if value is None or not is_scalar(value):
        return ", ".join(_items(value)) or "nothing"
    return format_value(value)


def _items(value: Value) -> list[str]:
    """Give the items of a collection."""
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
