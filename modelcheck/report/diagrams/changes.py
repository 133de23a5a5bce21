"""Compare consecutive states by structure: the elements added and removed, and the other writes."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from modelcheck.ir import values as val
from modelcheck.ir.values import Value
from modelcheck.report.diagrams.envelopes import message_fields, named_recipient
from modelcheck.report.diagrams.locations import ABSENT, Absent, Location, Selector
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import State, Trace

_MAX_COPIES: Final = 16
"""A larger number in a dict is an amount, not the number of copies of a message."""


@frozen(slots=True)
class Element:
    """A value in the collection at `place`, or a record in a place that may be empty."""

    place: Location
    value: Value


def presence_test(module: Module, state: State) -> Callable[[Element], bool]:
    """Return a test of whether an element is in its place in `state`, which lists a place once."""
    fields = dict(zip(module.field_names(), state, strict=False))

    @cache
    def values_at(place: Location) -> set[Value]:
        content = place.value_in(fields[place.field])
        return {*_elements(content), *_elements(_as_list(content))}

    return lambda element: element.value in values_at(element.place)


@dataclass(slots=True)
class Changes:
    """What a step does to the state of the protocol.

    `heads` has the removed elements that were first in a list, and `slots` the places that held
    just a removed record.  `incremented` has the written fields that rose by one, as a counter that
    bounds the model does.
    """

    added: list[Element] = field(default_factory=list[Element])
    removed: list[Element] = field(default_factory=list[Element])
    heads: set[Element] = field(default_factory=set[Element])
    slots: set[Location] = field(default_factory=set[Location])
    written: list[Location] = field(default_factory=list[Location])
    incremented: set[Location] = field(default_factory=set[Location])


def trace_changes(module: Module, trace: Trace) -> list[Changes]:
    """Return the changes of each step; none for the initial state or a step that fails.

    Ghost fields, histories and the frames of processes are left out.
    """
    private = {name for owner in (*module.histories, *module.processes) for name in owner.fields}
    differ = _Differ(module, trace.states)
    result = [Changes()]
    for before, step in pairwise(trace.steps):
        changes = Changes()
        for declared, old, new in zip(
            module.fields, before.state or (), step.state or (), strict=False
        ):
            if not declared.ghost and declared.name not in private:
                differ.compare(changes, Location(declared.name), old, new)
        result.append(changes)
    return result


class _Differ:
    """Compares values.  A list whose length is the same in all `states` is an array."""

    def __init__(self, module: Module, states: list[State]) -> None:
        self._states, self._names = states, module.field_names()
        self._lengths = cache(self._lengths_at)

    def compare(
        self, changes: Changes, place: Location, old: Value | Absent, new: Value | Absent
    ) -> None:
        if old is new or old == new:
            return
        if len(self._lengths(place) - {None}) > 1:
            old, new = _as_list(old), _as_list(new)
        parts = self._paired_parts(place, old, new)
        for key, before, after in parts:
            self.compare(changes, replace(place, path=(*place.path, key)), before, after)
        if parts and not _is_replaced(old, new):
            return
        gone, come = _elements(old), _elements(new)
        changes.removed += [Element(place, value) for value in (gone - come).elements()]
        changes.added += [Element(place, value) for value in (come - gone).elements()]
        if isinstance(old, tuple) and old and gone[old[0]] > come[old[0]]:
            changes.heads.add(Element(place, old[0]))
        if isinstance(old, val.Record):
            changes.slots.add(place)
        if gone == come:
            changes.written.append(place)
        if not place.path and type(old) is int and new == old + 1:
            changes.incremented.add(place)

    def _paired_parts(
        self, place: Location, old: Value | Absent, new: Value | Absent
    ) -> list[tuple[Value | Selector, Value | Absent, Value | Absent]]:
        """Return the key and both values of each part of two records, maps or arrays."""
        match old, new:
            case val.Record(kind, names), val.Record() if (kind, names) == (
                new.type_name,
                new.names,
            ):
                return [*zip(map(Selector, names), old.values, new.values, strict=True)]
            case val.MapValue(), val.MapValue() if not (_is_bag(old) and _is_bag(new)):
                keys = dict.fromkeys((*old, *new))
                return [(key, _entry(old, key), _entry(new, key)) for key in keys]
            case Absent(), val.MapValue():  # an inner `defaultdict`
                return [(key, ABSENT, value) for key, value in new.items]
            case None | Absent(), val.Record():  # A new connection may come with messages.
                return [(key, ABSENT, value) for key, value in _collections(new)]
            case val.Record(), None | Absent():
                return [(key, value, ABSENT) for key, value in _collections(old)]
            case tuple(), tuple() if len(self._lengths(place)) == 1:
                return [*zip(range(len(old)), old, new, strict=True)]
            case _:
                return []

    def _lengths_at(self, place: Location) -> set[int | None]:
        """Return the lengths of the lists and tuples at `place`, and `None` for anything else."""
        index = self._names.index(place.field)
        values = (_as_list(place.value_in(state[index])) for state in self._states)
        return {len(value) if isinstance(value, tuple) else None for value in values}


def _as_list(value: Value | Absent) -> Value | Absent:
    """Return a tuple as a list: without an IR, a `tuple[T, ...]` is a record like any tuple."""
    if isinstance(value, val.Record) and val.is_tuple(value.type_name):
        return value.values
    return value


def _is_bag(mapping: val.MapValue) -> bool:
    """Return whether a dict counts the copies of messages, unlike `balance[account]`."""
    return all(
        type(count) is int and 0 <= count <= _MAX_COPIES and _is_addressed(key)
        for key, count in mapping.items
    )


def _is_addressed(key: Value) -> bool:
    """Return whether a record names a recipient or two nodes.  A tuple is more likely a link."""
    if not isinstance(key, val.Record) or val.is_tuple(key.type_name):
        return False
    fields = message_fields(key)
    atoms = [value for value in fields.values() if isinstance(value, val.Atom)]
    return named_recipient(fields) is not None or len(atoms) > 1


def _is_replaced(old: Value | Absent, new: Value | Absent) -> bool:
    return isinstance(old, val.Record) != isinstance(new, val.Record)


def _collections(record: val.Record) -> list[tuple[Selector, Value]]:
    fields = zip(record.names, record.values, strict=True)
    return [(Selector(name), value) for name, value in fields if isinstance(value, tuple)]


def _entry(mapping: val.MapValue, key: Value) -> Value | Absent:
    return Location("", (key,)).value_in(mapping)


def _elements(value: Value | Absent) -> Counter[Value]:
    """Count the elements of a collection.  A record is the one element of its place."""
    match value:
        case val.Text():
            return Counter()
        case tuple():
            return Counter(value)
        case frozenset():
            return Counter(val.sorted_canonically(value))
        case val.BagValue(counts):
            return Counter(dict(counts))
        case val.MapValue(items) if _is_bag(value):
            return Counter({key: count for key, count in items if isinstance(count, int)})
        case val.Record():
            return Counter([value])
        case _:
            return Counter()
