"""Collect what each step of a trace shows about its node, without regard to the other steps."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from modelcheck.ir.expr import Compare, Constant, Relation, SetLiteral
from modelcheck.ir.traversal import Node, children
from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, Value
from modelcheck.report.diagrams.changes import Changes, Element
from modelcheck.report.diagrams.envelopes import is_identifier
from modelcheck.report.diagrams.locations import Location, Selector
from modelcheck.report.diagrams.transfers import Transfer, is_named_drop
from modelcheck.semantics.threads import Thread, Threads

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator

    from modelcheck.ir.module import Module
    from modelcheck.report.diagrams.step_facts import StepFacts
    from modelcheck.semantics.trace import Step


class Entry(NamedTuple):
    """A part of the state that a node may own: `nodes[1]`, or a whole field if `key` is `None`."""

    table: str
    key: Value


@dataclass(slots=True)
class StepEvidence:
    """What a step shows by itself.

    `declared` is its actor by `by=`, `@process` or a log, and `default` its actor by a parameter.
    `changed` has the entries whose state it changes, apart from channels.  `overwritten` has those
    to which it does more than add, since an addition may be a message that is never taken.
    """

    step: Step
    is_fault: bool = False
    declared: Thread | None = None
    default: Thread | None = None
    taken: list[Transfer] = field(default_factory=list[Transfer])
    sent: list[Element] = field(default_factory=list[Element])
    changed: set[Entry] = field(default_factory=set[Entry])
    overwritten: set[Entry] = field(default_factory=set[Entry])
    objects: set[Value] = field(default_factory=set[Value])
    """The fields among `changed` that hold one object."""
    members: set[Value] = field(default_factory=set[Value])
    """The elements of sorts that it adds to a plain set, which is a flag for each."""
    counters: set[Entry] = field(default_factory=set[Entry])

    @property
    def thread(self) -> Thread | None:
        """The actor that the step's declaration or parameter names."""
        return self.declared or self.default

    @property
    def default_node(self) -> Value:
        """The node that the step's parameter names."""
        return None if self.default is None else self.default.value

    @property
    def only_object(self) -> Value:
        """The one object that the step changes, if it changes no entry outside it."""
        keyed = {table.partition(".")[0] for table, key in self.changed if key is not None}
        return only_value(self.objects) if keyed <= self.objects else None

    def keys(self, tables: Collection[str]) -> set[Value]:
        """Return the keys at which the step changes one of `tables`; additions count last."""
        for entries in (self.overwritten, self.changed):
            if keys := {key for table, key in entries if table in tables} - {None}:
                return keys
        return set()

    def changes_entry_of(self, node: Value) -> bool:
        """Return whether the step changes an entry for `node`, outside any single object."""
        return any(
            key == node and table.partition(".")[0] not in self.objects
            for table, key in self.changed
        )


def only_value(values: Iterable[Value]) -> Value:
    """Return the only value other than `None`, if there is just one."""
    distinct = {*values} - {None}
    return distinct.pop() if len(distinct) == 1 else None


def gather_evidence(
    module: Module,
    threads: Threads,
    step: Step,
    facts: StepFacts,
    changes: Changes,
    channels: Collection[str],
) -> StepEvidence:
    """Return the evidence of a step, except `taken`.  `channels` are the fields with messages."""
    if step.action is None:
        return StepEvidence(step)
    action = module.action(step.action)
    evidence = StepEvidence(step, action.fault)
    instance = module.acting_instance(step.action, step.arguments) or facts.victim
    value = action.acting_value(step.arguments)
    thread = threads.thread(action, step.arguments)
    thread = thread or (Thread("", value) if isinstance(value, Atom) else None)
    if instance is not None:
        evidence.declared = Thread(instance.process.name, instance.identifier)
        if instance.process.parameter is None:
            evidence.declared = Thread("", instance.name)
    elif action.actor is not None:
        evidence.declared = Thread("", action.actor)
    elif action.is_by_declared:
        evidence.declared = thread
    elif value is not None or not is_named_drop(step.action):  # `drop(i)` has an index.
        evidence.default = thread
    _note_changes(evidence, changes, channels)
    return evidence


def _note_changes(evidence: StepEvidence, changes: Changes, channels: Collection[str]) -> None:
    added: list[Location] = []
    for element in changes.added:
        if element.place.collection in channels:
            evidence.sent.append(element)
            continue
        added.append(element.place)
        if not element.place.path and isinstance(element.value, Atom):
            evidence.members.add(element.value)
    removed = [x.place for x in changes.removed if x.place.collection not in channels]
    evidence.overwritten = {*map(_entry, (*changes.written, *removed))}
    evidence.changed = evidence.overwritten | {*map(_entry, added)}
    evidence.counters = {*map(_entry, changes.incremented)}
    places = (*changes.written, *removed, *added)
    evidence.objects = {x.field for x in places if x.path and isinstance(x.path[0], Selector)}


def _entry(place: Location) -> Entry:
    """Return the entry that contains `place`: its path as far as the first key."""
    table = place.field
    for part in place.path:
        if not isinstance(part, Selector):
            return (
                Entry(table, place.keys[0]) if is_identifier(place.keys[0]) else Entry(table, None)
            )
        table += f".{part.name}"
    return Entry(table, None)


def fixed_actor(module: Module, name: str) -> Atom | None:
    """Return the only element of a sort that an action without an actor mentions, if any."""
    action = module.action(name)
    if action.by is not None or action.actor is not None or not module.has_bodies:
        return None
    named = {
        element for statement in action.function.body for element in _mentioned_elements(statement)
    }
    return named.pop() if len(named) == 1 else None


def _mentioned_elements(node: Node) -> Iterator[Atom]:
    """Yield the sort elements that `node` mentions, except in exclusions like `p != SENDER`."""
    match node:
        case Compare(Relation.NE) | SetLiteral():
            return
        case Constant(value=Atom() as value, type=SortType()):
            yield value
        case _:
            for child in children(node):
                yield from _mentioned_elements(child)
