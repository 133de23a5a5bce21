"""Write a trace as a Graphviz DOT graph."""

from __future__ import annotations

from textwrap import wrap
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import format_value
from modelcheck.report.trace_formats.selection import step_text
from modelcheck.report.traces.state_diff import diff_states
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from modelcheck.report.trace_formats.selection import SelectedTrace
    from modelcheck.semantics.trace import State, Step

_WIDTH: Final = 90
"""How many characters of a sentence are on a line."""


def dot(run: SelectedTrace) -> str:
    """Give the run as a graph: the first state whole, of each other what is new.

    Where steps repeat for ever, the last of them leads back.
    """
    steps, depth = run.trace.steps, run.trace.depth
    names = [each.name for each in run.module.fields]
    # The state after the last step of a loop is there already.
    is_endless = run.loop is not None and run.loop < depth
    rows: list[str] = []
    before: State | None = None
    for number, step in enumerate(steps[:-1] if is_endless else steps):
        last = ", peripheries=2" if number == depth else ""
        rows.append(f"{number} [label={_quoted(_state(names, before, step))}{last}];")
        before = step.state
    for number, step in enumerate(steps[1:], 1):
        back = run.loop if is_endless and number == depth else None
        end = f"{number}" if back is None else f"{back}"
        style = "" if back is None else ", style=bold"
        rows.append(f"{number - 1} -> {end} [label={_quoted([step_text(number, step)])}{style}];")
    if run.loop == depth:
        rows.append(f'{depth} -> {depth} [label="forever", style=dashed];')
    return _graph([run.title, *wrap(run.sentence, _WIDTH)], rows)


def dot_placeholder(text: str) -> str:
    """Give a graph that is a text and has no nodes."""
    return _graph(text.split("\n"), [])


def _graph(title: Iterable[str], rows: Sequence[str]) -> str:
    head = [
        f"label={_quoted(title)};",
        "labelloc=t;",
        'node [shape=box, fontname="monospace"];',
    ]
    return "\n".join(["digraph {", *(f"  {each}" for each in [*head, *rows]), "}"])


def _state(names: Sequence[str], before: State | None, step: Step) -> Iterator[str]:
    if step.state is not None and before is not None:
        yield from map(str, diff_states(names, before, step.state))
    elif step.state is not None:
        yield from (
            f"{name} = {format_value(value)}" for name, value in zip(names, step.state, strict=True)
        )
    if step.error is not None:
        yield f"error: {step.error}"


def _quoted(lines: Iterable[str]) -> str:
    r"""Give lines as a label, each at the left.

    In a label `\N` is the name of its node, and `&lt;` a character.
    """
    plain = [
        escape_controls(each).replace("&", "&amp;").replace("\\", "\\\\").replace('"', '\\"')
        for each in lines
    ]
    return '"' + "\\l".join([*plain, ""]) + '"'
