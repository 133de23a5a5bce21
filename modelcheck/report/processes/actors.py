"""Infer which node takes each step of a trace, and between which nodes its messages go.

A node is an element of a sort, an integer, a string, an enum member, or the one object in a field
such as `self.scheduler`.  `by=` always decides the lane.  Otherwise the evidence is the address on
the message that a step takes, whose state it changes, and its arguments: see `_receiver` and
`_initiator`.

Part of the evidence is learned from the trace: which fields have an entry for each node, and which
parts of a message are its addresses.  So the steps are attributed in several rounds, each with what
the one before has shown.  A guess that any step contradicts is dropped.
"""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass, field
from functools import cache, partial
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias, TypeVar

from modelcheck.ir.expr import Compare, Constant, Relation, SetLiteral
from modelcheck.ir.traversal import Node, children
from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, Record, Value
from modelcheck.report.processes import envelopes
from modelcheck.report.processes.envelopes import is_identifier, message_fields
from modelcheck.report.processes.locations import Location, Selector
from modelcheck.report.processes.transfers import Transfer, is_named_drop, is_named_receipt
from modelcheck.semantics.threads import DATA_NAME, Thread, Threads

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.report.processes.changes import Changes, Element
    from modelcheck.report.processes.step_facts import StepFacts
    from modelcheck.semantics.trace import Step, Trace

_K = TypeVar("_K")

_ROUNDS: Final = 3
"""The first round finds the tables, the second the senders, and the third uses both."""
_NODE_TABLE: Final = re.compile(
    r"(\w+[._])?(node|server|replica|peer|member|worker|client|agent|actor|host|site|processe)s"
)
"""The conventional names of a field with an entry for each node."""
_NETWORK: Final = re.compile(r"net|link|wire|transport|channel|bus|router|env", re.IGNORECASE)
"""An actor with such a name delivers messages to others."""
_INBOX: Final = re.compile(r"inbox|mailbox|incoming|inbound|recv|received")
"""A field with such a name and two keys has the recipient first."""

Slot: TypeAlias = tuple[str, str | int]
"""A possible address: a collection, and a field of its elements or the position of a key."""


class Entry(NamedTuple):
    """A part of the state that a node may own: `nodes[1]`, or a whole field if `key` is `None`."""

    table: str
    key: Value


class Ends(NamedTuple):
    """The nodes of a step; `None` where unknown.

    The step is in the lane of `actor`.  `receiver` gets the messages that it takes, and `sender`
    sends those that it adds.  They differ from the actor if that is, say, `by="the network"`.
    """

    actor: Value = None
    receiver: Value = None
    sender: Value = None


@dataclass(slots=True)
class StepEvidence:
    """What a step shows by itself.

    `declared` is its actor by `by=`, `@process` or a log, and `default` its actor by a parameter.
    `changed` has the entries whose state it changes, apart from channels.  `overwritten` has those
    to which it does more than add, since an addition may be a message that is never taken.
    """

    step: Step
    declared: Thread | None = None
    default: Thread | None = None
    taken: list[Transfer] = field(default_factory=list[Transfer])
    sent: list[Element] = field(default_factory=list["Element"])
    changed: set[Entry] = field(default_factory=set[Entry])
    overwritten: set[Entry] = field(default_factory=set[Entry])
    objects: set[Value] = field(default_factory=set[Value])
    """The fields among `changed` that hold one object."""
    members: set[Value] = field(default_factory=set[Value])
    """The elements of sorts that it adds to a plain set, which is a flag for each."""
    counters: set[Entry] = field(default_factory=set[Entry])

    @property
    def only_object(self) -> Value:
        """The one object that the step changes, if it changes no entry outside it."""
        keyed = {table.partition(".")[0] for table, key in self.changed if key is not None}
        return _single(self.objects) if keyed <= self.objects else None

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


def element_slots(element: Element) -> dict[Slot, Value]:
    """Return the keys and fields of an element that may be addresses."""
    parts = [*enumerate(element.place.keys), *message_fields(element.value).items()]
    return {(element.place.collection, name): x for name, x in parts if is_identifier(x)}


def _single(values: Iterable[Value]) -> Value:
    """Return the only value other than `None`, if there is just one."""
    distinct = {*values} - {None}
    return distinct.pop() if len(distinct) == 1 else None


def _first(*values: Value) -> Value:
    """Return the first value that is not `None`; node 0 is one."""
    return next((value for value in values if value is not None), None)


def _unanimous(votes: Iterable[tuple[_K, Value]]) -> dict[_K, Value]:
    """Map each key to its value, if all its votes agree on one other than `None` or `False`."""
    values: defaultdict[_K, set[Value]] = defaultdict(set)
    for key, value in votes:
        values[key].add(value)
    agreed = {key: next(iter(seen)) for key, seen in values.items() if len(seen) == 1}
    return {key: x for key, x in agreed.items() if x is not None and x is not False}


class ActorInference:
    """Attributes the steps of a trace.  `ends` has the result, and `evidence` the input, by step.

    `tables` are the fields with an entry for each node.  `names` are the nodes that are known by a
    name, from `by=` or a field, and `aliases` maps the addresses of such nodes to their names.
    """

    def __init__(
        self,
        module: Module,
        trace: Trace,
        threads: Threads,
        facts: Sequence[StepFacts],
        changes: Sequence[Changes],
        transfers: Sequence[Transfer],
        given: Sequence[Atom | None] | None,
    ) -> None:
        """Run the inference.  If a log has `given` the actors, only their messages are inferred."""
        self._module, self._facts, self._changes = module, facts, changes
        self._is_given = given is not None
        self._fixed = cache(partial(fixed_actor, module))
        self.channels = {
            x.element.place.collection
            for x in transfers
            if (x.is_taken and x.sent and not (x.stays and x.element.place.keys))
            or envelopes.named_recipient(message_fields(x.element.value)) is not None
        }
        self.evidence = [self._gather(*each, threads) for each in enumerate(trace.steps)]
        for step, actor in zip(self.evidence, given or (), strict=False):
            step.declared = None if actor is None else Thread("", actor)
        for transfer in transfers:
            if transfer.is_taken:
                self.evidence[transfer.ended or 0].taken.append(transfer)
        threads_ = (step.declared or step.default for step in self.evidence)
        self._sorts = {_type(x.value) for x in threads_ if x and isinstance(x.value, Atom)}
        self._transfers = [x for x in transfers if x.is_taken and x.sent]
        self._objects = {*self._communicating_objects()}
        declared = (x.actor for x in module.actions if x.actor is not None)
        unique = (x.name for x in module.processes if x.parameter is None)
        self.names = {*self._objects, *declared, *unique}
        self._action_objects = _unanimous(
            (step.step.action, _single(step.objects & self._objects))
            for step in self.evidence
            if step.objects or step.overwritten
        )
        self._likely_tables = {*self._tables_of_objects(trace)}
        self.tables = {*self._likely_tables}
        self._slot_tables = _unanimous(self._slot_votes())
        self.sender_slots: Collection[Slot] = ()
        self.recipient_slots: Collection[Slot] = ()
        self.aliases: Mapping[Value, Value] = {}
        self._field_owners: Mapping[str, Value] = {}
        self._event_parameters = _event_parameters(trace)
        self.ends: list[Ends] = []
        for _ in range(_ROUNDS):
            self.ends = []
            for step in self.evidence:
                self.ends.append(self._attribute(step))
            self._learn()

    # --- What each step shows by itself.

    def _gather(self, number: int, step: Step, threads: Threads) -> StepEvidence:
        evidence = StepEvidence(step)
        if step.action is None:
            return evidence
        action, changes = self._module.action(step.action), self._changes[number]
        instance = self._module.acting_instance(step.action, step.arguments)
        instance = instance or self._facts[number].victim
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
        evidence.sent = [x for x in changes.added if x.place.collection in self.channels]
        added, removed = (
            [x.place for x in elements if x.place.collection not in self.channels]
            for elements in (changes.added, changes.removed)
        )
        evidence.overwritten = {*map(_entry, (*changes.written, *removed))}
        evidence.changed = evidence.overwritten | {*map(_entry, added)}
        plain = (x for x in changes.added if not x.place.path and x not in evidence.sent)
        evidence.members = {x.value for x in plain if isinstance(x.value, Atom)}
        evidence.counters = {*map(_entry, changes.incremented)}
        places = (*changes.written, *removed, *added)
        evidence.objects = {x.field for x in places if x.path and isinstance(x.path[0], Selector)}
        return evidence

    def _communicating_objects(self) -> Iterator[Value]:
        """Yield each object that alone changes at just one end of a message."""
        for transfer in self._transfers:
            pair = self.evidence[transfer.sent], self.evidence[transfer.ended or 0]
            for one, other in (pair, pair[::-1]):
                if one.only_object != other.only_object and one.only_object is not None:
                    yield one.only_object

    def _tables_of_objects(self, trace: Trace) -> Iterator[str]:
        """Yield the fields that are likely to have an entry for each node, by name or by shape."""
        for step in self.evidence:
            receives = bool(self._transfers) or is_named_receipt(step.step.action)
            for table, key in step.changed:
                if key is None or table.partition(".")[0] in self._objects:
                    continue
                values = dict(zip(self._module.field_names(), trace.states[-1], strict=True))
                entry = Location(table, (key,)).value_in(values.get(table))
                if _NODE_TABLE.fullmatch(table) or (receives and isinstance(entry, Record)):
                    yield table

    def _slot_votes(self) -> Iterator[tuple[tuple[Slot, str], bool]]:
        """Yield whether a part of a taken message is the key at which a table changes."""
        for step in self.evidence:
            for transfer in step.taken:
                for slot, value in element_slots(transfer.element).items():
                    for table in {table for table, key in step.changed if key is not None}:
                        yield (slot, table), (table, value) in step.changed

    # --- One round.

    def _attribute(self, step: StepEvidence) -> Ends:
        if step.step.action is None:
            return Ends()
        if step.declared is not None or self._is_given:
            actor = step.declared and step.declared.value
            is_name = actor in self.names
            receiver = self._receiving_node(step, actor) if is_name else actor
            return Ends(actor, receiver, self._sender(step, receiver) if is_name else actor)
        actor = self._receiver(step) if step.taken else self._initiator(step)
        actor = self.aliases.get(actor, actor)
        return Ends(actor, actor, self._sender(step, actor))

    def _addressee(self, step: StepEvidence) -> Value:
        """Return the recipient that the message, or an argument, of a receiving step names."""
        named = (self._named_recipient(x.element) for x in step.taken)
        return _first(_single(named), envelopes.named_recipient(dict(step.step.arguments)))

    def _named_recipient(self, element: Element) -> Value:
        return envelopes.named_recipient(message_fields(element.value))

    def _receiving_node(self, step: StepEvidence, name: Value) -> Value:
        """Return the node that gets the message which a step with a declared `name` takes."""
        if not step.taken:
            return name
        if _NETWORK.search(str(name)):
            node = self._receiver(step)
        else:
            node = self._addressee(step)
            node = node if node in self.names or step.changes_entry_of(node) else None
        return _first(self.aliases.get(node, node), name)

    def _receiver(self, step: StepEvidence) -> Value:
        """Return the node that takes a step which receives a message."""
        default = step.default and step.default.value
        addressee = self._addressee(step)
        senders = {self.ends[x.sent].sender for x in step.taken if x.sent}
        if addressee is not None:
            is_refuted = step.changes_entry_of(default) and not step.changes_entry_of(addressee)
            return default if is_refuted and default is not None else addressee
        slots = {
            slot: value
            for transfer in step.taken
            for slot, value in element_slots(transfer.element).items()
            if slot not in self.sender_slots and _may_be_recipient(slot)
        }
        # The entries that such a message changes when it changes any.
        entries = {Entry(table, slots[slot]) for slot, table in self._slot_tables if slot in slots}
        matching = {key for table, key in entries & step.changed}
        owners = step.keys(self.tables)
        flagged = _single((step.members & {*slots.values()}) - senders)
        is_own = default in owners or (
            default in senders and flagged is None and self._takes_own(step, default)
        )
        return _first(
            default if is_own else None,
            _single(matching & owners),
            _single(owners),
            None if default in senders or self._is_from(step, default) else default,
            _single({key for table, key in entries if table in self.tables} - senders),
            self._object(step),
            _single(matching - senders),
            flagged,
            _single(self.recipient(x.element, _single(senders)) for x in step.taken),
            self._by_convention(step),
        )

    def _object(self, step: StepEvidence) -> Value:
        """Return the named node whose object a step changes, or that its action is known for."""
        prefix = re.split(r"[._]", step.step.action or "")[0]
        return _first(
            _single(step.objects & self._objects),
            prefix if prefix in self.names else None,
            self._action_objects.get(step.step.action) if step.taken else None,
        )

    def _is_from(self, step: StepEvidence, node: Value) -> bool:
        """Return whether a step's message or argument names `node` as the sender."""
        messages = (message_fields(x.element.value) for x in step.taken)
        return node in map(envelopes.named_sender, (dict(step.step.arguments), *messages))

    def _takes_own(self, step: StepEvidence, node: Value) -> bool:
        """Return whether `node` takes back what it has queued, as from its outbox.

        Otherwise a node that has no parameter receives from it, as a coordinator does a vote.
        """
        if self._object(step) is not None:
            return False
        if any(node in x.element.place.keys for x in step.taken) and step.changes_entry_of(node):
            return True
        shared = {entry for entry in step.overwritten if entry.key in {None, node}}
        shared |= {entry for entry in step.changed if is_named_receipt(step.step.action)}
        return not shared - step.counters

    def _initiator(self, step: StepEvidence) -> Value:
        """Return the node that takes a step which receives no message."""
        default = _first(self._fixed(step.step.action or ""), step.default and step.default.value)
        arguments = dict(step.step.arguments)
        owners = step.keys(self.tables)
        single = _single(step.objects & self._objects)
        messages = [message_fields(element.value) for element in step.sent]
        sender = _single(map(envelopes.named_sender, messages))
        if (exchange := self.exchange(step)) is not None:
            return exchange[1]
        if default is not None:
            if step.changes_entry_of(default):
                return default
            if any(self._named_recipient(element) == default for element in step.sent):
                return _first(sender, single, _single(owners), default)
            is_unnamed = self._is_read_by_unnamed_node(step, default)
            return _first(single, None if is_unnamed else default)
        if not (arguments or step.sent) and any(key is None for _, key in step.changed):
            # A round for all elements of a sort may happen to change only one.
            owners = {owner for owner in owners if not isinstance(owner, Atom)}
        named = {
            x for name, x in arguments.items() if is_identifier(x) and not DATA_NAME.fullmatch(name)
        }
        return _first(
            single,
            _single(owners),
            sender,
            _single(owners & named),
            *(envelopes.named_recipient(message_fields(x)) for x in arguments.values() if owners),
            _single(key for _, key in step.changed if step.sent and key in named),
            envelopes.named_sender(arguments) if step.sent or owners else None,
            _single(self._origin(element) for element in step.sent),
            self._by_convention(step),
        )

    def exchange(self, step: StepEvidence) -> tuple[Value, Value] | None:
        """Return the two ends of a step like `gossip(src, dst)`, which uses no network."""
        arguments = dict(step.step.arguments)
        pair = envelopes.named_sender(arguments), envelopes.named_recipient(arguments)
        is_direct = not (
            step.sent or step.taken or self._module.action(step.step.action or "").fault
        )
        changed = {key for table, key in step.overwritten if table in self.tables}
        return pair if is_direct and None not in pair and pair[1] in changed - {pair[0]} else None

    def _is_read_by_unnamed_node(self, step: StepEvidence, node: Value) -> bool:
        """Return whether a step only reads what `node` has sent, as `tm_receive(r)` does."""
        number = len(self.ends)
        changes = self._changes[number]
        touched = (x.place for x in (*changes.added, *changes.removed))
        if (
            not isinstance(node, Atom)
            or self._module.action(step.step.action or "").fault
            or any(node in place.keys for place in touched)
            or any(isinstance(x.value, Record) for x in changes.added)
        ):
            return False
        read = {item for item in self._facts[number].read_set if isinstance(item.value, Record)}
        earlier = zip(self.ends, self._facts, strict=False) if read else ()
        sent = {
            item for ends, each in earlier if ends.actor == node for item in each.item_changes[0]
        }
        return bool(read) and read <= sent

    def _by_convention(self, step: StepEvidence) -> Value:
        """Return a node by the weakest evidence: events, the action's name, and plain fields."""
        action, arguments = step.step.action or "", step.step.arguments
        is_fault = self._module.action(action).fault or is_named_drop(action)
        is_plain = not is_fault and all(key is None for _, key in step.changed)
        return _first(
            _single(event.process for event in step.step.events or ()),
            *(value for name, value in arguments[:1] if name in self._event_parameters),
            self._fixed(action),
            self._object(step),
            _single(self._field_owners.get(table) for table, _ in step.changed if is_plain),
        )

    def _sender(self, step: StepEvidence, actor: Value) -> Value:
        """Return the node that sends the messages of a step, which may change several nodes."""
        owners = {key for table, key in step.overwritten if table in self.tables}
        owners = (owners | (step.objects & self._objects)) - {None}
        owners = {self.aliases.get(owner, owner) for owner in owners}
        if owners <= {actor} or not step.sent:
            return actor
        named = _single(self._origin(element) for element in step.sent)
        if named in owners:
            return named
        if step.default is not None and step.default.value == actor:
            return actor
        others = owners - {self.recipient(element, None) for element in step.sent}
        if step.declared is not None:  # It may keep a table about the other nodes.
            others &= self.names
        return _single(others) if others else actor

    def _origin(self, element: Element) -> Value:
        """Return the sender that a message, or its place, is known to name."""
        slots = element_slots(element)
        link = self._link(element)
        return _first(
            envelopes.named_sender(message_fields(element.value)),
            _single(slots[slot] for slot in slots if slot in self.sender_slots),
            link and link[0],
        )

    def recipient(self, element: Element, sender: Value) -> Value:
        """Return the node to which a message is addressed, or `None` if that is not evident."""
        slots = element_slots(element)
        keys, link = element.place.keys, self._link(element)
        is_link = link is not None and sender in link
        is_inbox = len(keys) == 1 and (element.place.collection, 0) not in self.sender_slots
        node = _first(
            self._named_recipient(element),
            _single(slots[slot] for slot in slots if slot in self.recipient_slots),
            _first(_single({*keys} - {sender}), sender) if is_link else None,
            link and link[1],
            keys[0] if is_inbox and _type(keys[0]) in self._sorts and keys[0] != sender else None,
        )
        return self.aliases.get(node, node)

    def undelivered_recipient(self, element: Element, sender: Value) -> Value:
        """Return the `recipient`, or else the only other node that a message names."""
        named = {x for x in message_fields(element.value).values() if _type(x) in self._sorts}
        is_known = any(
            x.element.place.collection == element.place.collection for x in self._transfers
        )
        return _first(
            self.recipient(element, sender), None if is_known else _single(named - {sender})
        )

    def _link(self, element: Element) -> tuple[Value, Value] | None:
        """Return the sender and recipient by convention, for a place with two keys of one type."""
        match element.place.keys:
            case (first, second) if is_identifier(first) and _type(first) == _type(second):
                is_reversed = _INBOX.search(element.place.collection) is not None
                return (second, first) if is_reversed else (first, second)
            case _:
                return None

    # --- What a round shows.

    def _learn(self) -> None:
        steps = [*zip(self.evidence, self.ends, strict=True)]
        self.sender_slots = _unanimous(
            (slot, self.aliases.get(value, value) == ends.sender)
            for step, ends in steps
            if ends.sender is not None
            and not (ends.sender in self.names and step.keys(self.tables))
            for element in step.sent
            for slot, value in element_slots(element).items()
        )
        receipts = [(x, self.ends[x.ended or 0].receiver) for x in self._transfers]
        agreeing = _unanimous(
            (slot, self.aliases.get(value, value) == receiver)
            for transfer, receiver in receipts
            for slot, value in element_slots(transfer.element).items()
            if receiver is not None or isinstance(slot[1], int)
        )
        self.recipient_slots = {
            slot for slot in agreeing if slot not in self.sender_slots and _may_be_recipient(slot)
        }
        owned = [
            (table, (table, ends.actor) in step.changed)
            for step, ends in steps
            if ends.actor is not None and ends.actor not in self.names
            for table, key in step.overwritten
            if key is not None and table.partition(".")[0] not in self._objects
        ]
        refuted = {table for table, _ in owned} - {table for table, is_own in owned if is_own}
        self.tables = (self._likely_tables - refuted) | {*_unanimous(owned)}
        self.aliases = self._find_aliases()
        self._field_owners = _unanimous(
            (entry.table, ends.actor)
            for step, ends in steps
            if ends.actor is not None
            for entry in step.changed
            if entry.key is None
            # A counter may bound the model, and the elements of a sort share their plain fields.
            and (step.taken or not (entry in step.counters or isinstance(ends.actor, Atom)))
        )

    def _find_aliases(self) -> dict[Value, Value]:
        """Map addresses and objects to the one name under which they always receive."""
        pairs: set[tuple[Value, Value]] = set()
        for step in (step for step in self.evidence if step.taken):
            declared = step.declared and step.declared.value
            single = _single(step.objects & self._objects)
            name = declared if declared in self.names else single
            if name is not None and not step.keys(self.tables):
                pairs |= {(self._addressee(step), name), (single, name)}
        keys = {key for step in self.evidence for key in step.keys(self.tables)}
        names = _unanimous((other, name) for other, name in pairs if other is not None)
        # A name that receives for several addresses is the network, or an observer.
        addresses = _unanimous((y, x) for x, y in pairs if x is not None and x not in self._objects)
        return {
            other: name
            for other, name in names.items()
            if other not in keys and (other in self._objects or name in addresses)
        }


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


def _may_be_recipient(slot: Slot) -> bool:
    name = slot[1]
    return isinstance(name, int) or not (
        DATA_NAME.fullmatch(name) or envelopes.SENDER.fullmatch(name)
    )


def _type(value: Value) -> object:
    return value.type_name if isinstance(value, Atom) else type(value)


def _event_parameters(trace: Trace) -> set[str]:
    """Return the names of first parameters that always have the process of their step's events.

    An `int` or a `str` may be anything, so only the name tells that `crash(p)` is taken by `p`.
    """
    return {
        *_unanimous(
            (name, any(event.process == value for event in step.events))
            for step in trace.steps
            if step.events
            for name, value in step.arguments[:1]
            if not isinstance(value, Atom)
        )
    }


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
