"""Format the results of a suite in Markdown: a summary, and the details of each case."""

from __future__ import annotations

from collections.abc import Sequence

from comparison.jobs import OURS
from comparison.markdown import format_table
from comparison.models import Case
from comparison.outcomes import Outcome, format_faults, wall_time_spread
from comparison.peers import PEERS
from comparison.tables import (
    format_comparison_table,
    format_cost_figures,
    format_inner_loop_figures,
    format_liveness_figures,
)


def format_report(cases: Sequence[Case], outcomes: Sequence[Outcome]) -> str:
    """Return the summary table, any failures, and the collapsed details."""
    peers = [peer for peer in PEERS if any(each.checker == peer for each in outcomes)]
    header = ["model", "states", "ours, s"]
    header += [column for peer in peers for column in (f"{peer}, s", ratio_column(peer))]
    rows = filter(None, (_summary_row(outcomes, case, peers) for case in cases))
    parts = [
        format_table(header, rows),
        *(f"- {line}" for line in format_faults(outcomes)),
        "<details>\n<summary>Parameters, processor time, memory and warm caches</summary>",
        *(part for case in cases for part in _format_case(outcomes, case)),
        "</details>",
    ]
    return "\n\n".join(parts)


def ratio_column(peer: str) -> str:
    """Return the name of the summary's column that has the peer's wall time divided by ours."""
    return f"{peer} / ours"


def _summary_row(outcomes: Sequence[Outcome], case: Case, peers: Sequence[str]) -> list[str]:
    ours = wall_time_spread(outcomes, case.name, OURS)
    if ours is None:
        return []
    row = [case.name, f"{case.counts.distinct:,}", f"{ours.median:.2f}"]
    for peer in peers:
        wall = wall_time_spread(outcomes, case.name, peer)
        row += [f"{wall.median:,.1f}", f"{wall.median / ours.median:.1f}"] if wall else ["", ""]
    return row


def _format_case(outcomes: Sequence[Outcome], case: Case) -> tuple[str, ...]:
    formatters = (
        format_comparison_table,
        format_cost_figures,
        format_inner_loop_figures,
        format_liveness_figures,
    )
    blocks = [block for formatter in formatters if (block := formatter(outcomes, case))]
    title = f"**{case.name}**: {case.title}; {case.counts.generated:,} generated states."
    return (title, *blocks) if blocks else ()
