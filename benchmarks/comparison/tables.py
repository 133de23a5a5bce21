"""The detailed table of a benchmark suite, and the ratios of one case, in Markdown."""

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
    cpu_time_spread,
    explore_time_spread,
    peak_memory_bytes,
    wall_time_spread,
)
from comparison.peers import C_BASELINE, PEERS, RUMUR, SPIN, TLC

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
    "model",
    "checker",
    "runs",
    "wall s",
    "min wall s",
    "max wall s",
    "x ours",
    "cpu s",
    "explore s",
    "ns/generated",
    "states/s",
    "peak MiB",
    "bytes/state",
    "distinct",
    "generated",
    "parameters",
)
_MIB: Final = 1 << 20
_NONE: Final = "-"
_MIN_STATES_FOR_BYTES: Final = 1_000_000
"""With fewer states, the peak memory is mostly that of the process."""


def format_comparison_table(outcomes: Sequence[Outcome], cases: Sequence[Case]) -> str:
    """Format the time and memory of each checker on each case."""
    rows = (_format_row(outcomes, case, checker) for case in cases for checker in _CHECKERS)
    return format_table(_HEADERS, filter(None, rows))


def _format_row(outcomes: Sequence[Outcome], case: Case, checker: str) -> tuple[str, ...]:
    wall = wall_time_spread(outcomes, case.name, checker)
    cpu = cpu_time_spread(outcomes, case.name, checker)
    peak_bytes = peak_memory_bytes(outcomes, case.name, checker)
    if wall is None or cpu is None or peak_bytes is None:
        return ()
    ours = wall_time_spread(outcomes, case.name, OURS)
    explore = explore_time_spread(outcomes, case.name, checker)
    search = explore if checker == OURS_NO_CROSS_CHECK else None
    counts = (case.peer_counts or case.counts) if checker in PEERS else case.counts
    distinct, generated = counts.distinct, counts.generated
    return (
        case.name,
        checker,
        str(wall.size),
        *(f"{seconds:.2f}" for seconds in (wall.median, wall.minimum, wall.maximum)),
        _NONE if ours is None else f"{wall.median / ours.median:.1f}",
        f"{cpu.median:.2f}",
        _NONE if explore is None else f"{explore.median:.2f}",
        _NONE if search is None else f"{search.median * 1e9 / generated:,.0f}",
        f"{distinct / wall.median:,.0f}",
        f"{peak_bytes / _MIB:,.0f}",
        _NONE if distinct < _MIN_STATES_FOR_BYTES else f"{peak_bytes / distinct:,.0f}",
        f"{distinct:,}",
        f"{generated:,}",
        case.title,
    )


def format_inner_loop_figures(outcomes: Sequence[Outcome], case: Case) -> str:
    """Compare modelcheck with the C baseline and with itself on one worker; "" without them."""
    lines: list[str] = []
    one_cpu = cpu_time_spread(outcomes, case.name, OURS_ONE_WORKER)
    baseline_cpu = cpu_time_spread(outcomes, case.name, C_BASELINE)
    if one_cpu and baseline_cpu and baseline_cpu.median > 0:
        lines.append(
            f"On {case.name} with one worker, the whole process takes"
            f" {one_cpu.median / baseline_cpu.median:.2f} times the CPU time of the C baseline."
        )
    one_wall = wall_time_spread(outcomes, case.name, OURS_ONE_WORKER)
    all_wall = wall_time_spread(outcomes, case.name, OURS_CACHED)
    one_search = explore_time_spread(outcomes, case.name, OURS_ONE_WORKER)
    all_search = explore_time_spread(outcomes, case.name, OURS_CACHED)
    if one_wall and all_wall and one_search and all_search:
        rows = [
            ("the search", f"{one_search.median / all_search.median:.2f}"),
            ("the whole process", f"{one_wall.median / all_wall.median:.2f}"),
        ]
        lines.append(format_table((case.name, f"speed-up, {WORKERS} workers"), rows))
    return "\n\n".join(lines)


def format_liveness_figures(outcomes: Sequence[Outcome], cases: Sequence[Case]) -> str:
    """Compare the checks that include liveness with that of safety alone; "" without it."""
    rows: list[tuple[str, ...]] = []
    for case in cases:
        safety_cpu = cpu_time_spread(outcomes, case.name, OURS_SAFETY_ONLY)
        safety_bytes = peak_memory_bytes(outcomes, case.name, OURS_SAFETY_ONLY)
        for checker in (OURS, OURS_NO_LEMMAS):
            cpu = cpu_time_spread(outcomes, case.name, checker)
            peak_bytes = peak_memory_bytes(outcomes, case.name, checker)
            if safety_cpu and safety_bytes and cpu and peak_bytes:
                ratios = (cpu.median / safety_cpu.median, peak_bytes / safety_bytes)
                rows.append((case.name, checker, *(f"{ratio:.2f}" for ratio in ratios)))
    header = ("model", "checker", "CPU time / safety only", "memory / safety only")
    return format_table(header, rows) if rows else ""
