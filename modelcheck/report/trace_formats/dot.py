"""Write a trace or a state graph in Graphviz DOT.

In a state graph, a red node violates an invariant, is a deadlock or has an evaluation error, and
its last lines say which. A red arrow violates a step invariant or a refinement, or lies on the
cycle of a lasso. A lasso without a visible cycle marks its last state. A field with the same value
in every state is in the caption. Above 400 edges, the arrows are straight and their labels are
tooltips.
"""

from __future__ import annotations

from textwrap import wrap
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import canonical_key, format_value
from modelcheck.report.phrases import count_text, inconclusive_reason_text, parameters_text
from modelcheck.report.trace_formats.trace_selection import SelectedTrace, step_text
from modelcheck.report.traces.state_diff import diff_states, diff_tracked
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from modelcheck.results.analyses import GraphEdge, GraphMark, GraphNode, StateGraph
    from modelcheck.results.outcome import Outcome
    from modelcheck.semantics.trace import State, Step


_WIDTH: Final = 90
"""The width to which the description is wrapped."""


def render_dot(selected: SelectedTrace) -> str:
    """Return the trace as a graph: the first state in full, later states as diffs.

    The last edge of a lasso leads back to the start of its loop.
    """
    steps, depth = selected.trace.steps, selected.trace.depth
    names = selected.module.field_names()
    # A lasso's last state is already a node.
    has_loop = selected.loop is not None and selected.loop < depth
    rows: list[str] = []
    before: State | None = None
    for number, step in enumerate(steps[:-1] if has_loop else steps):
        last = ", peripheries=2" if number == depth else ""
        label = _quote_label(_state_label_lines(names, before, step))
        rows.append(f"{number} [label={label}{last}];")
        before = step.state
    for number, step in enumerate(steps[1:], 1):
        end, style = (
            (selected.loop, ", style=bold") if has_loop and number == depth else (number, "")
        )
        rows.append(
            f"{number - 1} -> {end} "
            f"[label={_quote_label([step_text(selected.module, number, step)])}{style}];"
        )
    if selected.loop == depth:
        rows.append(f'{depth} -> {depth} [label="forever", style=dashed];')
    return _digraph_source([selected.title, *wrap(selected.sentence, _WIDTH)], rows)


def dot_placeholder(text: str) -> str:
    """Return a graph with `text` as its label and no nodes."""
    return _digraph_source(text.split("\n"), [])


def _digraph_source(title: Iterable[str], rows: Sequence[str]) -> str:
    head = [
        f"label={_quote_label(title)};",
        "labelloc=t;",
        'node [shape=box, fontname="monospace"];',
    ]
    return "\n".join(["digraph {", *(f"  {row}" for row in [*head, *rows]), "}"])


def _state_label_lines(names: Sequence[str], before: State | None, step: Step) -> Iterator[str]:
    if step.state is not None and before is not None and step.tracked:
        yield from map(str, diff_tracked(names, *step.tracked.own))
    elif step.state is not None and before is not None:
        yield from map(str, diff_states(names, before, step.state))
    elif step.state is not None:
        yield from (
            f"{name} = {format_value(value)}" for name, value in zip(names, step.state, strict=True)
        )
    if step.error is not None:
        yield f"error: {step.error}"


def _quote_label(lines: Iterable[str]) -> str:
    r"""Return a quoted label with left-aligned lines.

    In a label, `\N` and `&lt;` are special, so backslashes and ampersands are escaped.
    """
    plain = [
        escape_controls(line).replace("&", "&amp;").replace("\\", "\\\\").replace('"', '\\"')
        for line in lines
    ]
    return '"' + "\\l".join([*plain, ""]) + '"'


# --- Write a state graph in Graphviz DOT.  Every mark has a text as well as a colour.

_NODE_WIDTH: Final = 48
_CAPTION_WIDTH: Final = 80
_MAX_VALUE_LINES: Final = 8
_MAX_EDGE_LABELS: Final = 4
_MAX_TOOLTIP_LABELS: Final = 30

_MAX_CURVED_EDGES: Final = 400
"""Above this, edges are straight and their labels are tooltips, or the layout takes minutes."""

_VIOLATION_COLOURS: Final = "#b3261e", "#fde3e1"
_COVER_COLOURS: Final = "#1b6e34", "#ddf3e2"


def graph_summary(graph: StateGraph) -> str:
    """Return the size of the graph, and why it is incomplete if it is."""
    size = f"{count_text(len(graph.nodes), 'node')}, {count_text(len(graph.edges), 'edge')}"
    if graph.stopped is None:
        return size
    return f"{size}; incomplete: {inconclusive_reason_text(graph.stopped)}"


def render_state_graph(outcome: Outcome, graph: StateGraph) -> str:
    """Return the graph with a caption.  Values that all states share are in the caption only."""
    columns = range(len(graph.columns))
    varying = [
        n for n in columns if len({canonical_key(node.values[n]) for node in graph.nodes}) > 1
    ]
    shown = varying if varying and not graph.is_projection else list(columns)
    is_large = len(graph.edges) > _MAX_CURVED_EDGES
    rows = [
        'graph [fontname="sans-serif", fontsize=11, labeljust=l];',
        'node [fontsize=10, style="rounded,filled", fillcolor=white];',
        'edge [fontname="sans-serif", fontsize=10];',
        *(["graph [splines=line, nslimit=2, mclimit=0.2, ranksep=1.5];"] if is_large else []),
    ]
    for number, node in enumerate(graph.nodes):
        rows.append(f"{number} [{', '.join(_node_attributes(graph, node, shown))}];")
        if node.is_initial:
            rows.append(f"start{number} [shape=point, fillcolor=black]; start{number} -> {number};")
    rows += (
        f"{edge.source} -> {edge.target} [{', '.join(_edge_attributes(edge, is_large=is_large))}];"
        for edge in graph.edges
    )
    constant = [n for n in columns if n not in shown]
    caption = [
        line
        for text in _caption(outcome, graph, constant)
        for line in wrap(text, _CAPTION_WIDTH, max_lines=_MAX_VALUE_LINES, break_on_hyphens=False)
    ]
    return _digraph_source(caption, rows)


def _caption(outcome: Outcome, graph: StateGraph, constant: Sequence[int]) -> Iterator[str]:
    yield f"{outcome.spec}: {outcome.verdict.value}"
    yield parameters_text(outcome.module)
    yield graph_summary(graph)
    if graph.is_projection:
        yield "A node stands for all states with its values, and has the marks of any of them."
        yield "Steps that change none of these values are left out."
    if graph.is_modulo_shifts:
        yield "Monotonic values are shown modulo shifts."
    for index in constant:
        value = format_value(graph.nodes[0].values[index])
        yield f"In every state, {graph.columns[index]} = {value}"
    styles = (
        ("double border: final", any(node.is_final for node in graph.nodes)),
        ("dashed border: not expanded", not all(node.is_expanded for node in graph.nodes)),
        ("dashed arrow: fault", any(edge.is_fault for edge in graph.edges)),
    )
    yield "; ".join(text for text, is_used in styles if is_used)


def _node_attributes(graph: StateGraph, node: GraphNode, shown: Sequence[int]) -> Iterator[str]:
    lines: list[str] = []
    for index in shown:
        text = f"{graph.columns[index]} = {format_value(node.values[index])}"
        lines += wrap(text, _NODE_WIDTH, subsequent_indent="  ", max_lines=_MAX_VALUE_LINES)
    yield f"label={_quote_label([*lines, *map(_mark_text, node.marks)])}"
    if node.marks:
        line, fill = _colours(node.marks)
        yield f'color="{line}", fillcolor="{fill}", penwidth=2'
    if node.is_final:
        yield "peripheries=2"
    if not node.is_expanded:
        yield 'style="rounded,filled,dashed"'


def _edge_attributes(edge: GraphEdge, *, is_large: bool) -> Iterator[str]:
    tooltip = _quote_label(_abbreviated(edge.labels, _MAX_TOOLTIP_LABELS))
    if is_large and not edge.marks:
        yield f'tooltip={tooltip}, color="#777777"'
    else:
        lines = (*_abbreviated(edge.labels, _MAX_EDGE_LABELS), *map(_mark_text, edge.marks))
        yield f"{'xlabel' if is_large else 'label'}={_quote_label(f' {line}' for line in lines)}"
        if len(edge.labels) > _MAX_EDGE_LABELS:
            yield f"labeltooltip={tooltip}"
    if edge.marks:
        line, _ = _colours(edge.marks)
        yield f'color="{line}", fontcolor="{line}", penwidth=2'
    if edge.is_fault:
        yield "style=dashed"


def _abbreviated(labels: Sequence[str], count: int) -> Sequence[str]:
    if len(labels) <= count:
        return labels
    return [*labels[: count - 1], f"and {len(labels) - count + 1} more"]


def _colours(marks: Sequence[GraphMark]) -> tuple[str, str]:
    is_violated = any(mark.kind is not ClaimKind.COVER for mark in marks)
    return _VIOLATION_COLOURS if is_violated else _COVER_COLOURS


def _mark_text(mark: GraphMark) -> str:
    match mark.kind:
        case ClaimKind.COVER:
            return f"reaches {mark.name}"
        case ClaimKind.DEADLOCK:
            return "deadlock"
        case ClaimKind.EVALUATION:
            return f"evaluation error in {mark.name}"
        case _:
            return f"violates {mark.name}"
