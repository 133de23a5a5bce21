"""Dispatch to the ITF, Mermaid or DOT writer."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.report.no_verdict import no_verdict_object, no_verdict_text
from modelcheck.report.trace_formats.dot import dot, dot_placeholder
from modelcheck.report.trace_formats.itf import itf, itf_placeholder
from modelcheck.report.trace_formats.mermaid import mermaid, mermaid_placeholder
from modelcheck.report.trace_formats.selection import select_trace
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from modelcheck.report.json_values import Json
    from modelcheck.report.no_verdict import NoVerdict
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.report.trace_formats.selection import SelectedTrace
    from modelcheck.source.span import SourceFile

_WRITERS: Final[Mapping[str, Callable[[SelectedTrace], str]]] = {
    "itf": itf,
    "mermaid": mermaid,
    "dot": dot,
}


def render_trace(outcome: Outcome, form: str) -> str:
    """Return the outcome's selected trace, or a placeholder if it has none.

    Requires: `form` is `itf`, `mermaid` or `dot`.
    """
    selected = select_trace(outcome)
    if selected is not None:
        return _WRITERS[form](selected)
    verdict = outcome.verdict.value
    metadata: dict[str, Json] = {
        "source": outcome.spec,
        "status": verdict,
        "reason": outcome.reason,
    }
    return _placeholder(
        metadata, f"{escape_controls(outcome.spec)}: {verdict} (no trace to show)", form
    )


def render_no_verdict_trace(
    no_verdict: NoVerdict, sources: Mapping[str, SourceFile], form: str
) -> str:
    """Return a placeholder in the format `form` that says why there is no verdict."""
    return _placeholder(
        no_verdict_object(no_verdict, "source"), no_verdict_text(no_verdict, sources), form
    )


def _placeholder(metadata: Mapping[str, Json], text: str, form: str) -> str:
    if form == "itf":
        return itf_placeholder(metadata)
    return mermaid_placeholder(text) if form == "mermaid" else dot_placeholder(text)
