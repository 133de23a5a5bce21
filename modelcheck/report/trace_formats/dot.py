"""Write a trace as a Graphviz DOT graph."""

from __future__ import annotations

from textwrap import wrap
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import format_value
from modelcheck.report.trace_formats.trace_selection import step_text
from modelcheck.report.traces.state_diff import diff_states
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from modelcheck.report.trace_formats.trace_selection import SelectedTrace
    from modelcheck.semantics.trace import State, Step

_WIDTH: Final = 90
"""The width to which the description is wrapped."""


def render_dot(selected: SelectedTrace) -> str:
    """Return the trace as a graph: the first state in full, later states as diffs.

    The last edge of a lasso leads back to the start of its loop.
    """
    steps, depth = selected.trace.steps, selected.trace.depth
    names = [each.name for each in selected.module.fields]
    # A lasso's last state is already a node.
    has_loop = selected.loop is not None and selected.loop < depth
    rows: list[str] = []
    before: State | None = None
    for number, step in enumerate(steps[:-1] if has_loop else steps):
        last = ", peripheries=2" if number == depth else ""
        rows.append(
            f"{number} [label={quote_label(_state_label_lines(names, before, step))}{last}];"
        )
        before = step.state
    for number, step in enumerate(steps[1:], 1):
        back = selected.loop if has_loop and number == depth else None
        end = f"{number}" if back is None else f"{back}"
        style = "" if back is None else ", style=bold"
        rows.append(
            f"{number - 1} -> {end} [label={quote_label([step_text(number, step)])}{style}];"
        )
    if selected.loop == depth:
        rows.append(f'{depth} -> {depth} [label="forever", style=dashed];')
    return digraph_source([selected.title, *wrap(selected.sentence, _WIDTH)], rows)


def dot_placeholder(text: str) -> str:
    """Return a graph with `text` as its label and no nodes."""
    return digraph_source(text.split("\n"), [])


def digraph_source(title: Iterable[str], rows: Sequence[str]) -> str:
    head = [
        f"label={quote_label(title)};",
        "labelloc=t;",
        'node [shape=box, fontname="monospace"];',
    ]
    return "\n".join(["digraph {", *(f"  {each}" for each in [*head, *rows]), "}"])


def _state_label_lines(names: Sequence[str], before: State | None, step: Step) -> Iterator[str]:
    if step.state is not None and before is not None:
        yield from map(str, diff_states(names, before, step.state))
    elif step.state is not None:
        yield from (
            f"{name} = {format_value(value)}" for name, value in zip(names, step.state, strict=True)
        )
    if step.error is not None:
        yield f"error: {step.error}"


def quote_label(lines: Iterable[str]) -> str:
    r"""Return a quoted label with left-aligned lines.

    In a label, `\N` and `&lt;` are special, so backslashes and ampersands are escaped.
    """
    plain = [
        escape_controls(each).replace("&", "&amp;").replace("\\", "\\\\").replace('"', '\\"')
        for each in lines
    ]
    return '"' + "\\l".join([*plain, ""]) + '"'
