"""The lanes of a sequence diagram, and the process that takes each step."""

from __future__ import annotations

from collections import Counter
from functools import cache, partial
from typing import TYPE_CHECKING, Final

from modelcheck.ir.expr import Compare, Constant, Relation, SetLiteral
from modelcheck.ir.traversal import Node, children
from modelcheck.ir.types import SetType, SortType
from modelcheck.ir.values import Atom, Record, Value, sorted_canonically
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.threads import Thread, Threads, plain_values
from modelcheck.semantics.trace import Binding, Step, Trace, process_name
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.ir.module import Action, Module
    from modelcheck.ir.processes import Instance
    from modelcheck.report.processes.locations import StateItem
    from modelcheck.report.processes.step_facts import StepFacts


_FAULT_LABELS: Final = {"crashed": "crashed", "traitors": "traitor"}
"""Maps the name of a set field, in the spec or a component, to the label of its members."""

MAX_THREADS: Final = 8
"""Up to this many threads get a lane even if idle, and a column in the state table."""

ONE_LANE_HINT: Final = 'No step names its process. For lanes and messages, use @action(by="...").'

NO_SORT: Final = ""
"""The sort name of actors that are declared by name only."""


@frozen(slots=True)
class Lane:
    """A process, its `alias` in the claim, and its fault labels with their first steps (`marks`).

    The lane whose `sort` is `None` has the steps without an actor.
    """

    name: str
    sort: str | None
    alias: str
    marks: tuple[tuple[str, int], ...]


def trace_participants(
    module: Module,
    trace: Trace,
    actors: Sequence[Atom | None],
    threads: Threads,
    named: Sequence[Value] = (),
) -> tuple[Atom, ...]:
    """Return all elements of the sorts that act or can be faulty, then the sortless processes.

    The processes of events and those in `named` count as actors, as do the threads of a small type
    of which some thread acts.
    """
    recorded = {process_lane(event.process) for step in trace.steps for event in step.events or ()}
    recorded.update(map(process_lane, named))
    actors = [
        *(instance_lane(threads, instance) for instance in module.instances(trace.steps[0].state)),
        *_thread_lanes(module, trace, actors, threads),
        *sorted(recorded, key=lambda lane: (len(lane.name), lane.name)),
        *actors,
    ]
    names = {actor.type_name for actor in actors if actor is not None}
    names |= {sort.name for _, _, sort in fault_fields(module)}
    sorts = [named.type for named in module.named if isinstance(named.type, SortType)]
    elements = [element for sort in sorts if sort.name in names for element in enumerate_type(sort)]
    others = [actor for actor in actors if actor is not None and actor not in elements]
    others += [
        sender for step in trace.steps if (sender := external_sender(module, step)) is not None
    ]
    atoms = [element for element in elements if isinstance(element, Atom)]
    return (*atoms, *dict.fromkeys(others))


def _thread_lanes(
    module: Module, trace: Trace, actors: Sequence[Atom | None], threads: Threads
) -> Iterator[Atom | None]:
    """Yield the threads in the order of their actions, and then of their values."""
    acting: dict[str, set[Value]] = {}
    for step, actor in zip(trace.steps, actors, strict=True):
        action = None if step.action is None else module.action(step.action)
        parameter = action and threads.parameter(action)
        if action and parameter and actor and actor == thread_lane(threads, action, step.arguments):
            acting.setdefault(parameter.name, set()).add(dict(step.arguments)[parameter.name])
    for action in module.actions:
        parameter = threads.parameter(action)
        if (
            parameter is not None
            and parameter.name in acting
            and not module.acting_instance(action.name)
        ):
            values = acting[parameter.name].union(plain_values(parameter, MAX_THREADS))
            for value in sorted_canonically(values):
                yield thread_lane(threads, action, ((parameter.name, value),))


def instance_lane(threads: Threads, instance: Instance) -> Atom:
    """Return the participant for an instance of a process: its identifier, if that names it."""
    identifier = instance.identifier
    name = threads.format(Thread(instance.process.name, identifier))
    is_named = isinstance(identifier, Atom) and identifier.name == name
    return process_lane(identifier) if is_named else Atom(NO_SORT, name, 0)


def thread_lane(threads: Threads, action: Action, arguments: Binding) -> Atom | None:
    """Return the participant for the thread that takes a step, if it has one."""
    name, parameter = threads.name(action, arguments), threads.parameter(action)
    value = parameter and dict(arguments).get(parameter.name)
    return value if isinstance(value, Atom) else None if name is None else Atom(NO_SORT, name, 0)


def process_lane(process: Value) -> Atom:
    """Return the participant for the process of an event, which need not be a sort element."""
    return process if isinstance(process, Atom) else Atom(NO_SORT, process_name(process), 0)


def external_sender(module: Module, step: Step) -> Atom | None:
    """Return the named external process from which `step` receives, if any."""
    hears = None if step.action is None else module.action(step.action).hears
    return None if hears is None else Atom(NO_SORT, hears, 0)


def build_lanes(
    module: Module,
    trace: Trace,
    actors: Sequence[Atom | None],
    participants: Sequence[Atom],
    binding: Binding,
) -> tuple[Lane, ...]:
    """Return a lane per participant, plus a last one if some step has no actor."""
    marks = list(_fault_labels(module, trace))
    process_lanes = tuple(
        Lane(
            participant.name,
            participant.type_name,
            ", ".join(name for name, value in binding if value == participant),
            tuple((label, step) for process, label, step in marks if process == participant),
        )
        for participant in participants
    )
    rest = Lane("others" if process_lanes else "steps", None, "", ())
    return (*process_lanes, rest) if None in actors[1:] else process_lanes


def _fault_labels(module: Module, trace: Trace) -> Iterator[tuple[Value, str, int]]:
    """Yield each faulty process, its label, and the step at which it became faulty."""
    for index, label, _ in fault_fields(module):
        seen: set[Value] = set()
        for number, step in enumerate(trace.steps):
            members = None if step.state is None else step.state[index]
            if isinstance(members, frozenset):
                yield from ((process, label, number) for process in members - seen)
                seen |= members


def fault_fields(module: Module) -> Iterator[tuple[int, str, SortType]]:
    """Yield the index, label and element sort of each field that records faulty processes."""
    for index, field in enumerate(module.fields):
        label = _FAULT_LABELS.get(field.name.rpartition(".")[2])
        match field.type:
            case SetType(SortType() as sort) if label is not None:
                yield index, label, sort
            case _:
                pass


def infer_actors(
    module: Module, trace: Trace, facts: Sequence[StepFacts], threads: Threads
) -> tuple[Atom | None, ...]:
    """Return the process that takes each step, or `None` for a step without one.

    If no parameter names the actor, it is the only sort element that the body mentions, or else the
    receiver of a message among the arguments, or else the process of its events, or else its first
    argument if that is a process of a history or a thread. An actor declared by name is an element
    of `NO_SORT`, as is a thread that is an integer or a string.
    """
    actors: list[Atom | None] = []
    senders: dict[StateItem, Atom | None] = {}
    items: Counter[StateItem] = Counter()
    process_parameters = _process_parameters(trace)
    declared = cache(partial(fixed_actor, module))
    for step, fact in zip(trace.steps, facts, strict=True):
        actor = None
        if instance := module.acting_instance(step.action, step.arguments) or fact.victim:
            actor = instance_lane(threads, instance)
        elif step.action is not None:
            action = module.action(step.action)
            value = action.acting_value(step.arguments)
            thread = thread_lane(threads, action, step.arguments)
            actor = declared(step.action) or (value if isinstance(value, Atom) else None)
            if actor is not None and actor.type_name != NO_SORT:
                actor = None if _is_implicit_receiver_step(module, fact, actor, senders) else actor
            elif actor is None and value is not None:
                actor = thread
            elif actor is None:
                actor = _message_receiver(module, step, items, senders)
            if actor is None:
                named = (value for name, value in step.arguments[:1] if name in process_parameters)
                actor = _event_process(step) or next(map(process_lane, named), None)
                actor = actor or (thread if value is None else None)
        actors.append(actor)
        added, removed = fact.item_changes
        senders |= dict.fromkeys(added, actor)
        items.update(added)
        items.subtract(removed)
    return tuple(actors)


def _event_process(step: Step) -> Atom | None:
    """Return the process of the step's events, if they all have the same one."""
    processes = {process_lane(event.process) for event in step.events or ()}
    return processes.pop() if len(processes) == 1 else None


def _process_parameters(trace: Trace) -> set[str]:
    """Return the names of first parameters that always have the process of their step's events.

    An `int` or a `str` may be anything, so only the name tells that `crash(p)` is taken by `p`.
    """
    matches: dict[str, bool] = {}
    for step in trace.steps:
        if step.events and step.arguments and not isinstance(step.arguments[0][1], Atom):
            name, value = step.arguments[0]
            is_process = any(event.process == value for event in step.events)
            matches[name] = matches.get(name, True) and is_process
    return {name for name, is_process in matches.items() if is_process}


def fixed_actor(module: Module, name: str) -> Atom | None:
    """Return the process that takes every step of the action `name`, if there is one."""
    action = module.action(name)
    if action.actor is not None:
        return Atom(NO_SORT, action.actor, 0)
    if action.by is not None or not module.has_bodies:
        return None
    named = {
        element for statement in action.function.body for element in _mentioned_elements(statement)
    }
    return named.pop() if len(named) == 1 else None


def _message_receiver(
    module: Module, step: Step, items: Counter[StateItem], senders: Mapping[StateItem, Atom | None]
) -> Atom | None:
    """Return the only process, other than its sender, that a message among the arguments names.

    `items` are those of the state before, and `senders` has who sent each. A fault step
    receives nothing.
    """
    if step.action is None or module.action(step.action).fault:
        return None
    process_sorts = {
        parameter.type.name
        for action in module.actions
        for parameter in action.function.parameters
        if parameter.name == action.by and isinstance(parameter.type, SortType)
    }
    arguments = [value for _, value in step.arguments]
    named = {
        value
        for item, sender in senders.items()
        if isinstance(item.value, Record) and item.value in arguments and items[item] > 0
        for value in item.value.values
        if isinstance(value, Atom) and value.type_name in process_sorts and value != sender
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


def _is_implicit_receiver_step(
    module: Module, facts: StepFacts, actor: Atom, senders: Mapping[StateItem, Atom | None]
) -> bool:
    """Return whether the step belongs to an implicit process that receives from `actor`.

    Such a step reads only records sent by `actor`, changes none of its state, and sends no record,
    as when a coordinator learns that `actor` has prepared. A crash is always the actor's own step.
    """
    (added, removed), (written, replaced) = facts.item_changes, facts.entry_changes
    marked = {module.fields[index].name for index, _, _ in fault_fields(module)}
    changed = (*added, *removed, *written, *replaced)
    if any(actor in item.path or item.field in marked for item in changed):
        return False
    if any(isinstance(item.value, Record) for item in (*added, *written)):
        return False
    records_read = [item for item in facts.read_set if isinstance(item.value, Record)]
    return bool(records_read) and all(senders.get(item) == actor for item in records_read)
