"""Reports in the formats that hold one trace: the selected trace, or a placeholder."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.no_verdict import NoVerdict, no_verdict_object, no_verdict_text
from modelcheck.report.trace_formats.dot import dot_placeholder, render_dot, render_state_graph
from modelcheck.report.trace_formats.itf import itf_placeholder, render_itf
from modelcheck.report.trace_formats.mermaid import mermaid_placeholder, render_mermaid
from modelcheck.report.trace_formats.trace_selection import select_trace, select_walks
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.report.terminal import RenderOptions
    from modelcheck.results.outcome import Outcome
    from modelcheck.source.span import SourceFile


def outcome_itf(outcome: Outcome, options: RenderOptions) -> str:
    """Return the selected trace; or several walks, one per line, after any counterexample."""
    if selected := select_trace(outcome):
        walks = [*select_walks(outcome)]
        traces = [selected, *walks] if selected.is_violation or options.selected else walks
        lines = map(render_itf, traces if len(walks) > 1 else [selected])
        return "\n".join(dict.fromkeys(lines))  # The selected trace may be the first walk.
    status = outcome.verdict.value
    return itf_placeholder({"source": outcome.spec, "status": status, "reason": outcome.reason})


def outcome_mermaid(outcome: Outcome) -> str:
    selected = select_trace(outcome)
    return render_mermaid(selected) if selected else mermaid_placeholder(_no_trace_text(outcome))


def outcome_dot(outcome: Outcome) -> str:
    """Return the selected trace, or else the state graph, or else a placeholder."""
    if selected := select_trace(outcome):
        return render_dot(selected)
    if outcome.graph is not None:
        return render_state_graph(outcome, outcome.graph)
    hint = "`mc check --graph FILE --show FIELD` draws a projection of the state graph"
    return dot_placeholder(f"{_no_trace_text(outcome)}\n{hint}")


def _no_trace_text(outcome: Outcome) -> str:
    return f"{escape_controls(outcome.spec)}: {outcome.verdict.value} (no trace to show)"


def no_verdict_itf(no_verdict: NoVerdict) -> str:
    return itf_placeholder(no_verdict_object(no_verdict, "source"))


def no_verdict_mermaid(no_verdict: NoVerdict, sources: Mapping[str, SourceFile]) -> str:
    return mermaid_placeholder(no_verdict_text(no_verdict, sources))


def no_verdict_dot(no_verdict: NoVerdict, sources: Mapping[str, SourceFile]) -> str:
    return dot_placeholder(no_verdict_text(no_verdict, sources))
