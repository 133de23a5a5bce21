"""The lanes of a sequence diagram: their participants, order and fault labels."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from modelcheck.ir.types import SetType, SortType
from modelcheck.ir.values import Atom, Value
from modelcheck.report.diagrams.transfers import is_named_drop
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.threads import Thread, Threads
from modelcheck.semantics.trace import Binding, Step, Trace, process_name
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.ir.processes import Instance


_FAULT_LABELS: Final = {"crashed": "crashed", "traitors": "traitor"}
"""Maps the name of a set field, in the spec or a component, to the label of its members."""

MAX_THREADS: Final = 8
"""Up to this many threads get a lane even if idle, and a column in the state table."""

OTHERS: Final = "others"
"""The heading of the lane for the steps without an actor."""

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
    down: tuple[int, ...] = ()
    """The steps after which it is crashed."""


def trace_participants(
    module: Module,
    trace: Trace,
    threads: Threads,
    plain_nodes: Sequence[Atom],
    involved: Sequence[Atom | None],
    named: Sequence[Value],
) -> tuple[Atom, ...]:
    """Return all elements of the sorts that act or can be faulty, then the sortless processes.

    Those are the instances of `@process`, the `plain_nodes`, the processes of events and in
    `named`, and lastly the others that are `involved` in a step or a message.
    """
    recorded = {process_lane(event.process) for step in trace.steps for event in step.events or ()}
    recorded.update(map(process_lane, named))
    actors = [
        *(instance_lane(threads, instance) for instance in module.instances(trace.steps[0].state)),
        *plain_nodes,
        *sorted(recorded, key=lambda lane: (len(lane.name), lane.name)),
        *filter(None, involved),
    ]
    names = {actor.type_name for actor in actors}
    names |= {sort.name for _, _, sort in fault_fields(module)}
    sorts = [named.type for named in module.named if isinstance(named.type, SortType)]
    elements = [element for sort in sorts if sort.name in names for element in enumerate_type(sort)]
    atoms = [element for element in elements if isinstance(element, Atom)]
    return tuple(dict.fromkeys((*atoms, *actors)))


def instance_lane(threads: Threads, instance: Instance) -> Atom:
    """Return the participant for an instance of a process."""
    return thread_lane(threads, Thread(instance.process.name, instance.identifier))


def thread_lane(threads: Threads, thread: Thread) -> Atom:
    """Return the participant for a thread: its value, if that is an atom and names it."""
    name, value = threads.format(thread), thread.value
    return value if isinstance(value, Atom) and value.name == name else Atom(NO_SORT, name, 0)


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
    faults = _fault_steps(module, trace)
    process_lanes = tuple(
        Lane(
            participant.name,
            participant.type_name,
            ", ".join(name for name, value in binding if value == participant),
            tuple((label, steps[0]) for label, steps in faults[participant].items()),
            tuple(faults[participant].get("crashed", ())),
        )
        for participant in participants
    )
    rest = Lane(OTHERS if process_lanes else "steps", None, "", ())
    return (*process_lanes, rest) if None in actors[1:] else process_lanes


def lane_hint(module: Module, trace: Trace, actors: Sequence[Atom | None]) -> str:
    """Return a line that says how to give a lane to the steps without one; "" if all have one.

    A fault or a drop needs none.
    """
    steps = zip(trace.steps, actors, strict=True)
    names = [
        *dict.fromkeys(
            step.action
            for step, actor in steps
            if step.action is not None
            and actor is None
            and not module.action(step.action).fault
            and not is_named_drop(step.action)
        )
    ]
    if not names or trace.depth <= 1:
        return ""
    if not any(actors):
        return 'No step names its process. For lanes and messages, use @action(by="...").'
    listed = ", ".join(names)
    return f'No lane for {listed}. To name who takes a step, use @action(by="...").'


def _fault_steps(module: Module, trace: Trace) -> defaultdict[Value, dict[str, list[int]]]:
    """Return the steps after which each process has each fault label."""
    faults: defaultdict[Value, dict[str, list[int]]] = defaultdict(dict)
    for index, label, _ in fault_fields(module):
        for number, state in enumerate(trace.states):
            members = state[index]
            for process in members if isinstance(members, frozenset) else ():
                faults[process].setdefault(label, []).append(number)
    return faults


def fault_fields(module: Module) -> Iterator[tuple[int, str, SortType]]:
    """Yield the index, label and element sort of each field that records faulty processes."""
    for index, field in enumerate(module.fields):
        label = _FAULT_LABELS.get(field.name.rpartition(".")[2])
        match field.type:
            case SetType(SortType() as sort) if label is not None:
                yield index, label, sort
            case _:
                pass
