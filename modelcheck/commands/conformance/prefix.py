"""Build the view of the last steps that explain a log, followed by the blamed event."""

from __future__ import annotations

from dataclasses import replace
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from modelcheck.explicit.conformance.blame.prober import event_elements
from modelcheck.explicit.conformance.blame.window import Projection
from modelcheck.ir.module import Action, Field, Module, Typed
from modelcheck.ir.opaque import NO_BODY, OPAQUE
from modelcheck.ir.stmt import Function
from modelcheck.ir.types import EnumType, TypeDeclaration
from modelcheck.ir.values import Atom
from modelcheck.report.html.trace_view import TraceContext, build_trace_view
from modelcheck.report.processes.lanes import NO_SORT
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.explicit.conformance.blame.diagnosis import Diagnosis
    from modelcheck.explicit.conformance.blame.investigation import Investigation
    from modelcheck.explicit.model import ModelState
    from modelcheck.logs.events import LogEvent
    from modelcheck.report.html.view_model import CellPosition, StepView, TraceView
    from modelcheck.report.results.divergence import Divergence
    from modelcheck.source.span import SourceFile

_MAX_STEPS: Final = 16


class _Row(NamedTuple):
    """A step to show.  `event` is `None` if it is hidden, and `action` if it only observes."""

    event: LogEvent | None
    action: int | None
    arguments: tuple[object, ...]
    choices: tuple[object, ...]
    state: ModelState


def explained_prefix(
    case: Investigation, divergence: Divergence, sources: Mapping[str, SourceFile]
) -> TraceView:
    """Return the steps that lead to the blamed event.  Cost: replays the trace once more."""
    count, blamed = case.shortest_prefix(_MAX_STEPS)
    omitted = max(0, count - 1 - _MAX_STEPS)
    rows, model = _last_rows(case, blamed, omitted, count), case.prober.model
    projection = Projection(case.show, event_elements(blamed.event))
    views = [model.view(each.state) for each in rows]
    fields = model.signature.fields or tuple(getattr(views[0], "__dict__", ()))
    columns = [projection.values([_read(each, name) for each in views]) for name in fields]
    steps = [Step(None, (), (), tuple(each[0] for each in columns))]
    for number, row in enumerate(rows[1:], 1):
        info = None if row.action is None else model.signature.actions[row.action]
        names = () if info is None else info.parameters
        steps.append(
            Step(
                f"sees {row.event and row.event.name}" if info is None else info.name,
                tuple(zip(names, map(projection.value, row.arguments), strict=False)),
                () if case.module is None else tuple(map(projection.value, row.choices)),
                tuple(each[number] for each in columns),
            )
        )
    elements = {each.name: each for sort in projection.small_sorts.values() for each in sort}
    processes = {
        name: elements.get(name, Atom(NO_SORT, f"process {name}" if name.isdecimal() else name, 0))
        for each in (*(row.event for row in rows), *(e.event for e in case.blame.waiting))
        if each is not None and (name := _process(each))
    }
    actors = tuple(None if e.event is None else processes.get(_process(e.event)) for e in rows)
    context = TraceContext(
        (), (), (), (len(steps) - 1,), processes=tuple(processes.values()), actors=actors
    )
    module = _outline(case.module, fields, steps, projection.small_sorts)
    view = build_trace_view(module, sources, Trace(tuple(steps)), context)
    shown = [_with_origin(case, *pair) for pair in zip(view.steps, rows, strict=True)]
    if omitted:
        description = f"The state after {omitted:,} earlier steps."
        shown[0] = replace(shown[0], action="earlier steps", description=description, executed=())
    shown[-1] = replace(shown[-1], error=divergence.blamed.because[0])
    places = tuple(_positions(view, divergence.blamed.location))
    # Only some of the messages in flight were sent by the steps that are shown.
    messages = tuple(each for each in view.messages if each.taken is not None or not omitted)
    return replace(view, steps=tuple(shown), messages=messages, places=places, first=omitted)


def _last_rows(case: Investigation, blamed: Diagnosis, omitted: int, count: int) -> list[_Row]:
    rows = [_Row(None, None, (), (), case.state_after(omitted + 1))]
    with case.prober.model.activate():
        for each in case.result.moves[omitted + 1 : count]:
            state = case.prober.follow(each, rows[-1].state)
            rows.append(_Row(each.event, each.action, each.arguments, each.choices, state))
    rows += (_Row(None, e.pattern.action, e.arguments, e.choices, e.state) for e in blamed.hidden)
    outcome = next((each for each in blamed.attempts[:1] if each.state is not None), None)
    choices, state = ((), blamed.state) if outcome is None else (outcome.choices, outcome.state)
    return [*rows, _Row(blamed.event, blamed.pattern.action, blamed.arguments, choices, state)]


def _positions(view: TraceView, observed: str | None) -> Iterator[CellPosition]:
    """Yield a row for each collection, since names from logs are long; mark the observed one."""
    for number, each in enumerate(view.places):
        name = f"{each.row}[{each.column}]" if each.column else each.row
        is_wide = any(isinstance(step.cells[number], tuple) for step in view.steps)
        place = replace(each, row=name, column="", sort="") if is_wide else each
        yield replace(place, is_read=name == observed)


def _read(instance: object, field: str) -> object:
    try:
        return attrgetter(field)(instance)
    except AttributeError:  # a plain class may add attributes
        return None


def _process(event: LogEvent) -> str:
    return escape_controls(event.process or Path(event.origin.path).stem)


def _outline(
    module: Module | None,
    fields: Sequence[str],
    steps: Sequence[Step],
    sorts: Mapping[str, tuple[Atom, ...]],
) -> Typed:
    """Return a module without bodies, in which small sorts are enums of the log's names.

    Nothing can be run again on projected states.
    """
    functions = {} if module is None else {each.name: each.function for each in module.actions}
    faults = () if module is None else {each.name for each in module.actions if each.fault}

    def declare(name: str, function: Function | None) -> Function:
        return replace(function or Function(name, (), (), None), body=NO_BODY)

    names = dict.fromkeys(each.action for each in steps if each.action is not None)
    return Typed(
        Module(
            name="",
            path="",
            doc="",
            named=tuple(
                TypeDeclaration(EnumType(name, tuple(each.name for each in members)))
                for name, members in sorts.items()
            ),
            constants=(),
            parameters=(),
            fields=tuple(Field(each, OPAQUE) for each in fields),
            init=declare("start", None if module is None else module.init),
            actions=tuple(
                Action(declare(each, functions.get(each)), None, None, fault=each in faults)
                for each in names
            ),
            claims=(),
            has_bodies=False,
        )
    )


def _with_origin(case: Investigation, step: StepView, row: _Row) -> StepView:
    """Label a step with its place in the log, and a call with its result."""
    if step.lane is None:
        return step
    origin = "hidden step"
    if row.event is not None:
        origin = f"{Path(row.event.origin.path).name}:{row.event.origin.line}"
    verb = "the spec returns" if row.event is case.blame.blamed.event else "returns"
    returned = (each for each in row.choices if case.module is None and each is not None)
    results = [f"{verb} {case.result_text(row.action, each)}" for each in returned]
    return replace(step, other_changes=(origin, *results, *step.other_changes), events=(origin,))
