"""Name the nodes that are plain integers and strings, and tell client 0 from server 0.

Steps are of one *role* if they share a parameter's name, a field that they change at their own key,
or a kind of message that they receive.  Roles are then merged, unless the spec's own words keep
them apart: the classes of their objects, or parameters such as `client` and `server`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import Atom, MapValue, Record, Text, Value, canonical_key
from modelcheck.report.diagrams import lanes
from modelcheck.report.diagrams.envelopes import is_identifier, message_kind
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.threads import Thread, Threads, plain_values
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from modelcheck.ir.module import Module
    from modelcheck.report.diagrams.actors import ActorInference
    from modelcheck.report.diagrams.changes import Element
    from modelcheck.report.diagrams.evidence import StepEvidence
    from modelcheck.semantics.trace import Trace

_NODE: Final = "node "
_CLIENTS: Final = frozenset({"client ", "client_id ", "user ", "producer ", "writer "})
"""The kinds of thread that send to another role, and not to each other."""
_ANY_NODE: Final = re.compile(r"\w+=|(node|peer|proc|name|addr|sender|source|receiver|target)\w* ")
"""The kinds of thread whose parameter does not name a role."""


@dataclass(eq=False, slots=True)
class _Role:
    """`traits` are what its steps have in common, and `kinds` their kinds of thread.

    `callers` has the kinds of the threads whose messages it takes.
    """

    traits: set[Hashable]
    kinds: list[str]
    values: set[Value]
    classes: set[str] = field(default_factory=set[str])
    callers: set[str] = field(default_factory=set[str])

    @property
    def word(self) -> str | None:
        """The kind that names the role, if any does."""
        return next((kind for kind in self.kinds if not _ANY_NODE.fullmatch(kind)), None)


class NodeNames:
    """Gives each node of a trace its participant.

    `columns` has the names of the nodes by key, for each field with an entry for each node.
    """

    def __init__(
        self, module: Module, trace: Trace, threads: Threads, inference: ActorInference
    ) -> None:
        self._module, self._threads, self._inference = module, threads, inference
        last = zip(module.field_names(), trace.states[-1] if trace.states else (), strict=False)
        self._entries = {name: _entries(value) for name, value in last}
        acting = {x.actor.type_name for x in inference.ends if isinstance(x.actor, Atom)}
        types = (x.type for x in module.named if getattr(x.type, "name", "") in acting)
        atoms = (x for type_ in types for x in enumerate_type(type_) if isinstance(x, Atom))
        recorded = (event.process for step in trace.steps for event in step.events or ())
        self._named: dict[Value, Atom] = {x: lanes.process_lane(x) for x in recorded}
        """The lanes that `by="name"` shares with an event's process, or a node of that name."""
        self._named |= {atom.name: atom for atom in atoms}
        self._roles: list[_Role] = []
        for step, ends in zip(inference.evidence, inference.ends, strict=True):
            for node in {*ends} - {None} - inference.names:
                if not isinstance(node, Atom):
                    self._add_step(step, node, is_receiver=node == ends.receiver)
        self._kinds = self._role_kinds()
        self.columns = {
            table: {key: threads.format(Thread(kind, key)) for key in entries}
            for role, kind in self._kinds.items()
            for table, entries in self._entries.items()
            if table in role.traits and 0 < len(entries) <= lanes.MAX_THREADS
        }

    def _traits(self, step: StepEvidence, node: Value, *, is_receiver: bool) -> set[Hashable]:
        inboxes = (x.element.place.field for x in step.taken if x.element.place.keys == (node,))
        traits: set[Hashable] = {table for table, key in step.changed if key == node}
        traits.update({*inboxes} - self._inference.names)
        traits.update(_message_trait(x.element) for x in step.taken if is_receiver)
        thread = _own_thread(step, node)
        if thread is not None:
            traits.add(("kind", thread.kind))
        return traits or {("action", step.step.action)}

    def _add_step(self, step: StepEvidence, node: Value, *, is_receiver: bool) -> None:
        thread = _own_thread(step, node)
        role = _Role(self._traits(step, node, is_receiver=is_receiver), [], {node})
        for other in [other for other in self._roles if other.traits & role.traits]:
            self._roles.remove(other)
            role.traits |= other.traits
            role.values |= other.values
            role.classes |= other.classes
            role.kinds += other.kinds
            role.callers |= other.callers
        if thread is not None and thread.kind not in role.kinds:
            role.kinds.append(thread.kind)
        for table in self._inference.tables & {table for table, key in step.changed if key == node}:
            entries = self._entries.get(table, {})
            role.values.update(entries if len(entries) <= lanes.MAX_THREADS else ())
            role.classes.update(x.type_name for x in entries.values() if isinstance(x, Record))
        senders = (self._inference.evidence[transfer.sent].default for transfer in step.taken)
        role.callers.update(sender.kind for sender in filter(None, senders))
        self._roles.append(role)

    def _role_kinds(self) -> dict[_Role, str]:
        """Return the prefix of the names of each role's nodes."""
        distinct = [role for role in self._roles if role.word or role.classes]
        plain = (kind for role in self._roles for kind in role.kinds if _ANY_NODE.fullmatch(kind))
        common = _NODE if self._inference.channels else next(plain, _NODE)
        kinds = {
            role: role.word or (f"{min(role.classes)} " if len(distinct) > 1 else common)
            for role in distinct
        }
        for role in self._roles:
            clients = role.callers & _CLIENTS
            hosts = [x for x in distinct if role.values <= x.values and x.word not in clients]
            kinds.setdefault(role, kinds[hosts[0]] if len(hosts) == 1 else common)
        return kinds

    def of_step(self, step: StepEvidence, node: Value, *, is_receiver: bool = False) -> Atom | None:
        """Return the participant for a node that has a part in `step`."""
        thread = _own_thread(step, node)
        # Without messages, `p` and `c` are as likely a producer and a consumer as the same node.
        if thread is not None and (step.declared or not self._inference.channels):
            return lanes.thread_lane(self._threads, thread)
        return self._participant(node, self._traits(step, node, is_receiver=is_receiver))

    def of_recipient(self, element: Element, node: Value) -> Atom | None:
        """Return the participant to which a message is addressed, unless that is ambiguous."""
        return self._participant(node, {_message_trait(element), element.place.field})

    def _participant(self, node: Value, traits: set[Hashable]) -> Atom | None:
        if node is None or isinstance(node, Atom):
            return node
        if node in self._inference.names:
            return self._named.get(node) or Atom(lanes.NO_SORT, escape_controls(str(node)), 0)
        roles = [role for role in self._roles if role.traits & traits]
        roles = roles or self._roles
        named = {lanes.thread_lane(self._threads, Thread(self._kinds[x], node)) for x in roles}
        return named.pop() if len(named) == 1 else None

    def plain_nodes(self) -> Iterator[Atom]:
        """Yield the threads and nodes in the order of their actions and values, idle ones too."""
        declared: dict[str, set[Value]] = {}
        for action in self._module.actions:
            parameter = self._threads.parameter(action)
            if parameter is not None and not self._module.acting_instance(action.name):
                values = declared.setdefault(self._threads.kind(parameter), set())
                values.update(plain_values(parameter, lanes.MAX_THREADS))
        nodes: set[Thread] = set()
        for step, ends in zip(self._inference.evidence, self._inference.ends, strict=True):
            thread = _own_thread(step, ends.actor)
            if thread is not None and thread.kind in declared:
                values = {thread.value, *declared[thread.kind]}
                nodes.update(Thread(self._kind_of(step, thread), value) for value in values)
        for role, kind in self._kinds.items():
            if self._inference.channels or role.classes:
                nodes.update(Thread(kind, value) for value in role.values)
        order = [*declared, *self._kinds.values()]
        for node in sorted(nodes, key=lambda x: (order.index(x.kind), canonical_key(x.value))):
            yield lanes.thread_lane(self._threads, node)

    def _kind_of(self, step: StepEvidence, thread: Thread) -> str:
        if step.declared or not self._inference.channels:
            return thread.kind
        return next((k for x, k in self._kinds.items() if thread.kind in x.kinds), thread.kind)


def _own_thread(step: StepEvidence, node: Value) -> Thread | None:
    """Return the thread that a step's declaration or parameter names, if that is `node`."""
    thread = step.thread
    return thread if thread is not None and thread.kind and thread.value == node else None


def _message_trait(element: Element) -> Hashable:
    return "message", element.place.collection, message_kind(element.value)


def _entries(value: Value) -> dict[Value, Value]:
    if isinstance(value, MapValue):
        return dict(value.items) if all(map(is_identifier, value)) else {}
    is_list = isinstance(value, tuple) and not isinstance(value, Text)
    return dict(enumerate(value)) if is_list else {}  # pyright: ignore[reportArgumentType]
