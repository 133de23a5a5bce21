"""Relate the values that steps read to the steps that write them, and find the races.

A read is relevant if it is in the dynamic backward slice of the claim, with whole steps as
statements.

For a safety claim, the diagram shows the relevant reads that another process overwrites, as in a
lost update. It also shows the values from which the last step computes its result, or that it reads
before it raises.

If the spec is not compiled, only the action's own leading guards and assignments are analysed, so
the reads may be incomplete.

Algorithm: dynamic slicing.

Source: Korel and Laski, "Dynamic program slicing", 1988.
"""

from __future__ import annotations

import dataclasses
from bisect import bisect_left
from collections import defaultdict
from functools import cache
from typing import TYPE_CHECKING, Final

from modelcheck.ir.expr import FieldRead
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.traversal import direct_callees, walk
from modelcheck.ir.values import Record, Value
from modelcheck.report.diagrams.locations import Absent, Location, is_scalar, nested_items
from modelcheck.report.diagrams.python_tier import accessible_fields
from modelcheck.report.diagrams.step_facts import Instrumenter
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function
    from modelcheck.semantics.trace import Trace
    from modelcheck.source.span import SourceFile

_MAX_BRIEF_LENGTH: Final = 48


@frozen(slots=True)
class Read:
    """A location and the value that a step read from it, as `counter = 0`.

    `written` is the step that gave it that value; 0 for the initial state.  `overwritten` is the
    next step that changes it, if that is a step of another process.  The read `is_key` if it helps
    to explain the claim's value.
    """

    text: str
    written: int
    overwritten: int | None
    is_key: bool
    is_brief: bool = dataclasses.field(default=True, compare=False)
    """Whether the row of its step may have it: it is short, and no record.  The panel has all."""


def trace_reads(
    module: Module,
    trace: Trace,
    locations: Sequence[Collection[Location]],
    owners: Sequence[Hashable],
    claim_fields: Collection[str],
) -> list[tuple[Read, ...]]:
    """Return the reads of each step, given the `locations` that it reads and its process.

    A relevant read is key if it races: another process overwrites the value that it, or a later
    reader, has seen.  The values from which the last step computes its result are also key.
    Messages are not, since they are drawn as arrows.  With no `claim_fields`, only the reads of a
    step that fails are key.
    """
    history = _History(module, trace)
    relevant = {step for field in claim_fields for step in history.field_changes.get(field, ())}
    relevant |= {trace.depth} if claim_fields or trace.steps[-1].error else set()
    contested: set[tuple[Location, int]] = set()
    result: list[tuple[Read, ...]] = []
    # Backwards, so that a relevant read makes the step that wrote its value relevant in time.
    for number in reversed(range(len(trace.steps))):
        step, reads = trace.steps[number], list[Read]()
        is_fault = step.action is not None and module.action(step.action).fault
        resumed = module.acting_instance(step.action)
        containers = {  # A record or a dict is shown by the parts of it that are read.
            Location(location.field, location.path[:length])
            for location in locations[number]
            for length in range(len(location.path))
        }
        for location in locations[number]:
            value, changes = history.value(location, number - 1), history.changes(location)
            if isinstance(value, Absent) and not module.has_bodies:
                continue  # It may be a property, or an item of a class with `__getitem__`.
            position = bisect_left(changes, number)
            written = changes[position - 1] if position else 0
            later = changes[position : position + 1]
            overwritten = next((step for step in later if owners[step] != owners[number]), None)
            is_key = False
            if number in relevant:
                relevant.add(written)
                if overwritten is not None:
                    contested.add((location, written))
                is_input = number == trace.depth and later != [number] and _is_datum(value)
                is_race = (location, written) in contested and not _is_message(location, value)
                is_key = step.error is not None or is_input or (is_race and not is_fault)
            # Its own frame links a step to the earlier ones, but the user wrote no such read.
            is_frame = resumed is not None and location.field in resumed.process.fields
            if not is_frame and location not in containers:
                text = location.describe(value)
                is_brief = len(text) <= _MAX_BRIEF_LENGTH and not isinstance(value, Record)
                reads.append(Read(text, written, overwritten, is_key, is_brief))
        result.append(tuple(reads))
    return result[::-1]


def fields_read(functions: tuple[Function, ...]) -> Iterator[str]:
    """Yield the fields that `functions` and their helpers read."""
    for function in depth_first(functions, direct_callees, id):
        yield from (node.name for node in walk(*function.body) if isinstance(node, FieldRead))


def unrelated_steps(
    module: Module, sources: Mapping[str, SourceFile], trace: Trace, claim: Function
) -> set[int]:
    """Return the steps outside the slice of a state predicate at the end of `trace`."""
    history, instrumenter = _History(module, trace), Instrumenter(module)
    if module.has_bodies:  # The instrumenter does not record the reads of ghosts.
        fields = {*fields_read((claim,)), *(field.name for field in module.fields if field.ghost)}
    else:
        fields = accessible_fields(module, sources, claim)
    relevant = {trace.depth}.union(*(history.field_changes[field] for field in fields))
    seen: set[Location] = set()
    for number in range(trace.depth, 0, -1):
        if number not in relevant:
            continue
        step = trace.steps[number]
        action = module.action(step.action or "")
        if action.timeout:  # It depends on every guard.
            return {*range(number, trace.depth)} - relevant
        if module.has_bodies:
            reads = {*instrumenter.execute(trace.steps[number - 1].state, step).reads}
        else:
            reads = {*map(Location, accessible_fields(module, sources, action.function))}
        # Every earlier write counts, since the last may have changed only a part of the value.
        for location in reads - seen:
            relevant.update(write for write in history.changes(location) if write < number)
        seen |= reads
    return {*range(1, trace.depth)} - relevant


def _is_datum(value: Value | Absent) -> bool:
    """Return whether a value is a scalar that says more than the outcome of a guard."""
    return not isinstance(value, (Absent, bool)) and is_scalar(value)


def _is_message(location: Location, value: Value | Absent) -> bool:
    if location.member is not None:
        return isinstance(location.member.element, Record)
    if isinstance(value, Absent) or is_scalar(value):
        return False
    return any(isinstance(element, Record) for _, element, _ in nested_items(value))


class _History:
    """The values of locations along a trace, and the steps that change them."""

    def __init__(self, module: Module, trace: Trace) -> None:
        states = trace.states
        self._values = {
            field.name: [state[index] for state in states]
            for index, field in enumerate(module.fields)
        }
        self.field_changes = {
            name: [n for n in range(1, len(values)) if values[n] != values[n - 1]]
            for name, values in self._values.items()
        }
        self._changes: dict[Location, list[int]] = {}
        self._member_changes = cache(self._index_members)

    def value(self, location: Location, step: int) -> Value | Absent:
        return location.value_in(self._values[location.field][step])

    def changes(self, location: Location) -> list[int]:
        if location.member is not None:
            index = self._member_changes(Location(location.field, location.path))
            if index is not None:
                return index.get(location.member.element, [])
        changes = self._changes.get(location)
        if changes is None:
            steps = self.field_changes[location.field]
            values = [self.value(location, step) for step in (0, *steps)]
            changes = [step for n, step in enumerate(steps) if values[n] != values[n + 1]]
            self._changes[location] = changes
        return changes

    def _index_members(self, place: Location) -> dict[Value, list[int]] | None:
        """Return the steps that add or remove each element, if `place` is always a set or a list.

        A long trace may test a new message in every step, so one pass serves all of them.
        """
        index: defaultdict[Value, list[int]] = defaultdict(list)
        for step in self.field_changes[place.field]:
            old, new = self.value(place, step - 1), self.value(place, step)
            if not (isinstance(old, (frozenset, tuple)) and isinstance(new, (frozenset, tuple))):
                return None
            for element in {*old} ^ {*new}:
                index[element].append(step)
        return index
