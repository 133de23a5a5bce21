"""Run benchmark jobs and summarise their outcomes as medians and ranges."""

from __future__ import annotations

import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from comparison.jobs import Job
from comparison.measure import CommandFailedError, Measurement, OutOfTimeError, measure
from comparison.models import Counts
from comparison.outputs import SearchStatistics, UnreadableOutputError


@dataclass(frozen=True)
class Outcome:
    """One run of one checker on one row.

    A failed run has a `fault` and no measurement.
    """

    row: str
    checker: str
    measurement: Measurement | None = None
    statistics: SearchStatistics | None = None
    fault: str | None = None


@dataclass(frozen=True)
class Spread:
    """The median, minimum, maximum and size of a sample."""

    median: float
    minimum: float
    maximum: float
    size: int


def run_job(job: Job, limit_s: float) -> Outcome:
    """Run a job in a temporary folder; a failure or a wrong count gives an outcome with a fault."""
    with tempfile.TemporaryDirectory(prefix="benchmark-") as name:
        folder = Path(name)
        try:
            measurement = measure(job.commands(folder), folder, limit_s)
            statistics = job.read(measurement.output)
        except (CommandFailedError, OutOfTimeError, UnreadableOutputError) as error:
            return Outcome(job.row, job.checker, fault=str(error))
    if not statistics.agrees_with(job.counts):
        return Outcome(job.row, job.checker, fault=_format_count_mismatch(statistics, job.counts))
    return Outcome(job.row, job.checker, measurement, statistics)


def compute_spread(values: Sequence[float]) -> Spread | None:
    """Return the median, minimum and maximum of `values`, or `None` if there are none."""
    if not values:
        return None
    return Spread(median(values), min(values), max(values), len(values))


def wall_time_spread(outcomes: Sequence[Outcome], row: str, checker: str) -> Spread | None:
    """Return a checker's wall time on a row, in seconds, including compilation."""
    return compute_spread(
        [o.measurement.wall_s for o in _select_outcomes(outcomes, row, checker) if o.measurement]
    )


def cpu_time_spread(outcomes: Sequence[Outcome], row: str, checker: str) -> Spread | None:
    """Return a checker's CPU time on a row, in seconds, summed over all cores."""
    return compute_spread(
        [o.measurement.cpu_s for o in _select_outcomes(outcomes, row, checker) if o.measurement]
    )


def peak_memory_bytes(outcomes: Sequence[Outcome], row: str, checker: str) -> int | None:
    """Return a checker's peak memory on a row over all runs, in bytes."""
    sizes = [
        o.measurement.peak_bytes for o in _select_outcomes(outcomes, row, checker) if o.measurement
    ]
    return max(sizes, default=None)


def explore_time_spread(outcomes: Sequence[Outcome], row: str, checker: str) -> Spread | None:
    """Return modelcheck's `seconds.explore`: LLVM, the search and the cross-check."""
    statistics = [o.statistics for o in _select_outcomes(outcomes, row, checker) if o.statistics]
    return compute_spread([f.explore_s for f in statistics if f.explore_s is not None])


def format_faults(outcomes: Sequence[Outcome]) -> tuple[str, ...]:
    """Return one line for each distinct failure or wrong count."""
    lines = [f"{o.checker}, {o.row}: {o.fault}" for o in outcomes if o.fault is not None]
    return tuple(dict.fromkeys(lines))


def _select_outcomes(outcomes: Sequence[Outcome], row: str, checker: str) -> list[Outcome]:
    return [o for o in outcomes if o.row == row and o.checker == checker]


def _format_count_mismatch(statistics: SearchStatistics, counts: Counts) -> str:
    counted = f"{statistics.distinct:,} distinct and {statistics.generated:,} generated states"
    return f"found {counted}, not {counts.distinct:,} and {counts.generated:,}"
