"""Structural diff of two states.

requested: + Message1
latest[Receiver1]: 0 -> 1
proposed[Message1]: + Receiver1 -> Priority(1, Receiver1)
inbox[Receiver1]: - Message1 from the front, + Message3
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.ir.values import (
    BagValue,
    MapValue,
    Record,
    Value,
    format_selector,
    format_value,
    sorted_canonically,
)
from modelcheck.report.traces.list_diff import Edit, diff_lists
from modelcheck.semantics.trace import state_diff

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from modelcheck.semantics.trace import State


@dataclass(frozen=True, slots=True)
class StateChange:
    """A place in the state, and what became of it: what went, what came, or from what to what."""

    place: str
    told: tuple[str, ...]

    def __str__(self) -> str:
        """Give it as one line."""
        return f"{self.place}: {', '.join(self.told)}"


def diff_states(names: Sequence[str], before: State, after: State) -> tuple[StateChange, ...]:
    """Give everything that differs between two states, in the order of the fields.

    Requires: `names` are the fields' names, and both states have a value for each.
    """
    fields = state_diff(names, before, after)
    return tuple(each for name, old, new in fields for each in _differences(name, old, new))


def _differences(place: str, old: Value, new: Value) -> Iterator[StateChange]:
    if old == new:
        return
    match old, new:
        case frozenset(), frozenset():
            yield from _added_and_removed(
                place,
                map(format_value, sorted_canonically(old - new)),
                map(format_value, sorted_canonically(new - old)),
            )
        case MapValue(), MapValue():
            yield from _map_differences(place, old, new)
        case BagValue(), BagValue():
            yield from _bag_differences(place, old, new)
        case tuple(), tuple():
            yield from _list_differences(place, old, new)
        case Record(kind, names, values), Record(other, _, others) if kind == other:
            for name, inner, outer in zip(names, values, others, strict=True):
                yield from _differences(f"{place}{format_selector(name)}", inner, outer)
        case _:
            yield StateChange(place, (f"{format_value(old)} -> {format_value(new)}",))


def _map_differences(place: str, old: MapValue, new: MapValue) -> Iterator[StateChange]:
    gone = (format_value(key) for key in old if key not in new)
    come = (
        f"{format_value(key)} -> {format_value(value)}"
        for key, value in new.items
        if key not in old
    )
    yield from _added_and_removed(place, gone, come)
    for key, value in new.items:
        if key in old:
            yield from _differences(f"{place}[{format_value(key)}]", old[key], value)


def _list_differences(
    place: str, old: tuple[Value, ...], new: tuple[Value, ...]
) -> Iterator[StateChange]:
    found = diff_lists(old, new)
    changed = [each for each in found if each.at == each.to and len(each.cut) == len(each.put)]
    moved = [each for each in found if each not in changed]
    gone = (f"{_listed(each.cut)}{_removed_at(each, old, new)}" for each in moved if each.cut)
    come = (f"{_listed(each.put)}{_inserted_at(each, new)}" for each in moved if each.put)
    yield from _added_and_removed(place, gone, come)
    for each in changed:
        for number, (inner, outer) in enumerate(zip(each.cut, each.put, strict=True), each.at):
            yield from _differences(f"{place}[{number}]", inner, outer)


def _listed(elements: tuple[Value, ...]) -> str:
    return ", ".join(map(format_value, elements))


def _removed_at(edit: Edit, old: tuple[Value, ...], new: tuple[Value, ...]) -> str:
    """Say where elements were; nothing if all are gone, or as many could be at either end."""
    if old[len(edit.cut) :] == old[: -len(edit.cut)] == new:
        return ""
    if edit.at == 0:
        return " from the front"
    return " from the end" if edit.at + len(edit.cut) == len(old) else f" from [{edit.at}]"


def _inserted_at(edit: Edit, new: tuple[Value, ...]) -> str:
    """Say where elements are now, unless they were appended."""
    if edit.to + len(edit.put) == len(new):
        return ""
    return f" at [{edit.to}]" if edit.to else " at the front"


def _bag_differences(place: str, old: BagValue, new: BagValue) -> Iterator[StateChange]:
    def moves(element: Value) -> bool:  # to no copies or from none, and never below that
        return min(old.count(element), new.count(element)) == 0

    elements = sorted_canonically({element for each in (old, new) for element, _ in each.counts})
    gone = (_copies(each, old.count(each)) for each in elements if moves(each) and old.count(each))
    come = (_copies(each, new.count(each)) for each in elements if moves(each) and new.count(each))
    yield from _added_and_removed(place, gone, come)
    for each in elements:
        if not moves(each):
            yield from _differences(
                f"{place}[{format_value(each)}]", old.count(each), new.count(each)
            )


def _copies(element: Value, count: int) -> str:
    return format_value(element) if count == 1 else f"{format_value(element)} x{count}"


def _added_and_removed(
    place: str, gone: Iterable[str], come: Iterable[str]
) -> Iterator[StateChange]:
    """Give the change that something went and came, unless nothing did."""
    told = (*(f"- {each}" for each in gone), *(f"+ {each}" for each in come))
    if told:
        yield StateChange(place, told)
