"""Markdown tables for the benchmark report; a table without measurements is the empty string."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from tabulate import tabulate

from comparison.jobs import OURS, OURS_CACHED, OURS_SAFETY_ONLY
from comparison.models import Case
from comparison.outcomes import (
    Outcome,
    Spread,
    cpu_time_spread,
    peak_memory_bytes,
    reported_counts,
    search_time_spread,
    wall_time_ratio,
    wall_time_spread,
)
from comparison.peers import RUMUR, SPIN_BFS, SPIN_DFS, TLC
from comparison.plan import LIVENESS_CASES, MAIN_CASES, SCALING_CASES

CHECKERS: Final = (OURS, OURS_CACHED, TLC, SPIN_BFS, SPIN_DFS, RUMUR)
_MIB: Final = 1 << 20
_NS: Final = 1e9
_NONE: Final = "-"


def _format_table(headers: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format the rows that have a measurement, or return "" if none has."""
    filled = [row for row in rows if any(cell != _NONE for cell in row[1:])]
    if not filled:
        return ""
    return tabulate(filled, headers, tablefmt="github", disable_numparse=True)


def format_comparison_table(outcomes: Sequence[Outcome], case: Case) -> str:
    """Format the time and memory of each checker on one case."""
    headers = (
        "checker",
        "wall s",
        "x ours",
        "cpu s",
        "states/s",
        "ns/generated",
        "ns/new",
        "peak MiB",
    )
    rows = [
        (name, *_comparison_cells(outcomes, case, name)) for name in (OURS_SAFETY_ONLY, *CHECKERS)
    ]
    return _format_table(headers, rows)


def _comparison_cells(outcomes: Sequence[Outcome], case: Case, checker: str) -> tuple[str, ...]:
    wall_time, peak_size = (
        wall_time_spread(outcomes, case.name, checker),
        peak_memory_bytes(outcomes, case.name, checker),
    )
    statistics = reported_counts(outcomes, case.name, checker)
    cpu_time = cpu_time_spread(outcomes, case.name, checker)
    if wall_time is None or peak_size is None or statistics is None or cpu_time is None:
        return (_NONE,) * 7
    return (
        _format_spread(wall_time, 2),
        _format_spread(wall_time_ratio(outcomes, case.name, checker, OURS), 1),
        f"{cpu_time.median:.1f}",
        f"{statistics.distinct / wall_time.median:,.0f}",
        f"{wall_time.median * _NS / statistics.generated:,.0f}",
        f"{wall_time.median * _NS / statistics.distinct:,.0f}",
        f"{peak_size / _MIB:,.0f}",
    )


def format_time_scaling_table(outcomes: Sequence[Outcome]) -> str:
    """Format each checker's wall time by model size."""
    return _format_scaling_table(outcomes, _wall_time_cell)


def format_memory_scaling_table(outcomes: Sequence[Outcome]) -> str:
    """Format each checker's peak memory by model size."""
    return _format_scaling_table(outcomes, _peak_memory_cell)


def _format_scaling_table(
    outcomes: Sequence[Outcome], cell: Callable[[Sequence[Outcome], str, str], str]
) -> str:
    rows = [
        (case.title, *(cell(outcomes, case.name, c) for c in CHECKERS), f"{case.counts.distinct:,}")
        for case in SCALING_CASES
    ]
    measured = [row for row in rows if any(value != _NONE for value in row[1:-1])]
    return _format_table(("", *CHECKERS, "distinct"), measured)


def _wall_time_cell(outcomes: Sequence[Outcome], row: str, checker: str) -> str:
    wall_time = wall_time_spread(outcomes, row, checker)
    return _NONE if wall_time is None else f"{wall_time.median:.2f}"


def _peak_memory_cell(outcomes: Sequence[Outcome], row: str, checker: str) -> str:
    peak_size = peak_memory_bytes(outcomes, row, checker)
    return _NONE if peak_size is None else f"{peak_size / _MIB:,.0f}"


def format_modelcheck_table(outcomes: Sequence[Outcome], rows: Sequence[tuple[str, str]]) -> str:
    """Format rows that only modelcheck ran, given as (title, row name) pairs."""
    headers = (
        "",
        "distinct",
        "generated",
        "wall s",
        "wall s, cached",
        "search s, cached",
        "peak MiB",
    )
    return _format_table(
        headers, [(title, *_modelcheck_cells(outcomes, row)) for title, row in rows]
    )


def _modelcheck_cells(outcomes: Sequence[Outcome], row: str) -> tuple[str, ...]:
    statistics = reported_counts(outcomes, row, OURS)
    return (
        _NONE if statistics is None else f"{statistics.distinct:,}",
        _NONE if statistics is None else f"{statistics.generated:,}",
        _format_spread(wall_time_spread(outcomes, row, OURS), 2),
        _format_spread(wall_time_spread(outcomes, row, OURS_CACHED), 2),
        _format_spread(search_time_spread(outcomes, row, OURS_CACHED), 3),
        _peak_memory_cell(outcomes, row, OURS),
    )


def format_counts_table(outcomes: Sequence[Outcome]) -> str:
    """Format the normalised state counts that each checker reported for each case."""
    rows = dict.fromkeys(case.name for case in (*MAIN_CASES, *LIVENESS_CASES, *SCALING_CASES))
    return _format_table(
        ("", *(name for name in CHECKERS if name != OURS_CACHED)),
        [
            (row, *(_counts_cell(outcomes, row, name) for name in CHECKERS if name != OURS_CACHED))
            for row in rows
        ],
    )


def _counts_cell(outcomes: Sequence[Outcome], row: str, checker: str) -> str:
    statistics = reported_counts(outcomes, row, checker)
    if statistics is None:
        return _NONE
    about = "about " if statistics.rounding else ""
    return f"{statistics.distinct:,} / {about}{statistics.generated:,}"


def _format_spread(values: Spread | None, digits: int) -> str:
    if values is None:
        return _NONE
    low, high = f"{values.minimum:.{digits}f}", f"{values.maximum:.{digits}f}"
    return f"{values.median:.{digits}f} ({low} to {high})"
