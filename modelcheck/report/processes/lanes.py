"""Lanes of a sequence diagram: one per process, plus one for steps without an actor."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.ir.types import SetType, SortType
from modelcheck.ir.values import Atom, Value, sorted_canonically
from modelcheck.semantics.events import process_name
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.threads import plain_values

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Action, Module
    from modelcheck.semantics.threads import Threads
    from modelcheck.semantics.trace import Binding, Step, Trace

_FAULT_LABELS: Final = {"crashed": "crashed", "traitors": "traitor"}
"""Maps the name of a set field, in the spec or a component, to the label of its members."""

MAX_THREADS: Final = 8
"""Up to this many threads get a lane even if idle, and a column in the state table."""

ONE_LANE_HINT: Final = 'No step names its process. For lanes and messages, use @action(by="...").'

NO_SORT: Final = ""
"""The sort name of actors that are declared by name only."""


@dataclass(frozen=True, slots=True)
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
    recorded = {process_lane(each.process) for step in trace.steps for each in step.events or ()}
    recorded.update(map(process_lane, named))
    actors = [
        *_thread_lanes(module, trace, actors, threads),
        *sorted(recorded, key=lambda each: (len(each.name), each.name)),
        *actors,
    ]
    names = {each.type_name for each in actors if each is not None}
    names |= {sort.name for _, _, sort in fault_fields(module)}
    sorts = [each.type for each in module.named if isinstance(each.type, SortType)]
    elements = [each for sort in sorts if sort.name in names for each in enumerate_type(sort)]
    others = [each for each in actors if each is not None and each not in elements]
    others += [each for step in trace.steps if (each := external_sender(module, step)) is not None]
    atoms = [each for each in elements if isinstance(each, Atom)]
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
        if parameter is not None and parameter.name in acting:
            values = acting[parameter.name].union(plain_values(parameter, MAX_THREADS))
            for each in sorted_canonically(values):
                yield thread_lane(threads, action, ((parameter.name, each),))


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
            each.name,
            each.type_name,
            ", ".join(name for name, value in binding if value == each),
            tuple((label, step) for process, label, step in marks if process == each),
        )
        for each in participants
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
                yield from ((each, label, number) for each in members - seen)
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
