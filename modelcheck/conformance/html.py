"""The HTML report of `mc conform`, with a diagram of the last steps before the blamed event.

It shows 16 steps, with a lane for each process of the log. Elements print as the log names them.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from itertools import pairwise
from operator import attrgetter
from pathlib import Path
from typing import Final, NamedTuple

from markupsafe import Markup

from modelcheck.conformance.blame.diagnosis import Diagnosis
from modelcheck.conformance.blame.investigation import MAX_SHOWN_ITEMS, Investigation
from modelcheck.conformance.blame.prober import event_elements
from modelcheck.conformance.report import conformance_text
from modelcheck.engines.model import ModelState
from modelcheck.ir.module import NO_BODY, OPAQUE, Action, Field, Module, Typed
from modelcheck.ir.stmt import Function
from modelcheck.ir.types import EnumType, TypeDeclaration
from modelcheck.ir.values import Atom, MapValue, Record, Value, make_tuple_value
from modelcheck.lang.order import class_of, field_names, is_a, member_index
from modelcheck.lang.sorts import Sort
from modelcheck.logs.events import LogEvent
from modelcheck.report.diagrams.lanes import NO_SORT
from modelcheck.report.html.render import render_template
from modelcheck.report.html.trace_view import TraceContext, build_trace_view
from modelcheck.report.html.view_model import CellPosition, StepView, TraceView
from modelcheck.report.terminal import RenderOptions
from modelcheck.results.conformance import Conformance, Divergence
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.quoting import escape_controls
from modelcheck.source.span import SourceFile
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces.formatter import ObjectFormatter, elements_of

_MAX_STEPS: Final = 16
_CONTEXT_ITEMS: Final = 2
_ELLIPSIS: Final = Atom("~", "\N{HORIZONTAL ELLIPSIS}", 0)


def conformance_section(result: Conformance, options: RenderOptions) -> str:
    """Return the HTML section of a checked log, which includes its text report."""
    text = conformance_text(result, options.for_file())
    prefix = Markup(result.divergence.prefix_html if result.divergence else "")  # noqa: S704  # ours
    return render_template("conformance.html", result=result, text=text, prefix=prefix)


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
    projection = _Projection(case.show, event_elements(blamed.event))
    views = [model.view(row.state) for row in rows]
    fields = model.signature.fields or tuple(getattr(views[0], "__dict__", ()))
    columns = [projection.values([_read(view, name) for view in views]) for name in fields]
    steps = [Step(None, (), (), tuple(column[0] for column in columns))]
    for number, row in enumerate(rows[1:], 1):
        info = None if row.action is None else model.signature.actions[row.action]
        names = () if info is None else info.parameters
        steps.append(
            Step(
                f"sees {row.event and row.event.name}" if info is None else info.name,
                tuple(zip(names, map(projection.value, row.arguments), strict=False)),
                () if case.module is None else tuple(map(projection.value, row.choices)),
                tuple(column[number] for column in columns),
            )
        )
    elements = {atom.name: atom for sort in projection.small_sorts.values() for atom in sort}
    processes = {
        name: elements.get(name, Atom(NO_SORT, f"process {name}" if name.isdecimal() else name, 0))
        for event in (*(row.event for row in rows), *(other.event for other in case.blame.waiting))
        if event is not None and (name := _process(event))
    }
    actors = tuple(processes.get(_process(row.event)) if row.event else None for row in rows)
    context = TraceContext(
        violating_steps=(len(steps) - 1,), processes=tuple(processes.values()), actors=actors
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
    in_flight = 0 if omitted else view.in_flight
    return replace(view, steps=tuple(shown), in_flight=in_flight, places=places, first=omitted)


def _last_rows(case: Investigation, blamed: Diagnosis, omitted: int, count: int) -> list[_Row]:
    rows = [_Row(None, None, (), (), case.state_after(omitted + 1))]
    with case.prober.model.activate():
        for move in case.result.moves[omitted + 1 : count]:
            state = case.prober.follow(move, rows[-1].state)
            rows.append(_Row(move.event, move.action, move.arguments, move.choices, state))
    rows += (
        _Row(None, step.pattern.action, step.arguments, step.choices, step.state)
        for step in blamed.hidden
    )
    outcome = next((attempt for attempt in blamed.attempts[:1] if attempt.state is not None), None)
    choices, state = ((), blamed.state) if outcome is None else (outcome.choices, outcome.state)
    return [*rows, _Row(blamed.event, blamed.pattern.action, blamed.arguments, choices, state)]


def _positions(view: TraceView, observed: str | None) -> Iterator[CellPosition]:
    """Yield a row for each collection, since names from logs are long; mark the observed one."""
    for number, cell in enumerate(view.places):
        name = f"{cell.row}[{cell.column}]" if cell.column else cell.row
        is_wide = any(isinstance(step.cells[number], tuple) for step in view.steps)
        place = replace(cell, row=name, column="", sort="") if is_wide else cell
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
    actions = () if module is None else module.actions
    functions = {action.name: action.function for action in actions}
    faults = {action.name for action in actions if action.fault}

    def declare(name: str, function: Function | None) -> Function:
        return replace(function or Function(name, (), (), None), body=NO_BODY)

    names = dict.fromkeys(step.action for step in steps if step.action is not None)
    return Typed(
        Module(
            name="",
            path="",
            doc="",
            named=tuple(
                TypeDeclaration(EnumType(name, tuple(member.name for member in members)))
                for name, members in sorts.items()
            ),
            constants=(),
            parameters=(),
            fields=tuple(Field(field, OPAQUE) for field in fields),
            init=declare("start", None if module is None else module.init),
            actions=tuple(
                Action(declare(name, functions.get(name)), None, None, fault=name in faults)
                for name in names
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
    returned = (choice for choice in row.choices if case.module is None and choice is not None)
    results = [f"{verb} {case.result_text(row.action, value)}" for value in returned]
    return replace(step, remarks=(origin, *results, *step.remarks), events=(origin,))


class _Projection:
    """Converts objects to values with the log's names.

    Large collections keep only what changes or has a `focus` element.
    """

    def __init__(self, show: ObjectFormatter, focus: Collection[PyObject]) -> None:
        self._show = show
        self._focus = {element for element in focus if len(class_of(element)) > MAX_SHOWN_ITEMS}  # pyright: ignore[reportArgumentType]
        self.small_sorts: dict[str, tuple[Atom, ...]] = {}
        """The elements of the small sorts and enums that have been met."""

    def value(self, obj: PyObject) -> Value:
        return self.values([obj])[0]

    def values(self, versions: Sequence[PyObject]) -> list[Value]:
        """Return the values that one location has in consecutive states."""
        if all(is_a(version, Mapping) for version in versions):
            return self._maps(versions)
        if all(is_a(version, (set, frozenset)) for version in versions):
            changed = {item for old, new in pairwise(versions) for item in old ^ new}
            kept = self._kept(versions, changed)
            return [
                frozenset([*map(self.value, kept & version), *[_ELLIPSIS] * bool(version - kept)])
                for version in versions
            ]
        if all(is_a(version, (list, deque)) for version in versions):
            lists = [list(version) for version in versions]
            start = max(0, min(map(len, lists)) - _CONTEXT_ITEMS)
            if start < MAX_SHOWN_ITEMS or any(list_[:start] != lists[0][:start] for list_ in lists):
                return [tuple(map(self.value, list_)) for list_ in lists]
            return [(_ELLIPSIS, *map(self.value, list_[start:])) for list_ in lists]
        return [self._single(version) for version in versions]

    def _maps(self, versions: Sequence[PyObject]) -> list[Value]:
        changed = {
            key
            for old, new in pairwise(versions)
            if old != new
            for key in (*old, *new)
            if key not in old or key not in new or old[key] != new[key]
        }
        items: list[list[tuple[Value, Value]]] = [[] for _ in versions]
        for key in self._kept(versions, changed):
            present = [number for number, version in enumerate(versions) if key in version]
            values = self.values([versions[number][key] for number in present])
            for number, value in zip(present, values, strict=True):
                items[number].append((self.value(key), value))
        return [
            MapValue([*shown, *[(_ELLIPSIS, _ELLIPSIS)] * (len(shown) < len(version))])
            for shown, version in zip(items, versions, strict=True)
        ]

    def _kept(self, versions: Sequence[PyObject], changed: set[PyObject]) -> set[PyObject]:
        """Return the keys or members to show; those that never change are in the first version."""
        if len(versions[0]) <= MAX_SHOWN_ITEMS:
            return {*changed, *versions[0]}
        return changed | {
            key for key in versions[0] if not self._focus.isdisjoint(elements_of(key))
        }

    def _single(self, obj: PyObject) -> Value:
        cls = class_of(obj)
        if obj is None or cls in {bool, int, str}:
            return obj
        if isinstance(obj, (Sort, Enum)):
            members: PyObject = cls
            if len(members) <= MAX_SHOWN_ITEMS and cls.__name__ not in self.small_sorts:
                self.small_sorts[cls.__name__] = tuple(map(self._atom, members))
            return self._atom(obj)
        if (names := getattr(cls, "_fields", None) or field_names(cls)) is not None:
            return Record(
                cls.__name__, names, tuple(self.value(getattr(obj, name)) for name in names)
            )
        if is_a(obj, tuple):
            return make_tuple_value(tuple(map(self.value, obj)))
        if is_a(obj, (Mapping, set, frozenset, list, deque)):
            return self.value(obj)
        text = self._show(obj)
        return Atom(text, text, 0)

    def _atom(self, obj: Sort | Enum) -> Atom:
        index = obj.index if isinstance(obj, Sort) else member_index(obj)
        return Atom(type(obj).__name__, self._show(obj), index)
