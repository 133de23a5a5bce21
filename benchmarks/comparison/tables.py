"""The table and the derived figures of one benchmark case, in Markdown."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from comparison.jobs import (
    OURS,
    OURS_CACHED,
    OURS_NO_CROSS_CHECK,
    OURS_NO_LEMMAS,
    OURS_ONE_WORKER,
    OURS_SAFETY_ONLY,
    WORKERS,
)
from comparison.markdown import format_table
from comparison.models import Case
from comparison.outcomes import (
    Outcome,
    Spread,
    cpu_time_spread,
    explore_time_spread,
    peak_memory_bytes,
    wall_time_spread,
)
from comparison.peers import C_BASELINE, RUMUR, SPIN, TLC
from comparison.plan import START_UP

_CHECKERS: Final = (
    OURS,
    OURS_CACHED,
    OURS_NO_CROSS_CHECK,
    OURS_ONE_WORKER,
    OURS_NO_LEMMAS,
    OURS_SAFETY_ONLY,
    C_BASELINE,
    TLC,
    SPIN,
    RUMUR,
)
_HEADERS: Final = (
    "checker",
    "runs",
    "wall s",
    "x ours",
    "cpu s",
    "explore s",
    "states/s",
    "peak MiB",
    "bytes/state",
)
_MIB: Final = 1 << 20
_NONE: Final = "-"


def format_comparison_table(outcomes: Sequence[Outcome], case: Case) -> str:
    """Format the time and memory of each checker on one case; "" if none was measured."""
    rows = [row for checker in _CHECKERS if (row := _format_row(outcomes, case, checker))]
    return format_table(_HEADERS, rows) if rows else ""


def _format_row(outcomes: Sequence[Outcome], case: Case, checker: str) -> tuple[str, ...]:
    wall = wall_time_spread(outcomes, case.name, checker)
    cpu = cpu_time_spread(outcomes, case.name, checker)
    peak_bytes = peak_memory_bytes(outcomes, case.name, checker)
    if wall is None or cpu is None or peak_bytes is None:
        return ()
    ours = wall_time_spread(outcomes, case.name, OURS)
    explore = explore_time_spread(outcomes, case.name, checker)
    return (
        checker,
        str(wall.size),
        _format_spread(wall),
        _NONE if ours is None else f"{wall.median / ours.median:.1f}",
        f"{cpu.median:.2f}",
        _NONE if explore is None else f"{explore.median:.2f}",
        f"{case.counts.distinct / wall.median:,.0f}",
        f"{peak_bytes / _MIB:,.0f}",
        f"{peak_bytes / case.counts.distinct:,.0f}",
    )


def format_cost_figures(outcomes: Sequence[Outcome], case: Case) -> str:
    """Split modelcheck's wall time into the search and the fixed cost; "" without the runs."""
    search = explore_time_spread(outcomes, case.name, OURS_NO_CROSS_CHECK)
    cold = wall_time_spread(outcomes, case.name, OURS)
    warm = wall_time_spread(outcomes, case.name, OURS_CACHED)
    if not (search and cold and warm):
        return ""
    return (
        f"- Search: {search.median:.2f} s,"
        f" or {search.median * 1e9 / case.counts.generated:,.0f} ns for each generated state.\n"
        f"- Fixed cost: {cold.median - search.median:.2f} s with an empty cache,"
        f" {warm.median - search.median:.2f} s with a warm one."
    )


def format_inner_loop_figures(outcomes: Sequence[Outcome], case: Case) -> str:
    """Compare modelcheck with the C baseline and with itself on one worker; "" without them."""
    lines: list[str] = []
    one_cpu = cpu_time_spread(outcomes, case.name, OURS_ONE_WORKER)
    baseline_cpu = cpu_time_spread(outcomes, case.name, C_BASELINE)
    if one_cpu and baseline_cpu and baseline_cpu.median > 0:
        lines.append(
            f"- On one worker, the whole process takes {one_cpu.median / baseline_cpu.median:.2f}"
            " times the CPU time of the C baseline."
        )
    one_wall = wall_time_spread(outcomes, case.name, OURS_ONE_WORKER)
    all_wall = wall_time_spread(outcomes, case.name, OURS_CACHED)
    one_search = explore_time_spread(outcomes, case.name, OURS_ONE_WORKER)
    all_search = explore_time_spread(outcomes, case.name, OURS_CACHED)
    if one_wall and all_wall and one_search and all_search:
        lines.append(
            f"- With {WORKERS} workers, the search is {one_search.median / all_search.median:.2f}"
            f" times as fast as with one, and the whole process"
            f" {one_wall.median / all_wall.median:.2f} times."
        )
    peak_bytes = peak_memory_bytes(outcomes, case.name, OURS_CACHED)
    start_up_bytes = peak_memory_bytes(outcomes, START_UP.name, OURS_CACHED)
    if one_cpu and peak_bytes and start_up_bytes:
        lines.append(
            f"- Beyond the {start_up_bytes / _MIB:,.0f} MiB that *{OURS_CACHED}* needs for"
            f" {START_UP.counts.distinct} states, a state takes"
            f" {(peak_bytes - start_up_bytes) / case.counts.distinct:,.1f} bytes."
        )
    return "\n".join(lines)


def format_liveness_figures(outcomes: Sequence[Outcome], case: Case) -> str:
    """Compare the checks that include liveness with that of safety alone; "" without it."""
    safety_cpu = cpu_time_spread(outcomes, case.name, OURS_SAFETY_ONLY)
    safety_bytes = peak_memory_bytes(outcomes, case.name, OURS_SAFETY_ONLY)
    lines: list[str] = []
    for checker in (OURS, OURS_NO_LEMMAS):
        cpu = cpu_time_spread(outcomes, case.name, checker)
        peak_bytes = peak_memory_bytes(outcomes, case.name, checker)
        if safety_cpu and safety_bytes and cpu and peak_bytes:
            lines.append(
                f"- *{checker}* takes {cpu.median / safety_cpu.median:.2f} times the CPU time and"
                f" {peak_bytes / safety_bytes:.2f} times the memory of *{OURS_SAFETY_ONLY}*."
            )
    return "\n".join(lines)


def _format_spread(values: Spread) -> str:
    if values.size == 1:
        return f"{values.median:.2f}"
    return f"{values.median:.2f} ({values.minimum:.2f} to {values.maximum:.2f})"
