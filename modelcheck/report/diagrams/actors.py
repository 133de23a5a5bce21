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
from functools import cache, partial
from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias, TypeVar

from modelcheck.ir.values import Atom, Record, Value
from modelcheck.report.diagrams import envelopes
from modelcheck.report.diagrams.changes import Changes, Element
from modelcheck.report.diagrams.envelopes import is_identifier, message_fields
from modelcheck.report.diagrams.evidence import (
    Entry,
    StepEvidence,
    fixed_actor,
    gather_evidence,
    only_value,
)
from modelcheck.report.diagrams.locations import Location
from modelcheck.report.diagrams.transfers import (
    Transfer,
    is_named_crash,
    is_named_drop,
    is_named_receipt,
)
from modelcheck.semantics.threads import DATA_NAME, Thread, Threads

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.report.diagrams.step_facts import StepFacts
    from modelcheck.semantics.trace import State, Trace

_K = TypeVar("_K")

_ROUNDS: Final = 3
"""The first round finds the tables, the second the senders, and the third uses both."""
_NODE_TABLE: Final = re.compile(
    r"(\w+[._])?(node|server|replica|peer|member|worker|client|agent|actor|host|site|processe)s"
)
"""The conventional names of a field with an entry for each node."""
_DATA_KEY: Final = re.compile(r"(\w+_)?(key|account|order|item|job|task|txn?)(_?id)?")
"""A table that is indexed by a message's field with such a name holds data, not nodes."""
_NETWORK: Final = re.compile(r"net|link|wire|transport|channel|bus|router|env", re.IGNORECASE)
"""An actor with such a name delivers messages to others."""
_INBOX: Final = re.compile(r"inbox|mailbox|incoming|inbound|recv|received")
"""A field with such a name and two keys has the recipient first."""

Slot: TypeAlias = tuple[str, str | int]
"""A possible address: a collection, and a field of its elements or the position of a key."""


class Ends(NamedTuple):
    """The nodes of a step; `None` where unknown.

    The step is in the lane of `actor`.  `receiver` gets the messages that it takes, and `sender`
    sends those that it adds.  They differ from the actor if that is, say, `by="the network"`.
    """

    actor: Value = None
    receiver: Value = None
    sender: Value = None


def element_slots(element: Element) -> dict[Slot, Value]:
    """Return the keys and fields of an element that may be addresses."""
    parts = [*enumerate(element.place.keys), *message_fields(element.value).items()]
    return {(element.place.collection, name): x for name, x in parts if is_identifier(x)}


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
        self.channels = _channels(transfers)
        self.evidence = [
            gather_evidence(module, threads, *each, self.channels)
            for each in zip(trace.steps, facts, changes, strict=True)
        ]
        for step, actor in zip(self.evidence, given or (), strict=False):
            step.declared = None if actor is None else Thread("", actor)
        for transfer in transfers:
            if transfer.is_taken:
                self.evidence[transfer.ended or 0].taken.append(transfer)
        acting = filter(None, (step.thread for step in self.evidence))
        self._sorts = {x.value.type_name for x in acting if isinstance(x.value, Atom)}
        self._transfers = [x for x in transfers if x.is_taken and x.sent]
        self._objects = {*self._communicating_objects()}
        self.names = self._objects | _declared_names(module)
        self._action_objects = _unanimous(
            (step.step.action, only_value(step.objects & self._objects))
            for step in self.evidence
            if step.objects or step.overwritten
        )
        self._keyed_actions = {
            x.step.action for x in self.evidence if any(key is not None for _, key in x.changed)
        }
        self._slot_tables = _unanimous(self._slot_votes())
        data = {table for slot, table in self._slot_tables if _DATA_KEY.fullmatch(str(slot[1]))}
        self._likely_tables = {*self._tables_of_objects(next(reversed(trace.states), ()))} - data
        self.tables = {*self._likely_tables}
        self.sender_slots: Collection[Slot] = ()
        self.recipient_slots: Collection[Slot] = ()
        self.aliases: Mapping[Value, Value] = {}
        self._field_owners: Mapping[str, Value] = {}
        self._keepers: Mapping[str, Value] = {}
        """The one node that keeps each table about the others, such as a leader's progress."""
        self._acting: set[Value] = set()
        self._event_parameters = _event_parameters(trace)
        self.ends: list[Ends] = []
        self._authors: dict[Element, Value] = {}
        """The node that has last added each element, up to the step that is being attributed."""
        for _ in range(_ROUNDS):
            self.ends.clear()
            self._authors.clear()
            for step, change in zip(self.evidence, changes, strict=True):
                ends = self._attribute(step)
                self.ends.append(ends)
                self._authors.update(dict.fromkeys(change.added, ends.actor))
            self._learn_addresses()
            self._learn_owners()
            self.aliases = self._find_aliases()

    # --- What the trace shows before any step is attributed.

    def _communicating_objects(self) -> Iterator[Value]:
        """Yield each object that alone changes at just one end of a message."""
        for transfer in self._transfers:
            pair = self.evidence[transfer.sent], self.evidence[transfer.ended or 0]
            for one, other in (pair, pair[::-1]):
                if one.only_object != other.only_object and one.only_object is not None:
                    yield one.only_object

    def _tables_of_objects(self, last: State) -> Iterator[str]:
        """Yield the fields that are likely to have an entry for each node, by name or by shape."""
        values = dict(zip(self._module.field_names(), last, strict=False))
        for step in self.evidence:
            receives = bool(self._transfers) or is_named_receipt(step.step.action)
            for table, key in step.changed:
                if key is None or table.partition(".")[0] in self._objects:
                    continue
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
            if actor not in self.names:
                return Ends(actor, actor, actor)
            receiver = self._receiving_node(step, actor)
            return Ends(actor, receiver, self._sender(step, receiver))
        actor = self._receiver(step) if step.taken else self._initiator(step)
        actor = self.aliases.get(actor, actor)
        return Ends(actor, actor, self._sender(step, actor))

    def _addressee(self, step: StepEvidence) -> Value:
        """Return the recipient that the message, or an argument, of a receiving step names."""
        named = (_named_recipient(x.element) for x in step.taken)
        return _first(only_value(named), envelopes.named_recipient(dict(step.step.arguments)))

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
        default = step.default_node
        addressee = self._addressee(step)
        senders = {self.ends[x.sent].sender for x in step.taken if x.sent}
        if addressee is not None:
            is_refuted = step.changes_entry_of(default) and not step.changes_entry_of(addressee)
            return _first(default, addressee) if is_refuted else addressee
        slots = {
            slot: value
            for transfer in step.taken
            for slot, value in element_slots(transfer.element).items()
            if self._may_be_recipient(slot)
        }
        # The entries that such a message changes when it changes any.
        entries = {Entry(table, slots[slot]) for slot, table in self._slot_tables if slot in slots}
        matching = {key for _, key in entries & step.changed}
        owners = step.keys(self.tables)
        flagged = only_value((step.members & {*slots.values()}) - senders)
        # A node of the sender's sort may be what the message is about, such as a suspect.
        other_sorts = self._sorts - {*map(_type, senders)}
        servers = {value for value in slots.values() if _type(value) in other_sorts}
        is_own = default in senders and flagged is None and self._takes_own(step, default)
        return _first(
            default if is_own or default in owners else None,
            only_value(matching & owners),
            only_value(owners),
            None if default in senders or self._is_from(step, default) else default,
            only_value({key for table, key in entries if table in self.tables} - senders),
            self._object(step),
            only_value(matching - senders),
            flagged,
            only_value(self.recipient(x.element, only_value(senders)) for x in step.taken),
            self._by_convention(step),
            None if step.changed else only_value(servers),  # a server that only answers
        )

    def _may_be_recipient(self, slot: Slot) -> bool:
        name = str(slot[1])
        return not (
            slot in self.sender_slots
            or DATA_NAME.fullmatch(name)
            or envelopes.SENDER.fullmatch(name)
        )

    def _object(self, step: StepEvidence) -> Value:
        """Return the named node whose object a step changes, or that its action is known for."""
        prefix = re.split(r"[._]", step.step.action or "")[0]
        return _first(
            only_value(step.objects & self._objects),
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
        shared = {entry for entry in step.overwritten if entry.key in {None, node}}
        shared |= {entry for entry in step.changed if is_named_receipt(step.step.action)}
        return not shared - step.counters

    def _initiator(self, step: StepEvidence) -> Value:
        """Return the node that takes a step which receives no message."""
        default = step.default_node
        arguments = dict(step.step.arguments)
        owners = step.keys(self.tables)
        single = only_value(step.objects & self._objects)
        origin = only_value(map(self._origin, step.sent))
        if (exchange := self.exchange(step)) is not None:
            return exchange[1]
        if default is not None:
            if (keeper := self._acting_keeper(step)) is not None:
                return keeper
            if step.changes_entry_of(default):
                return default
            if any(_named_recipient(element) == default for element in step.sent):
                return _first(origin, single, only_value(owners), default)
            is_unnamed = self._is_read_by_unnamed_node(step, default)
            return _first(single, None if is_unnamed else default)
        if not (arguments or step.sent) and any(key is None for _, key in step.changed):
            # A round for all elements of a sort may happen to change only one.
            owners = {owner for owner in owners if not isinstance(owner, Atom)}
        return _first(
            single,
            only_value(owners),
            origin,
            envelopes.named_sender(arguments) if step.sent else None,
            self._by_convention(step),
        )

    def _acting_keeper(self, step: StepEvidence) -> Value:
        """Return the node that keeps every table that a step changes, if it may take the step.

        `forget(follower)` is the leader's step.  A crash is not, nor is a step that sends a message
        in another node's name, or to the keeper alone.
        """
        keepers = {self._keepers.get(table) for table, key in step.changed if key is not None}
        if None in keepers or step.is_fault or is_named_crash(step.step.action):
            return None
        keeper = only_value(keepers)
        # Not `_origin`: a round without keepers may have learned the follower as the sender.
        sender = only_value(envelopes.named_sender(message_fields(x.value)) for x in step.sent)
        recipient = only_value(self.recipient(x, step.default_node) for x in step.sent)
        is_from_another = self.aliases.get(sender, sender) not in {None, keeper}
        return None if is_from_another or recipient == keeper else keeper

    def exchange(self, step: StepEvidence) -> tuple[Value, Value] | None:
        """Return the two ends of a step like `gossip(src, dst)`, which uses no network."""
        arguments = dict(step.step.arguments)
        pair = envelopes.named_sender(arguments), envelopes.named_recipient(arguments)
        is_direct = not (step.sent or step.taken or step.is_fault)
        changed = {key for table, key in step.overwritten if table in self.tables}
        return pair if is_direct and None not in pair and pair[1] in changed - {pair[0]} else None

    def _is_read_by_unnamed_node(self, step: StepEvidence, node: Value) -> bool:
        """Return whether a step only reads what `node` has sent, as `tm_receive(r)` does."""
        number = len(self.ends)
        changes = self._changes[number]
        touched = (x.place for x in (*changes.added, *changes.removed))
        if (
            not isinstance(node, Atom)
            or step.is_fault
            or any(node in place.keys for place in touched)
            or any(isinstance(x.value, Record) for x in changes.added)
        ):
            return False
        read = (x for x in self._facts[number].read_set if isinstance(x.value, Record))
        return {self._authors.get(Element(Location(x.field), x.value)) for x in read} == {node}

    def _by_convention(self, step: StepEvidence) -> Value:
        """Return a node by the weakest evidence: events, the action's name, and plain fields."""
        action, arguments = step.step.action or "", step.step.arguments
        is_fault = step.is_fault or is_named_drop(action)
        is_plain = not is_fault and step.step.action not in self._keyed_actions
        return _first(
            only_value(event.process for event in step.step.events or ()),
            *(value for name, value in arguments[:1] if name in self._event_parameters),
            self._fixed(action),
            self._object(step),
            only_value(self._field_owners.get(table) for table, _ in step.changed if is_plain),
        )

    def _sender(self, step: StepEvidence, actor: Value) -> Value:
        """Return the node that sends the messages of a step, which may change several nodes."""
        owners = {key for table, key in step.overwritten if table in self.tables}
        # An object that never acts alone is only the data of the node that changes it.
        objects = step.objects & self._acting
        owners = (owners | objects) - {None}
        owners = {self.aliases.get(owner, owner) for owner in owners}
        if owners <= {actor}:
            return actor
        named = only_value(self._origin(element) for element in step.sent)
        if named in owners:
            return named
        others = owners - {self.recipient(element, None) for element in step.sent}
        if step.declared is not None:  # It may keep a table about the other nodes.
            others &= self.names
        return only_value(others) if others else actor

    def _origin(self, element: Element) -> Value:
        """Return the sender that a message, or its place, is known to name."""
        slots = element_slots(element)
        link = self._link(element)
        return _first(
            envelopes.named_sender(message_fields(element.value)),
            only_value(slots[slot] for slot in slots if slot in self.sender_slots),
            link and link[0],
        )

    def recipient(self, element: Element, sender: Value) -> Value:
        """Return the node to which a message is addressed, or `None` if that is not evident."""
        slots = element_slots(element)
        keys, link = element.place.keys, self._link(element)
        is_inbox = len(keys) == 1 and (element.place.collection, 0) not in self.sender_slots
        node = _first(
            _named_recipient(element),
            only_value(slots[slot] for slot in slots if slot in self.recipient_slots),
            link and link[0 if link[1] == sender else 1],
            keys[0] if is_inbox and _type(keys[0]) in self._sorts and keys[0] != sender else None,
        )
        return self.aliases.get(node, node)

    def _link(self, element: Element) -> tuple[Value, Value] | None:
        """Return the sender and recipient by convention, for a place with two keys of one type."""
        match element.place.keys:
            case (first, second) if is_identifier(first) and _type(first) == _type(second):
                is_reversed = _INBOX.search(element.place.collection) is not None
                return (second, first) if is_reversed else (first, second)
            case _:
                return None

    # --- What a round shows.

    def _learn_addresses(self) -> None:
        """Find the parts of messages that always equal their sender, or their receiver."""
        steps = zip(self.evidence, self.ends, strict=True)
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
        self.recipient_slots = {*filter(self._may_be_recipient, agreeing)}

    def _learn_owners(self) -> None:
        """Find the tables in which each node changes its own entry, and the fields of one node."""
        steps = [*zip(self.evidence, self.ends, strict=True)]
        owned = [
            (table, (table, ends.actor) in step.changed)
            for step, ends in steps
            if ends.actor is not None and ends.actor not in self.names
            for table, key in step.overwritten
            if key is not None and table.partition(".")[0] not in self._objects
        ]
        self._keepers = _unanimous(self._keeper_votes())
        self._acting = self._objects & {ends.actor for ends in self.ends}
        refuted = {table for table, _ in owned} - {table for table, is_own in owned if is_own}
        self.tables = (self._likely_tables - refuted) | {*_unanimous(owned)}
        self._field_owners = _unanimous(
            (entry.table, ends.actor)
            for step, ends in steps
            if ends.actor is not None
            for entry in step.changed
            if entry.key is None
            # A counter may bound the model, and the elements of a sort share their plain fields.
            and (step.taken or not (entry in step.counters or isinstance(ends.actor, Atom)))
        )

    def _keeper_votes(self) -> Iterator[tuple[str, Value]]:
        """Yield a table and the node that overwrites a sender's entry in it, or `None` as a veto.

        A table has no keeper if a receiver changes its own entry, or if the sending step has
        changed the same entry.  Without the second veto, the next round would give the sending step
        to the keeper and so lose this vote, and the rounds would alternate.
        """
        for step, ends in zip(self.evidence, self.ends, strict=True):
            for transfer, entry in product(step.taken, step.overwritten):
                is_senders = entry.key is not None and entry.key == self.ends[transfer.sent].sender
                if is_senders or entry.key == ends.receiver:
                    is_vetoed = (
                        Entry(entry.table, ends.receiver) in step.changed
                        or entry in self.evidence[transfer.sent].changed
                    )
                    yield entry.table, None if is_vetoed else ends.receiver

    def _find_aliases(self) -> dict[Value, Value]:
        """Map addresses and objects to the one name under which they always receive."""
        pairs: set[tuple[Value, Value]] = set()
        for step in (step for step in self.evidence if step.taken):
            declared = step.declared and step.declared.value
            single = only_value(step.objects & self._objects)
            name = declared if declared in self.names else single
            if name is not None and not step.keys(self.tables):
                pairs |= {(self._addressee(step), name), (single, name)}
        keys = {key for step in self.evidence for key in step.keys(self.tables)}
        names = _unanimous((other, name) for other, name in pairs if other is not None)
        # A name that receives for several addresses is the network, or an observer.
        addresses = _unanimous((y, x) for x, y in pairs if x is not None and x not in self._objects)
        hosts = {name for name in addresses if not _NETWORK.search(str(name))}
        return {
            other: name
            for other, name in names.items()
            if other not in keys and (other in self._objects or name in hosts)
        }


def _channels(transfers: Iterable[Transfer]) -> set[str]:
    """Return the collections from which a step takes what another added, or with addresses."""
    return {
        x.element.place.collection
        for x in transfers
        if (x.is_taken and x.sent and not (x.stays and x.element.place.keys))
        or _named_recipient(x.element) is not None
    }


def _named_recipient(element: Element) -> Value:
    return envelopes.named_recipient(message_fields(element.value))


def _declared_names(module: Module) -> set[Value]:
    """Return the names that `by=` gives, and those of the processes with one instance."""
    unique = (process.name for process in module.processes if process.parameter is None)
    return {*(action.actor for action in module.actions), *unique} - {None}  # pyright: ignore[reportReturnType]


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
