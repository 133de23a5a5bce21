"""Lanes of a sequence diagram: one per process, plus one for steps without an actor."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.ir.types import SetType, SortType
from modelcheck.ir.values import Atom, Value
from modelcheck.semantics.interpreter.domains import enumerate_type

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import Binding, Step, Trace

_FAULT_LABELS: Final = {"crashed": "crashed", "traitors": "traitor"}
"""The fields, of the spec or of a component, whose members are marked, and as what."""


NO_SORT: Final = ""
"""The sort of those that have none, but a name."""


@dataclass(frozen=True, slots=True)
class Lane:
    """A process; `alias` is its name in the claim, `marks` say from which step on it is what.

    The lane without a sort has the steps of no process in particular.
    """

    name: str
    sort: str | None
    alias: str
    marks: tuple[tuple[str, int], ...]


def processes(module: Module, trace: Trace, acting: Sequence[Atom | None]) -> tuple[Atom, ...]:
    """Give every element of the sorts of which one is `acting`, or may be marked.

    After them come those that act or are heard in `trace`, and have no sort.
    """
    names = {each.type_name for each in acting if each is not None}
    names |= {sort.name for _, _, sort in fault_fields(module)}
    sorts = [each.type for each in module.named if isinstance(each.type, SortType)]
    elements = [each for sort in sorts if sort.name in names for each in enumerate_type(sort)]
    others = [each for each in acting if each is not None and each.type_name == NO_SORT]
    others += [each for step in trace.steps if (each := external_sender(module, step)) is not None]
    found = [each for each in elements if isinstance(each, Atom)]
    return (*found, *dict.fromkeys(others))


def external_sender(module: Module, step: Step) -> Atom | None:
    """Give whom a step hears that has no sort."""
    hears = None if step.action is None else module.action(step.action).hears
    return None if hears is None else Atom(NO_SORT, hears, 0)


def lanes(
    module: Module,
    trace: Trace,
    acting: Sequence[Atom | None],
    among: Sequence[Atom],
    binding: Binding,
) -> tuple[Lane, ...]:
    """Give the lanes of `among`, and after them that of nobody if it has a step."""
    marks = list(_fault_labels(module, trace))
    found = tuple(
        Lane(
            each.name,
            each.type_name,
            ", ".join(name for name, value in binding if value == each),
            tuple((word, step) for who, word, step in marks if who == each),
        )
        for each in among
    )
    rest = Lane("others" if found else "steps", None, "", ())
    return (*found, rest) if None in acting[1:] else found


def _fault_labels(module: Module, trace: Trace) -> Iterator[tuple[Value, str, int]]:
    """Give who is marked as what, and since which step."""
    for place, word, _ in fault_fields(module):
        known: set[Value] = set()
        for number, step in enumerate(trace.steps):
            members = None if step.state is None else step.state[place]
            if isinstance(members, frozenset):
                yield from ((each, word, number) for each in members - known)
                known |= members


def fault_fields(module: Module) -> Iterator[tuple[int, str, SortType]]:
    """Give the numbers of the fields whose members are marked, as what, and of which sort."""
    for place, field in enumerate(module.fields):
        word = _FAULT_LABELS.get(field.name.rpartition(".")[2])
        match field.type:
            case SetType(SortType() as sort) if word is not None:
                yield place, word, sort
            case _:
                pass
