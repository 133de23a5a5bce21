"""Build the view model of a trace: actors, executed lines, changes and messages."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.ir.expr import Call, FieldRead
from modelcheck.ir.traversal import walk
from modelcheck.ir.values import format_value
from modelcheck.report.descriptions import first_paragraph
from modelcheck.report.html.diagram_footer import format_cell
from modelcheck.report.html.lane_filter import drop_idle_lanes
from modelcheck.report.html.snippets import SnippetTable
from modelcheck.report.html.state_table import CellPath, cell_paths, cell_values
from modelcheck.report.html.view_model import Cell, ClaimTimeline, Run, StepView
from modelcheck.report.processes.actors import infer_actors
from modelcheck.report.processes.lanes import fault_fields, lanes, processes
from modelcheck.report.processes.line_coverage import executed_lines
from modelcheck.report.processes.messages import infer_messages
from modelcheck.report.traces.choices import ChoiceLabeler, choice_lines

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.ir.module import Typed
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.values import Atom
    from modelcheck.semantics.trace import Binding, Trace
    from modelcheck.source.span import SourceFile


@dataclass(frozen=True, slots=True)
class TraceContext:
    """What a run is shown for: `functions` say it, of these values; false in the steps `broken`.

    `fields` are those that the run is about, `lost` is as in `Violated`.
    """

    functions: tuple[Function, ...]
    binding: Binding
    truths: tuple[ClaimTimeline, ...]
    broken: tuple[int, ...]
    fields: frozenset[str] = frozenset()
    loop: int | None = None
    lost: int | None = None


def run(module: Typed, sources: Mapping[str, SourceFile], trace: Trace, about: TraceContext) -> Run:
    """Give all that the page shows of `trace`, which is a run of `module`.

    Cost: that of taking each step again, in the interpreter.
    """
    first = trace.steps[0].state
    read = frozenset(_fields_read(about.functions))
    found = () if first is None else cell_paths(module, first, read)
    extracts, acting = SnippetTable(sources), infer_actors(module, trace)
    among = processes(module, trace, acting)
    sent = infer_messages(module, trace, acting, among)
    shown = tuple(each.place for each in found)
    shown_for = about.fields - {module.fields[number].name for number, _, _ in fault_fields(module)}
    moments: list[StepView] = []
    chooser = ChoiceLabeler(module)
    before, was = None, tuple[Cell, ...]()
    for step, who in zip(trace.steps, acting, strict=True):
        action = None if step.action is None else module.action(step.action)
        function, by = (module.init, None) if action is None else (action.function, action.by)
        state = step.state
        now = cell_values(found, state)
        lane = among.index(who) if who is not None else len(among)
        changes = list(_changes(found, was, now, who))
        chosen = () if before is None else chooser.choices(before, step)
        moments.append(
            StepView(
                lane=None if step.action is None else lane,
                action=step.action or function.name,
                given=", ".join(
                    format_value(each) for name, each in step.arguments if name != by or who is None
                ),
                says=first_paragraph(function.doc),
                marks=tuple(text for field, text in changes if field in shown_for),
                told=(
                    *choice_lines(each for each in chosen if each.is_whole),
                    *(text for field, text in changes if field not in shown_for),
                ),
                cells=now,
                ran=tuple(
                    (extracts.number(each.function), each.lines)
                    for each in executed_lines(module, before, step)
                    if each.function.span.path in sources
                ),
                error=step.error,
                is_fault=action is not None and action.fault,
            )
        )
        before, was = state, now
    whole = Run(
        lanes=lanes(module, trace, acting, among, about.binding),
        moments=tuple(moments),
        messages=sent,
        places=shown,
        extracts=extracts.found,
        truths=about.truths,
        broken=about.broken,
        loop=about.loop,
        lost=about.lost,
    )
    return drop_idle_lanes(whole)


def _changes(
    found: Sequence[CellPath], was: tuple[Cell, ...], now: tuple[Cell, ...], who: Atom | None
) -> Iterator[tuple[str, str]]:
    """Say what a step of `who` changed of what the claim reads: `log + Message1`, with the field.

    What is on links is drawn.
    """
    for spot, before, after in zip(found, was, now, strict=bool(was and now)):
        place = spot.place
        if not place.is_read or before == after or spot.is_link:
            continue
        is_own = who is not None and place.column == who.name and place.row == place.field
        name = place.row if is_own or not place.column else f"{place.row}[{place.column}]"
        if isinstance(before, str) or isinstance(after, str):
            yield place.field, f"{name} = {format_cell(place, after)}"
        elif place.empty != "[]":
            yield from ((place.field, f"{name} + {each}") for each in after if each not in before)
            yield from ((place.field, f"{name} - {each}") for each in before if each not in after)
        elif after[: len(before)] == before:
            yield place.field, f"{name} + {', '.join(after[len(before) :])}"
        else:
            yield place.field, f"{name} = {format_cell(place, after)}"


def _fields_read(functions: tuple[Function, ...]) -> Iterator[str]:
    """Give the fields that bodies read, those of their helpers too."""
    pending, known = [*functions], set[int]()
    while pending:
        function = pending.pop()
        if id(function) in known:
            continue
        known.add(id(function))
        for node in (node for each in function.body for node in walk(each)):
            if isinstance(node, FieldRead):
                yield node.name
            if isinstance(node, Call):
                pending.append(node.function)
