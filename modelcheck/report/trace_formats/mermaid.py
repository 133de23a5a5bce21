"""Write a trace as a Mermaid sequence diagram, with the rows and the arrows of the HTML report."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from textwrap import wrap
from typing import Final

from modelcheck.ir.values import aliased
from modelcheck.report.diagrams import lanes
from modelcheck.report.diagrams.attribution import Attribution
from modelcheck.report.diagrams.interaction import Interaction
from modelcheck.report.diagrams.messages import Message, drawn_messages
from modelcheck.report.diagrams.step_facts import StepAnalyser
from modelcheck.report.phrases import cycle_shift_text
from modelcheck.report.step_rows import MAX_CHANGES, StepRow, step_rows
from modelcheck.report.trace_formats.trace_selection import SelectedTrace, step_text
from modelcheck.report.traces.events import event_text, exception_lines
from modelcheck.report.traces.loop_activity import activity_lines
from modelcheck.report.traces.record_display import definitions, readable_records, short_names
from modelcheck.semantics.trace import process_name
from modelcheck.source.quoting import escape_controls

_SPECIAL: Final = re.compile(r"[^\w .,()=+/'-]", re.ASCII)
"""Characters that may be special in Mermaid or in the HTML that it generates."""
_ENTITY: Final = re.compile(r"#(\d+);")

_WIDTH: Final = 60
"""The width to which text across lanes is wrapped.  A page shrinks a wide diagram to fit."""
_STEP_WIDTH: Final = 32
"""The width to which a step is wrapped in its lane."""


@readable_records
def render_mermaid(selected: SelectedTrace, title: str | None = None) -> str:
    """Return the trace as a sequence diagram; an arrow is drawn where its message ends."""
    records = short_names(selected.trace)
    with aliased(records):
        names, rows = _lanes_and_rows(selected)
    participants = [f"participant p{n} as {_escape(name)}" for n, name in enumerate(names)]
    text = _ENTITY.sub(lambda match: chr(int(match[1])), "\n".join(rows))
    defined = [_note_over_all_lanes(names, line) for line in definitions(records, text)]
    return _diagram_source(title or selected.title, [*participants, *defined, *rows])


def _lanes_and_rows(selected: SelectedTrace) -> tuple[list[str], list[str]]:
    module, trace = selected.module, selected.trace
    attribution = Attribution(StepAnalyser(module), trace)
    interaction, actors = Interaction(attribution), attribution.actors
    columns = lanes.build_lanes(module, trace, actors, interaction.participants, selected.binding)
    names = [column.name for column in columns] or ["steps"]
    rows: list[str] = []
    if hint := lanes.lane_hint(module, trace, actors):
        rows.append(f"%% {hint}")
    arrows: defaultdict[int | None, list[str]] = defaultdict(list)
    for message in drawn_messages(interaction.messages):
        arrows[message.taken].append(_message_arrow(message))
    described = step_rows(attribution, interaction)
    for number, step in enumerate(trace.steps):
        if step.action is not None:
            rows += arrows[number]
            lane = interaction.lane(number)
            turns = activity_lines(step, names[lane])
            lines = [step_text(module, number, step), *turns, *_row_lines(described[number])]
            label = "<br/>".join(_wrap(line, _STEP_WIDTH) for line in lines)
            rows.append(f"Note over p{lane}: {label}")
            rows += [f"Note over p{lane}: {_escape(x)}" for x in exception_lines(module, step)]
        for event in step.events or ():
            own = names.index(name) if (name := process_name(event.process)) in names else None
            text = event_text(module, event, names_process=own is None)
            rows.append(
                _note_over_all_lanes(names, text)
                if own is None
                else f"Note over p{own}: {_escape(text)}"
            )
        for lane, column in enumerate(columns):
            marks = [word for word, since in column.marks if since == number]
            rows += [f"Note over p{lane}: {_escape(word)}" for word in marks]
        if step.error is not None:
            rows.append(_note_over_all_lanes(names, f"error: {step.error}"))
        if number == selected.loop and number < trace.depth:
            rows.append(f"loop forever{cycle_shift_text(selected.module, trace, number)}")
    if selected.loop is not None:
        stutters = _note_over_all_lanes(names, "the last state stutters forever")
        rows.append("end" if selected.loop < trace.depth else stutters)
    if interaction.in_flight:
        rows.append(_note_over_all_lanes(names, f"{interaction.in_flight} still in flight"))
    rows.append(_note_over_all_lanes(names, f"{selected.status}: {selected.sentence}"))
    return names, rows


def mermaid_placeholder(text: str) -> str:
    """Return a diagram that only shows `text`, with its first line as the title."""
    title, *lines = text.split("\n")
    body = "<br/>".join(_escape(line) for line in lines if line.strip())
    note = [f"Note over mc: {body}"] if body else []
    return _diagram_source(title, ["participant mc", *note])


def join_diagrams(diagrams: Sequence[str]) -> str:
    """Return a single diagram as it is, or several as Markdown code blocks."""
    if len(diagrams) == 1:
        return diagrams[0]
    return "\n\n".join(f"```mermaid\n{diagram}\n```" for diagram in diagrams)


def _diagram_source(title: str, rows: Sequence[str]) -> str:
    return "\n".join(
        ["sequenceDiagram", *(f"  {row}" for row in [f"title {_escape(title)}", *rows])]
    )


def _row_lines(row: StepRow) -> list[str]:
    """Return a step's changes and what it sends.  The arrows have what it receives."""
    lines = [str(change) for change in row.changes[:MAX_CHANGES]]
    if len(row.changes) > MAX_CHANGES:
        lines.append(f"and {len(row.changes) - MAX_CHANGES} more")
    return [*lines, *row.sent]


def _message_arrow(message: Message) -> str:
    """Return a message's arrow, labeled with the sending step because it may be overtaken."""
    if message.sent == message.taken:
        return f"p{message.source}-)p{message.target}: {_wrap(message.what)}"
    line, end = ("-x", ", discarded") if message.is_lost else ("-)", "")
    when = f"(sent in step {message.sent}{end})"
    separator = " " if len(message.what) + len(when) < _WIDTH else "<br/>"
    return f"p{message.source}{line}p{message.target}: {_wrap(message.what)}{separator}{when}"


def _note_over_all_lanes(names: Sequence[str], text: str) -> str:
    ends = "p0" if len(names) == 1 else f"p0,p{len(names) - 1}"
    return f"Note over {ends}: {'<br/>'.join(map(_escape, wrap(text, _WIDTH)))}"


def _wrap(text: str, width: int = _WIDTH) -> str:
    """Escape `text`, and break it into lines at spaces."""
    lines = wrap(escape_controls(text), width, break_long_words=False, break_on_hyphens=False)
    return "<br/>".join(map(_escape, lines))


def _escape(text: str) -> str:
    """Escape special characters as Mermaid entities: `#59;` for a semicolon."""
    return _SPECIAL.sub(lambda match: f"#{ord(match[0])};", escape_controls(text))
