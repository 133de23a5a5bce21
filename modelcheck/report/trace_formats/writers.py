"""Dispatch to the ITF, Mermaid or DOT writer."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.report.no_verdict import no_verdict_object, no_verdict_text
from modelcheck.report.trace_formats.dot import dot_placeholder, render_dot
from modelcheck.report.trace_formats.itf import itf_placeholder, render_itf
from modelcheck.report.trace_formats.mermaid import mermaid_placeholder, render_mermaid
from modelcheck.report.trace_formats.state_graph import render_state_graph
from modelcheck.report.trace_formats.trace_selection import select_trace
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.report.trace_formats.trace_selection import SelectedTrace
    from modelcheck.source.span import SourceFile

_WRITERS: Final[Mapping[str, Callable[[SelectedTrace], str]]] = {
    "itf": render_itf,
    "mermaid": render_mermaid,
    "dot": render_dot,
}


def render_trace(outcome: Outcome, form: str) -> str:
    """Return the outcome's selected trace, or else its state graph in DOT, or a placeholder.

    Requires: `form` is `render_itf`, `render_mermaid` or `render_dot`.
    """
    selected = select_trace(outcome)
    if selected is not None:
        return _WRITERS[form](selected)
    if form == "dot" and outcome.graph is not None:
        return render_state_graph(outcome, outcome.graph)
    verdict = outcome.verdict.value
    metadata: dict[str, Json] = {
        "source": outcome.spec,
        "status": verdict,
        "reason": outcome.reason,
    }
    text = f"{escape_controls(outcome.spec)}: {verdict} (no trace to show)"
    if form == "dot":
        text += "\n`mc check --graph FILE --show FIELD` draws a projection of the state graph"
    return _render_placeholder(metadata, text, form)


def render_no_verdict_trace(
    no_verdict: NoVerdict, sources: Mapping[str, SourceFile], form: str
) -> str:
    """Return a placeholder in the format `form` that says why there is no verdict."""
    return _render_placeholder(
        no_verdict_object(no_verdict, "source"), no_verdict_text(no_verdict, sources), form
    )


def _render_placeholder(metadata: Mapping[str, Json], text: str, form: str) -> str:
    if form == "itf":
        return itf_placeholder(metadata)
    return mermaid_placeholder(text) if form == "mermaid" else dot_placeholder(text)
