"""Benchmark jobs, and the jobs that run modelcheck."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from comparison.measure import Command
from comparison.models import Case, Counts
from comparison.outputs import SearchStatistics, parse_modelcheck_output
from modelcheck.host.resources import usable_cpus

OURS: Final = "ours"
OURS_CACHED: Final = "ours, cached"
OURS_NO_CROSS_CHECK: Final = "ours, cached, no cross-check"
OURS_ONE_WORKER: Final = "ours, cached, 1 worker"
OURS_NO_LEMMAS: Final = "ours, no lemmas"
OURS_SAFETY_ONLY: Final = "ours, safety only"

WORKERS: Final = min(2, usable_cpus())
"""The number of search threads of every checker that can use several; 1 under `taskset -c 0`."""


@dataclass(frozen=True)
class Job:
    """One checker on one row; `commands` writes inputs to a folder and returns what to measure."""

    row: str
    checker: str
    commands: Callable[[Path], tuple[Command, ...]]
    read: Callable[[str], SearchStatistics]
    counts: Counts


def our_jobs(case: Case, cache: Path) -> tuple[Job, ...]:
    """Return modelcheck's jobs for a case, which must run in this order.

    A cold-cache job empties `cache` first, and the cached jobs after it reuse its code.
    """
    jobs = [
        _our_job(OURS, case, cache, WORKERS, is_cached=False),
        _our_job(OURS_CACHED, case, cache, WORKERS, is_cached=True),
        _our_job(OURS_NO_CROSS_CHECK, case, cache, WORKERS, is_cached=True),
    ]
    if case.system.c_baseline is not None:
        jobs.append(_our_job(OURS_ONE_WORKER, case, cache, 1, is_cached=True))

    def add_selection(checker: str, claims: tuple[str, ...]) -> None:
        selection = replace(case, system=replace(case.system, claims=claims))
        jobs.append(_our_job(checker, selection, cache, WORKERS, is_cached=False))

    if case.system.temporal_claims:
        add_selection(OURS_NO_LEMMAS, case.system.safety_claims + case.system.temporal_claims)
    if case.system.safety_claims:
        add_selection(OURS_SAFETY_ONLY, case.system.safety_claims)
    return tuple(jobs)


def case_arguments(case: Case) -> tuple[str, ...]:
    """Return the arguments that select a case's model in `mc check` and `mc export`."""
    sizes = zip(case.system.parameters, case.sizes, strict=True)
    parameters = tuple(word for name, size in sizes for word in ("-p", f"{name}={size}"))
    return (str(case.system.spec), "--symmetry", "on" if case.uses_symmetry else "off", *parameters)


def find_mc() -> str:
    """Return the `mc` of this Python environment, or else the one on the path."""
    mc = Path(sys.executable).with_name("mc")
    return str(mc) if mc.is_file() else shutil.which("mc") or "mc"


def _our_job(checker: str, case: Case, cache: Path, workers: int, *, is_cached: bool) -> Job:
    claims = tuple(word for name in case.system.claims for word in ("--property", name))
    cross_check = ("--cross-check", "off") if checker == OURS_NO_CROSS_CHECK else ()
    options = ("--workers", str(workers), *cross_check, *claims, "--json")
    command = Command(
        (find_mc(), "check", *case_arguments(case), *options),
        # An installed package has bytecode, which a checkout must be allowed to write.
        (("MODELCHECK_CACHE", str(cache)), ("PYTHONDONTWRITEBYTECODE", "")),
    )

    def commands(_: Path) -> tuple[Command, ...]:
        if not is_cached:
            shutil.rmtree(cache, ignore_errors=True)
        return (command,)

    return Job(case.name, checker, commands, parse_modelcheck_output, case.counts)
