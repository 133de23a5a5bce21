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

OURS: Final = "ours"
OURS_CACHED: Final = "ours, cached"
OURS_SAFETY_ONLY: Final = "ours, safety only"


@dataclass(frozen=True)
class Job:
    """One checker on one row; `commands` writes inputs to a folder and returns what to run."""

    row: str
    checker: str
    commands: Callable[[Path], tuple[Command, ...]]
    read: Callable[[str], SearchStatistics]
    counts: Counts | None
    limit_s: float


def our_jobs(
    row: str, arguments: tuple[str, ...], counts: Counts | None, cache: Path, limit_s: float
) -> tuple[Job, ...]:
    """Return a cold-cache job, which empties `cache` first, and a warm-cache job that reuses it."""

    def clear_cache_first(_: Path) -> tuple[Command, ...]:
        shutil.rmtree(cache, ignore_errors=True)
        return (command,)

    command = _mc_check_command(arguments, cache)
    return (
        Job(row, OURS, clear_cache_first, parse_modelcheck_output, counts, limit_s),
        Job(row, OURS_CACHED, lambda _: (command,), parse_modelcheck_output, counts, limit_s),
    )


def our_safety_only_job(case: Case, cache: Path, limit_s: float) -> Job:
    """Return a cold-cache job that checks the case without its liveness claim."""
    system = replace(case.system, claims=case.system.safety_claims)
    arguments = case_arguments(replace(case, system=system))
    job, _ = our_jobs(case.name, arguments, case.counts, cache, limit_s)
    return replace(job, checker=OURS_SAFETY_ONLY)


def case_arguments(case: Case) -> tuple[str, ...]:
    """Return the `mc check` arguments for a case, with symmetry reduction off."""
    sizes = zip(case.system.parameters, case.sizes, strict=True)
    parameters = tuple(word for name, size in sizes for word in ("-p", f"{name}={size}"))
    claims = tuple(word for name in case.system.claims for word in ("--property", name))
    return (str(case.system.spec), "--symmetry", "off", *parameters, *claims)


def _mc_check_command(arguments: tuple[str, ...], cache: Path) -> Command:
    mc = Path(sys.executable).with_name("mc")
    program = (str(mc),) if mc.is_file() else (shutil.which("mc") or "mc",)
    return Command((*program, "check", *arguments, "--json"), (("MODELCHECK_CACHE", str(cache)),))
