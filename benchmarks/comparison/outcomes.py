"""Run benchmark jobs and summarise their outcomes as medians, ranges and ratios."""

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

    Runs with the same `repetition` were consecutive.  A failed run has a `fault` and no
    measurement; `stopped` is set if it reached its time limit.
    """

    row: str
    checker: str
    repetition: int
    measurement: Measurement | None = None
    statistics: SearchStatistics | None = None
    fault: str | None = None
    stopped: bool = False


@dataclass(frozen=True)
class Spread:
    """The median, minimum and maximum of a sample."""

    median: float
    minimum: float
    maximum: float


def run_job(job: Job, repetition: int) -> Outcome:
    """Run a job in a temporary folder; a failure or a wrong count gives an outcome with a fault."""
    with tempfile.TemporaryDirectory(prefix="benchmark-") as name:
        folder = Path(name)
        try:
            measurement = measure(job.commands(folder), folder, job.limit_s)
            statistics = job.read(measurement.output)
        except OutOfTimeError as error:
            return Outcome(job.row, job.checker, repetition, fault=str(error), stopped=True)
        except (CommandFailedError, UnreadableOutputError) as error:
            return Outcome(job.row, job.checker, repetition, fault=str(error))
    if job.counts is not None and not statistics.agrees_with(job.counts):
        return Outcome(
            job.row, job.checker, repetition, fault=_format_count_mismatch(statistics, job.counts)
        )
    return Outcome(job.row, job.checker, repetition, measurement, statistics)


def compute_spread(values: Sequence[float]) -> Spread | None:
    """Return the median, minimum and maximum of `values`, or `None` if there are none."""
    if not values:
        return None
    return Spread(median(values), min(values), max(values))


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


def search_time_spread(outcomes: Sequence[Outcome], row: str, checker: str) -> Spread | None:
    """Return the search time that modelcheck reports, which excludes start-up and compilation."""
    statistics = [o.statistics for o in _select_outcomes(outcomes, row, checker) if o.statistics]
    return compute_spread([f.explore_s for f in statistics if f.explore_s is not None])


def reported_counts(outcomes: Sequence[Outcome], row: str, checker: str) -> SearchStatistics | None:
    """Return the counts from a checker's first successful run on a row."""
    for outcome in _select_outcomes(outcomes, row, checker):
        if outcome.statistics is not None:
            return outcome.statistics
    return None


def wall_time_ratio(
    outcomes: Sequence[Outcome], row: str, checker: str, base: str
) -> Spread | None:
    """Return the spread, over repetitions, of the wall time of `checker` over that of `base`."""
    walls = {
        (o.checker, o.repetition): o.measurement.wall_s
        for o in outcomes
        if o.row == row and o.measurement is not None
    }
    repetitions = sorted(
        repetition for name, repetition in walls if name == checker and (base, repetition) in walls
    )
    return compute_spread(
        [walls[checker, repetition] / walls[base, repetition] for repetition in repetitions]
    )


def format_faults(outcomes: Sequence[Outcome]) -> tuple[str, ...]:
    """Return one line for each distinct failure or wrong count."""
    lines = [f"{o.checker}, {o.row}: {o.fault}" for o in outcomes if o.fault is not None]
    return tuple(dict.fromkeys(lines))


def _select_outcomes(outcomes: Sequence[Outcome], row: str, checker: str) -> list[Outcome]:
    return [o for o in outcomes if o.row == row and o.checker == checker]


def _format_count_mismatch(statistics: SearchStatistics, counts: Counts) -> str:
    expected = f"{counts.distinct:,}"
    if counts.generated is not None:
        expected += f" and {counts.generated:,}"
    counted = f"{statistics.distinct:,} distinct and {statistics.generated:,} generated states"
    return f"found {counted}, not {expected}"
