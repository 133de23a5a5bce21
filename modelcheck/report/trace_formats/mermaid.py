"""Write a trace as a Mermaid sequence diagram."""

from __future__ import annotations

import re
from textwrap import wrap
from typing import TYPE_CHECKING, Final

from modelcheck.report.processes.actors import infer_actors
from modelcheck.report.processes.lanes import lanes, processes
from modelcheck.report.processes.messages import infer_messages
from modelcheck.report.trace_formats.selection import step_text
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.processes.messages import Message
    from modelcheck.report.trace_formats.selection import SelectedTrace

_SPECIAL: Final = re.compile(r"[^\w .,()=+/'-]", re.ASCII)
"""What may mean something to Mermaid, or to the HTML that it writes."""

_WIDTH: Final = 60
"""How many characters of a note are on a line."""


def mermaid(run: SelectedTrace) -> str:
    """Give the run as a diagram: an arrow stands where the message arrives, or is lost."""
    module, trace = run.module, run.trace
    acting = infer_actors(module, trace)
    among = processes(module, trace, acting)
    sent = infer_messages(module, trace, acting, among)
    columns = lanes(module, trace, acting, among, run.binding)
    names = [each.name for each in columns] or ["steps"]
    rows = [f"participant p{number} as {_escape(name)}" for number, name in enumerate(names)]
    for number, (step, who) in enumerate(zip(trace.steps, acting, strict=True)):
        if step.action is not None:
            rows += [_arrow(each) for each in sent if each.taken == number]
            lane = len(among) if who is None else among.index(who)
            rows.append(f"Note over p{lane}: {_escape(step_text(number, step))}")
        for lane, column in enumerate(columns):
            marks = [word for word, since in column.marks if since == number]
            rows += [f"Note over p{lane}: {_escape(word)}" for word in marks]
        if step.error is not None:
            rows.append(_note_over_all_lanes(names, f"error: {step.error}"))
        if number == run.loop and number < trace.depth:
            rows.append("loop forever")
    if run.loop is not None:
        rows.append(
            "end"
            if run.loop < trace.depth
            else _note_over_all_lanes(names, "the last state stutters forever")
        )
    rows += [_arrow(each) for each in sent if each.taken is None]
    return _diagram(
        run.title, [*rows, _note_over_all_lanes(names, f"{run.status}: {run.sentence}")]
    )


def mermaid_placeholder(text: str) -> str:
    """Give a diagram that is a text."""
    title, *lines = text.split("\n")
    said = "<br/>".join(_escape(each) for each in lines if each.strip())
    note = [f"Note over mc: {said}"] if said else []
    return _diagram(title, ["participant mc", *note])


def join_diagrams(diagrams: Sequence[str]) -> str:
    """Give what a file has: a diagram, or Markdown with several."""
    if len(diagrams) == 1:
        return diagrams[0]
    return "\n\n".join(f"```mermaid\n{each}\n```" for each in diagrams)


def _diagram(title: str, rows: Sequence[str]) -> str:
    return "\n".join(
        ["sequenceDiagram", *(f"  {each}" for each in [f"title {_escape(title)}", *rows])]
    )


def _arrow(message: Message) -> str:
    """Give a message with the step that sent it, as later ones may have overtaken it."""
    if message.sent == message.taken:
        return f"p{message.source}-)p{message.target}: {_escape(message.what)}"
    line, end = "-)", ""
    if message.taken is None:
        line, end = "--)", ", still in flight"
    elif message.is_lost:
        line, end = "-x", ", lost"
    what = _escape(f"{message.what} (sent in step {message.sent}{end})")
    return f"p{message.source}{line}p{message.target}: {what}"


def _note_over_all_lanes(names: Sequence[str], text: str) -> str:
    ends = "p0" if len(names) == 1 else f"p0,p{len(names) - 1}"
    return f"Note over {ends}: {'<br/>'.join(map(_escape, wrap(text, _WIDTH)))}"


def _escape(text: str) -> str:
    """Give a text that stays one: `#59;` for a semicolon."""
    return _SPECIAL.sub(lambda found: f"#{ord(found[0])};", escape_controls(text))
